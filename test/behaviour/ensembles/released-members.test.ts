/** A member that has crashed or closed must be collectable once the application has dropped its coord. */
import assert from 'node:assert/strict'
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

/** Starts recipes with long timers. */
async function useRecipes(coord: Coord): Promise<void> {
  await coord.jobs('q').work((_, run) => run.sleep('wait', 86_400_000))
  await coord.jobs('q').submit(undefined)
  await coord.workers('/w').work(() => {})
  await coord.treeCache('/config')
  await coord.topic('/news').subscribe(() => {})
  coord.schedule('daily', { everyMs: 86_400_000 }, () => {})
  coord.lock('/lock', { timeoutMs: 86_400_000 }).catch(() => {})
}

describe('a test ensemble @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const ending of ['crashed', 'crashed silently', 'closed'])
    it(`does not keep the members that have ${ending}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, durable: true })
      // The ensemble keeps its first coords, so only later members are collectable.
      const members: WeakRef<object>[] = []
      const restart = async (index: 0 | 1 | 2): Promise<void> => {
        const coord = await ensemble.restart(ensemble.coords[index])
        members.push(
          ...ensemble
            .members()
            .slice(0, index + 1)
            .map((member) => new WeakRef(member)),
        )
        await ensemble.until(useRecipes(coord))
        await ensemble.advance(1000)
        if (ending === 'closed') await ensemble.until(coord.close())
        ensemble.crash(coord, { silently: ending === 'crashed silently' })
        await ensemble.advance(15_000)
        await ensemble.restart(coord)
      }
      for (const index of [0, 1, 2] as const) await restart(index)
      for (const coord of ensemble.coords) await ensemble.restart(coord)
      await ensemble.advance(15_000)
      await memoryHeld()
      assert.equal(members.filter((member) => member.deref() !== undefined).length, 0)
    })
})
