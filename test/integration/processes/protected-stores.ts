/**
 * Fills or reads many small key-value stores below a protected node, and sends their number to its parent.
 *
 * Arguments: `fill` or `read`, a release or `current`, the store's directory, and a snapshot to write or to restore.
 */
import assert from 'node:assert/strict'
import type * as library from '../../../lib/index.ts'
import { released } from '../../released/build.ts'

const [action, release = '', directory = '', snapshot] = process.argv.slice(2)
// Only one version is loaded, because its code takes heap too.
const current = async () => ({
  ...(await import('../../../lib/index.ts')),
  ...(await import('../../../adapters/storage-file/index.ts')),
})
const build = release === 'current' ? await current() : await released(release)
const { digestId, setWarningHandler } = build as unknown as typeof library
let isWarned = false
setWarningHandler(({ code }) => {
  isWarned ||= code === 'COORD_WARN_MEMORY'
})
const coord = await build.joinEnsemble({
  storage: new build.FileStorage(directory),
  valueEncoding: 'json',
  sessionTimeoutMs: 120_000,
  requestTimeoutMs: 120_000,
  restoreFrom: action === 'read' ? snapshot : undefined,
})
await coord.addAuth('digest', 'service0:a password')
const acl = Array.from({ length: 20 }, (_, n) => ({
  scheme: 'digest',
  id: digestId(`service${n}`, 'a password'),
  permissions: 'cdrwa',
}))
const cartOf = (user: number) => coord.namespace('/shop').keyValue(`cart-${user}`)

let users = 0
const forNextUsers = (call: (user: number) => Promise<unknown>) =>
  Promise.all(Array.from({ length: 100 }, () => call(users++)))

if (action === 'fill') {
  await coord.create('/shop', undefined, { acl })
  while (!isWarned && users < 10_000) await forNextUsers((user) => cartOf(user).set('item', user))
  await coord.setData('/shop', users)
  await coord.exportSnapshot(snapshot as string)
} else {
  const { data: count } = await coord.getData('/shop')
  while (users < Number(count)) await forNextUsers(async (user) => assert.equal(await cartOf(user).get('item'), user))
  assert.deepEqual((await coord.getAcl('/shop/key-value/cart-0')).acl, acl)
}
await coord.close()
process.send?.(users, () => process.disconnect())
