/** Waiters must not miss a wake-up, even after losing a race or after a failed call. */

import assert from 'node:assert/strict'
import type { RecipeSession } from '../../../lib/api/recipe-context.ts'
import { Semaphore } from '../../../lib/recipes/locks/semaphore.ts'
import { SynchronousQueue } from '../../../lib/recipes/queues/synchronous-queue.ts'
import { withoutCommands } from '../../support/without-commands.ts'
import { createTestEnsemble, joinEnsemble } from '../modes/mode.ts'

describe('a blocked waiter', () => {
  it('is woken after losing the race for a semaphore lease, once the winner releases the lease', async () => {
    using _ = withoutCommands()
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const other = await ensemble.until(coord.openSession())
    const host = coord.recipeContext()
    const first = await ensemble.until(coord.semaphore('/s', 1).acquire())
    let rival: string | undefined
    // A rival's `tryAcquire` runs between this waiter's capacity check and the creation of its lease.
    const session = new Proxy(host.session, {
      get(target, name) {
        const value: unknown = Reflect.get(target, name, target)
        if (typeof value !== 'function') return value
        if (name !== 'exists' && name !== 'getChildren') return value.bind(target) as unknown
        return async (path: string, ...rest: readonly unknown[]): Promise<unknown> => {
          const result: unknown = await value.call(target, path, ...rest)
          if (path.endsWith('/leases') && !first.held && rival === undefined) {
            rival = ''
            const name = `${'ab'.repeat(16)}-`
            rival = await other.create(`/s/leases/${name}`, undefined, { mode: 'ephemeral-sequential' })
          }
          return result
        }
      },
    }) as RecipeSession
    const meddled = Object.create(host, {
      session: { value: session },
      state: { get: () => host.state },
    }) as typeof host
    const waiting = new Semaphore(meddled, '/s', 1).acquire()
    await ensemble.advance(100)
    await ensemble.until(first.release())
    await ensemble.advance(100)
    assert.ok(rival, 'the rival has its lease')
    await ensemble.until(other.delete(rival))
    const lease = await ensemble.until(waiting)
    assert.equal(lease.held, true)
  })

  it('receives a value from a synchronous queue even though an earlier take() failed with COORD_NO_AUTH', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    const owner = await coord.openSession()
    await owner.addAuth('digest', 'ann:secret')
    await owner.create('/q')
    await owner.create('/q/offers', undefined, { acl: [{ scheme: 'auth', id: '', permissions: 'cdrwa' }] })
    const queue = coord.synchronousQueue('/q')
    await assert.rejects(queue.take(), { code: 'COORD_NO_AUTH' })
    await owner.setAcl('/q/offers', [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }])
    const put = new SynchronousQueue(owner.recipeContext(), '/q').put('value')
    assert.equal(await queue.take(), 'value')
    await put
  })
})
