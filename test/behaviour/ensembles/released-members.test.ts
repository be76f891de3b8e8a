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
      const restart = async (): Promise<WeakRef<object>> => {
        const coord = await ensemble.restart(ensemble.coords[0])
        const member = new WeakRef(ensemble.members()[0] as object)
        await ensemble.until(useRecipes(coord))
        await ensemble.advance(1000)
        if (ending === 'closed') await ensemble.until(coord.close())
        ensemble.crash(coord, { silently: ending === 'crashed silently' })
        await ensemble.advance(15_000)
        return member
      }
      const members = [await restart(), await restart()]
      await restart()
      await memoryHeld()
      assert.equal(members.filter((member) => member.deref() !== undefined).length, 0)
    })
})
