/** Four sessions on three members. Some use the recipe functions of an earlier release, and the others today's. */

import type { Coord, Session } from '../../../lib/index.ts'
import * as current from '../../../lib/recipes/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { lastRelease, releasedRecipes, releasedTesting } from '../../released/build.ts'

export interface Actor {
  readonly id: number
  readonly session: Coord<unknown> | Session<unknown>
  readonly recipes: typeof current
  readonly isOld: boolean
}

export interface Stage {
  readonly ensemble: TestEnsemble<3, unknown>
  readonly actors: readonly Actor[]
  readonly problems: Set<string>
  readonly below: (limit: number) => number
  readonly pick: <T>(list: readonly T[]) => T
  /** Runs `act` at a random time within `ms`. */
  readonly soon: (ms: number, act: () => unknown) => Promise<unknown>
  /** Sometimes cuts off a member, so that its replica lags or the leader changes. Then waits until all is quiet. */
  readonly settle: () => Promise<void>
  /** Records any error except an abort as a problem. */
  readonly expectAbort: (error: Error) => undefined
}

export async function startStage(seed: number): Promise<Stage> {
  const random = new Random(seed, 'mixed recipes')
  const below = (limit: number): number => random.between(0, limit - 1)
  const pick = <T>(list: readonly T[]): T => list[below(list.length)] as T
  // Release 0.8.0 is the last whose callers always queue.
  const previous = await releasedRecipes(lastRelease)
  const members = below(4) === 0 ? await releasedTesting(lastRelease) : { createTestEnsemble }
  const ensemble = await members.createTestEnsemble({
    size: 3,
    seed,
    networkDelayMs: { min: 0.5, max: pick([1, 8]) },
    valueEncoding: 'json',
  })
  const { coords } = ensemble
  const oldCount = pick([0, 1, 1, 2])
  const actors = [...coords, await ensemble.until(pick(coords).openSession())].map((session, id) => {
    const isOld = id < oldCount
    return { id, session, isOld, recipes: isOld ? previous : current }
  })
  const problems = new Set<string>()
  return {
    ensemble,
    actors,
    problems,
    below,
    pick,
    soon: (ms, act) => ensemble.sleep(below(ms)).then(act),
    expectAbort: (error) => void (error.name === 'AbortError' || problems.add(error.message)),
    async settle() {
      if (below(5) === 0) {
        const cut = pick(coords)
        await ensemble.advance(below(30))
        ensemble.partition(
          [cut],
          coords.filter((coord) => coord !== cut),
        )
        await ensemble.advance(pick([100, 100, 3000]))
        ensemble.heal()
        await ensemble.advance(4000)
      }
      await ensemble.advance(1500)
    },
  }
}
