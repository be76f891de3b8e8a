/** An application that writes until it is stopped, and prints each acknowledged write. Its argument is `AppOptions`. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import pg from 'pg'
import { postgresArchive, postgresLease } from '../../../../adapters/bootstrap-postgres/index.ts'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../../lib/index.ts'

export interface AppOptions extends JoinOptions {
  readonly store: 'file' | 'level' | 'share' | 'archive'
  /** The store's directory, or the URL of the archive's database. */
  readonly location: string
}

type Command = readonly [action: keyof typeof actions, value?: string]

const { store, location, ...options } = JSON.parse(process.argv[2] as string) as AppOptions
const pool = (): pg.Pool => new pg.Pool({ connectionString: location, max: 2 })
const stores = {
  file: () => ({ storage: new FileStorage(location) }),
  // Compression could hide a value from the test's search.
  level: () => ({ storage: new ClassicLevel(location, { compression: false }) }),
  share: () => ({ share: location }),
  archive: () => ({ bootstrap: postgresLease(pool(), 'orders'), archive: postgresArchive(pool(), 'orders') }),
}
const coord = await joinEnsemble({ ...options, ...stores[store](), valueEncoding: 'json', joinTimeoutMs: 120_000 })

const actions = {
  /** Leaves the value in the log and in a configuration's revisions, and in `/customer`. */
  async store(value: string): Promise<void> {
    // The second upload is small enough for PostgreSQL to sample it in its statistics.
    await coord.durably(() => coord.create('/customer'))
    await coord.durably(() => coord.setData('/customer', value))
    await using config = await coord.treeCache('/config')
    for (const next of [value, 'another value']) {
      await coord.topic('/news').publish(next)
      await config.publish({ contact: next })
    }
    await coord.keyValue('codes').set('ann', value)
    await coord.keyValue('codes').delete('ann')
    await coord.create('/later')
  },
  async list(): Promise<readonly string[]> {
    await coord.sync()
    return (await coord.getChildren('/')).children
  },
}

process.on('message', ([action, value = '']: Command) => {
  void actions[action](value).then((result) => process.send?.(result ?? []))
})
process.on('disconnect', () => process.exit())
process.on('SIGTERM', () => void coord.close().finally(() => process.exit()))
process.send?.('joined')

for (let count = 0; ; count++) {
  const name = `w-${process.pid}-${count}`
  await coord.create(`/${name}`).then(
    () => console.log(`acknowledged ${name}`),
    () => {},
  )
  await sleep(50)
}
