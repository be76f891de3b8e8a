/** Sets up a lagging follower. */
import type { Coord } from '../../../lib/coord/coord.ts'
import type { TestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'

/** Returns a follower that receives each change 500 ms late, and a follower that is up to date. */
export async function lateFollower<V>(ensemble: TestEnsemble<3, V>): Promise<[late: Coord<V>, other: Coord<V>]> {
  const [leader, late, other] = leaderFirst(ensemble.coords)
  // Create the session and parent nodes before adding the delay.
  await ensemble.until(late.withLock('/warm-up', () => {}))
  ensemble.delay(leader, late, 500)
  return [late, other]
}
