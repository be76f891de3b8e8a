/** The `keys` command, which lists key-value stores and their keys, and deletes keys. */
import { hasCode } from '../../../lib/base/errors.ts'
import { below, nodeName } from '../../../lib/recipes/common/paths.ts'
import { keyOfName, nameOfKey, storesPath } from '../../../lib/recipes/key-value/key-names.ts'
import type { Invocation, Run } from '../command.ts'
import { UsageError } from '../exits.ts'
import type { KeySummary, StoreSummary } from '../json-output.ts'
import { safe, table, timeText } from '../text.ts'
import { changeTimeoutMs, reasonIn } from './change.ts'
import { pagesOf } from './tree.ts'

export const keys: Run = (invocation) => {
  const [store, , key] = invocation.args
  if (store === undefined) return listStores(invocation)
  return key === undefined ? listKeys(invocation, pathOf(store)) : deleteKey(invocation, pathOf(store), key)
}

/**
 * Returns the znode path of a key-value store. `store` is a plain name or, for a store inside a namespace, a full path.
 */
function pathOf(store: string): string {
  if (!store.startsWith('/')) return below(storesPath, nodeName('the name of a key-value store', store))
  if (store.slice(0, store.lastIndexOf('/')).endsWith(storesPath)) return store
  throw new UsageError(
    `the path of a key-value store must end with ${storesPath}/NAME, but got ${JSON.stringify(store)}`,
  )
}

async function listStores({ ensemble, json, print, note }: Invocation): Promise<void> {
  const { address } = await ensemble.bestToRead(note)
  const stores: StoreSummary[] = []
  try {
    for await (const page of pagesOf({ ensemble, address }, storesPath))
      for (const { name, numChildren } of page) stores.push({ name, keys: numChildren })
  } catch (error) {
    if (!hasCode(error, 'COORD_NO_NODE')) throw error
  }
  const rows = stores.map((store) => [store.name, `${store.keys}`])
  if (json) print(JSON.stringify(stores))
  else if (rows.length > 0) print(table(['STORE', 'KEYS'], rows))
  else note(`there are no key-value stores in ${storesPath}; for a store inside a namespace, pass its full path`)
}

async function listKeys({ ensemble, json, print, note }: Invocation, path: string): Promise<void> {
  const { address } = await ensemble.bestToRead(note)
  const found: KeySummary[] = []
  for await (const page of pagesOf({ ensemble, address }, path))
    for (const { name, dataLength, mode, mtime } of page) {
      const key = keyOfName(name)
      if (key !== undefined) found.push({ key, bytes: dataLength, expires: mode === 'persistent-ttl', at: mtime })
    }
  if (json) return print(JSON.stringify(found))
  const rows = found.map(({ key, bytes, expires, at }) => [key, `${bytes}`, expires ? 'yes' : 'no', timeText(at)])
  if (rows.length > 0) print(table(['KEY', 'BYTES', 'EXPIRES', 'CHANGED'], rows))
  else note(`${safe(path)} has no keys`)
}

async function deleteKey({ flags, ensemble, json, print }: Invocation, path: string, key: string): Promise<void> {
  const { address } = await ensemble.best({ isChange: true })
  const options = { reason: reasonIn(flags) }
  const deleted = await ensemble.requestWithin(changeTimeoutMs, address, 'delete', below(path, nameOfKey(key)), options)
  print(json ? JSON.stringify({ deleted }) : safe(`deleted the key ${JSON.stringify(key)}`))
}
