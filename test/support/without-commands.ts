/** Reaches the client-side paths of recipes on the virtual clock, without a connection over ZooKeeper's protocol. */

import { KnownFeatureLevel } from '../../lib/api/feature-level.ts'
import { replaced } from './system-faults.ts'
import type { TestWith } from './with-fixture.ts'

/** The two ways in which recipes run, for tests that cover both. */
export const bothPaths = ['with commands', 'without commands'] as const
export type Paths = (typeof bothPaths)[number]

/**
 * Until the result is disposed, every connected session reports the level of ZooKeeper's servers. Recipes then use
 * ordinary reads and writes, as they also do when the state machine declines a command. Jobs and rate limits also
 * need their backends (zookeeper-backends.ts).
 */
export const withoutCommands = (): Disposable =>
  replaced(
    KnownFeatureLevel.prototype,
    'observe',
    (observe) =>
      function (this: unknown) {
        // A session that has connected earlier remembers its higher level.
        observe.call(this, 0)
        return 0
      },
  )

export const usingPaths = (chosen: Paths): Disposable =>
  chosen === 'without commands' ? withoutCommands() : { [Symbol.dispose]: () => {} }

/** Like `testWith`, for tests that take the chosen paths from the start of their fixture to its end. */
export function testOnPaths<F extends AsyncDisposable>(chosen: Paths, open: () => Promise<F>): TestWith<[F]> {
  return (title, run) =>
    it(title, async () => {
      using _ = usingPaths(chosen)
      await using fixture = await open()
      await run(fixture)
    })
}
