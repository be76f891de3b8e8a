/** A lock and a semaphore on one path are never held together. */
import assert from 'node:assert/strict'
import type { Client } from 'embedded-coord'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(() => createTestEnsemble({ size: 3 }), 'coords')

type Acquire = (client: Client<Uint8Array>) => Promise<{ release(): Promise<void> } | undefined>
const locks: Record<string, Acquire> = {
  lock: (client) => client.lock('/a'),
  'shared lock': (client) => client.lock('/a', { shared: true }),
  tryLock: (client) => client.tryLock('/a'),
  lockAll: (client) => client.lockAll(['/0', '/a']),
}
const leases: Record<string, Acquire> = {
  acquire: (client) => client.semaphore('/a', 2).acquire(),
  tryAcquire: (client) => client.semaphore('/a', 2).tryAcquire(),
}
const mixedUse = { code: 'COORD_BAD_ARGUMENTS', message: /Give the semaphore a path of its own/ }

describe('a lock and a semaphore on one path', () => {
  for (const [lockName, lock] of Object.entries(locks))
    for (const [leaseName, lease] of Object.entries(leases)) {
      test(`rejects the later of ${lockName} and ${leaseName}, until the earlier is released`, async (ensemble, [
        a,
        b,
      ]) => {
        for (const [first, second] of [
          [lock, lease],
          [lease, lock],
          [lock, lease],
        ] as const) {
          const held = await ensemble.until(first(a))
          assert.ok(held)
          await assert.rejects(ensemble.until(second(b)), mixedUse)
          await ensemble.until(held.release())
          await ensemble.advance(10)
          assert.equal((await a.lockStatus('/a')).isHeld, false)
        }
      })

      test(`never grants both ${lockName} and ${leaseName} when they race`, async (ensemble, [a, b]) => {
        const outcomes = await ensemble.until(Promise.allSettled([lock(a), lease(b)]))
        assert.ok(outcomes.some(({ status }) => status === 'rejected'))
      })
    }

  test("accepts nested paths, and the application's own node named leases", async (ensemble, [a]) => {
    for (const name of ['flat-7', '0f'.repeat(16)]) await a.create(`/a/leases/${name}`, undefined, { parents: true })
    await ensemble.until(a.lock('/a'))
    await ensemble.until(a.semaphore('/a/b', 1).acquire())
    assert.ok((await ensemble.until(a.lock('/a/b/c'))).held)
  })
})
