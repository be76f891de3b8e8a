/** Random publishes, rollouts, rollbacks and ACL changes show a value only to users that its key has admitted. */

import assert from 'node:assert/strict'
import { digestId, joinEnsemble } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { otherClient } from '../../support/other-client.ts'
import { seedsToRun } from '../../support/seeds.ts'

const [users, keys] = [
  ['ann', 'bob', 'eve'],
  ['a', 'b', 'c'],
]
const aclOf = (readers: string[]) =>
  ['owner', ...readers].map((user) => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions: 'cdrwa' }))

describe('the copies of a configuration with changing ACLs', () => {
  for (const seed of seedsToRun(5))
    it(`admit the readers of all their keys, and nobody else (seed ${seed})`, async () => {
      const random = new Random(seed, 'access')
      const someOf = (items: string[]) => items.filter(() => random.chance(0.6))
      await using coord = await joinEnsemble({ valueEncoding: 'json', sessionTimeoutMs: 60_000 })
      await coord.addAuth('digest', 'owner:pw')
      const clients = await Promise.all(users.map((user) => otherClient(coord, user)))
      const readers = new Map(keys.map((key) => [key, someOf(users)]))
      await coord.create('/c')
      for (const [key, names] of readers) await coord.create(`/c/${key}`, 0, { acl: aclOf(names) })
      const tree = await coord.treeCache('/c')

      const readersOf = (copied: readonly string[]) =>
        users.filter((user) => copied.every((key) => readers.get(key)?.includes(user)))
      const copies = new Map<string, { keys: readonly string[]; firstReaders: string[] }>()
      const note = (path: string, copied: readonly string[]) =>
        copies.set(path, { keys: copied, firstReaders: readersOf(copied) })
      let last = 0

      for (let step = 1; step <= 40; step += 1) {
        const key = random.pick(keys)
        const values = Object.fromEntries([key, ...someOf(keys)].map((name) => [name, step]))
        const action = random.pick(['setAcl', 'setAcl', 'publish', 'rollOut', 'rollback'])
        if (action === 'setAcl') {
          const names = someOf(users)
          readers.set(key, names)
          await coord.setAcl(`/c/${key}`, aclOf(names))
        } else if (action === 'rollOut') {
          const sorted = (names: readonly string[] = []) => names.toSorted().join()
          if (sorted(copies.get('/c/.rollout')?.keys) !== sorted(Object.keys(values))) await tree.cancelRollOut()
          await tree.rollOut(values, { percent: 0 })
          note('/c/.rollout', Object.keys(values))
        } else {
          last = await (action === 'publish' || last === 0 ? tree.publish(values) : tree.rollback(last - 1))
          note(`/c/.history/r-${`${last - 1}`.padStart(10, '0')}`, (await tree.revisions()).at(-1)?.keys ?? [])
        }

        for (const [path, copy] of copies) {
          if ((await coord.exists(path)) === undefined) continue
          const results = await Promise.all(clients.map((client) => client.multiRead([{ type: 'getData', path }])))
          assert.deepEqual(
            users.filter((_, index) => results[index]?.[0]?.type === 'getData'),
            users.filter((user) => [...copy.firstReaders, ...readersOf(copy.keys)].includes(user)),
            `the readers of ${path} after step ${step}`,
          )
        }
      }
      assert.notEqual(copies.size, 0)
    })
})
