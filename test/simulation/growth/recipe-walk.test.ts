/**
 * Checks the budgets' promises while the public methods are called in a random order, in open and in protected trees. A
 * new recipe is covered as soon as it has rows in public-calls.ts, which bounded-calls.test.ts requires.
 */
import assert from 'node:assert/strict'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { estimateSize } from '../../../lib/core/state/size-estimate.ts'
import { overdraftMax } from '../../../lib/core/tree/overdraft.ts'
import { digestId, OPEN_ACL, setWarningHandler } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { Random } from '../../../lib/testing/random.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { rows } from '../../support/public-calls.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { checkpointOf, heapOf, lowered, measure, restore } from '../walk/sizes.ts'

const nothing = () => {}
/** What finishes the work that was accepted earlier: workers and assignments, steps, results and dead letters. */
const ofAcceptedWork = /\/(?:inbox|steps|ended|failed)\/|\/(?:items\/[^/]+\/run|tasks\/[^/]+\/(?:assigned|report))$/
const readers = Array.from({ length: 10 }, (_, n) => ({
  scheme: 'digest',
  id: digestId(`${n}`, 'pw'),
  permissions: 'r',
}))

describe('the budgets in a random walk over the recipes', () => {
  before(() => setWarningHandler(nothing))
  after(() => setWarningHandler(undefined))

  for (const seed of seedsToRun(2))
    it(`cover the checkpoint and the restored heap, and stop the growth once the reserve is spent (seed ${seed})`, async () => {
      using _overdraft = lowered(overdraftMax, { smallWrite: 0, work: 0, smallWork: 0 })
      const options = { size: 1, seed, valueEncoding: 'json', memoryBudget: 4 * 2 ** 20 } as const
      await using ensemble = await TestEnsemble.create<1, unknown>(options)
      const [coord] = ensemble.coords
      const { state } = ensemble.members()[0] as Member
      const random = new Random(seed, 'recipe walk')
      const recipeAcl = seed % 2 === 0 ? [...OPEN_ACL, ...readers] : undefined
      // These rows would change the ensemble, or hold up the session's later calls.
      const chosen = [...rows].filter(([name]) => !/^Coord\.|awaitZxid/.test(name))
      const calls: (() => Promise<unknown>)[] = []
      let namespaces = 0

      /** Opens a new handle for some rows, and calls some of all the handles so far. Any of them may fail or wait. */
      async function takeStep(): Promise<void> {
        for (const [, { open, call }] of chosen.filter(() => random.chance(0.2))) {
          const client = coord.namespace(`/app/${namespaces++}`, { recipeAcl })
          const opened = Promise.resolve(open(client, coord))
          opened.then((handle) => calls.push(async () => call(handle)), nothing)
        }
        await ensemble.advance(random.between(1, 500))
        for (const call of calls.filter(() => random.chance(0.3))) call().catch(nothing)
        await ensemble.advance(random.between(1, 500))
        const [real, { disk }] = [Buffer.concat(checkpointOf(state)).length, estimateSize(state)]
        assert.ok(real <= disk, `a checkpoint of ${real} bytes counts as ${disk}`)
      }

      await ensemble.until(coord.create('/app', undefined, { acl: recipeAcl }))
      for (let step = 0; step < 8; step += 1) await takeStep()
      const chunks = checkpointOf(state)
      const estimated = (await heapOf(() => new ReplicatedState())) + estimateSize(restore(chunks)).heap
      const restored = await heapOf(() => restore(chunks))
      assert.ok(restored <= estimated, `${restored} bytes count as ${estimated}`)

      await ensemble.until(coord.jobs('ballast').submit(0))
      const fill = async () => {
        for (let n = 0; ; n += 1) await coord.create(`/ballast-${n}`, 'b'.repeat(200_000))
      }
      await ensemble.until(new Promise((isSpent) => void coord.jobs('ballast').work(() => fill().catch(isSpent))))
      const before = measure(state.tree, ofAcceptedWork).bytes
      for (let step = 0; step < 8; step += 1) await takeStep()
      const added = measure(state.tree, ofAcceptedWork).bytes - before
      assert.ok(added <= 0, `${added} bytes were added`)
    })
})
