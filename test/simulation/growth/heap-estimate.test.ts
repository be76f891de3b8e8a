/** The default budget lets the estimated heap reach 90 % of the limit, so a low estimate exhausts the real heap. */
import assert from 'node:assert/strict'
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { estimateSize } from '../../../lib/core/state/size-estimate.ts'
import { type Coord, type JobRun, setWarningHandler } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { smallBuffers } from './small-buffers.ts'

const dayMs = 86_400_000
const value = 'x'.repeat(100)

/** Prepares a kind of data, and returns the function that adds one entry. */
type Kind = (coord: Coord) => Promise<(name: string) => Promise<unknown>>

const parent =
  (data: string | undefined, children: number): Kind =>
  async (coord) =>
  (name) =>
    coord.multi([
      { type: 'create', path: `/${name}`, data },
      ...Array.from({ length: children }, (_, index) => ({ type: 'create', path: `/${name}/field-${index}` }) as const),
    ])

const workflow =
  (handle: (run: JobRun, coord: Coord) => Promise<unknown>): Kind =>
  async (coord) => {
    const jobs = coord.jobs('orders')
    await jobs.work((_, run) => handle(run, coord), { capacity: 100 })
    return () => jobs.submit(value)
  }

const kinds: Record<string, Kind> = {
  'a parent without a value': parent(undefined, 1),
  'a parent with a value': parent(value, 1),
  'a parent with 8 children': parent(undefined, 8),
  'a parent with 9 children': parent(undefined, 9),
  'a sleeping workflow': workflow((run) => run.sleep('wait', dayMs)),
  'a workflow that waits for an event after 5 steps': workflow(async (run) => {
    for (let step = 0; step < 5; step++) await run.step(`step ${step}`, () => step)
    await run.waitFor('approval')
  }),
  'a workflow that waits for a child': workflow((run, coord) => run.child('ship', coord.jobs('parcels'), value)),
}

describe('the estimated heap is close to the real one', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [name, kind] of Object.entries(kinds))
    it(`for ${name}`, async () => {
      const options = { size: 1, valueEncoding: 'json' } as const
      await using ensemble = await TestEnsemble.create<1, unknown>(options, { limits: smallBuffers })
      const addOne = await kind(ensemble.coords[0] as Coord)
      // The entries must outweigh the compiled code of earlier tests, which V8 may free in the meantime.
      const count = name.includes('workflow') ? 7000 : 28_000
      let next = 0
      const addMany = async () => {
        for (const end = next + count; next < end; )
          await ensemble.until(Promise.all(Array.from({ length: 100 }, () => addOne(`entry-${next++}`))))
        await ensemble.advance(120_000)
        const { heap } = await memoryHeld()
        // Nothing lists these nodes, so no names are cached.
        const { heap: estimated, names = 0 } = estimateSize((ensemble.members()[0] as Member).state)
        return { real: heap * 2 ** 20, estimated: estimated - names }
      }
      const [before, after] = [await addMany(), await addMany()]
      const real = Math.round((after.real - before.real) / count)
      const estimated = Math.round((after.estimated - before.estimated) / count)
      assert.ok(estimated > 0.9 * real && estimated < 1.25 * real, `${real} bytes count as ${estimated}`)
    })

  it('for the names that listings cache', async () => {
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1 }, { limits: smallBuffers })
    const coord = ensemble.coords[0] as Coord
    const count = 200_000
    for (let next = 0; next < count; ) {
      const creates = Array.from({ length: 100 }, () => ({ type: 'create', path: `/entry-${next++}` }) as const)
      await ensemble.until(coord.multi(creates))
    }
    await ensemble.advance(120_000)
    const before = await memoryHeld()
    for (let listing = 0; listing < 3; listing++) await ensemble.until(coord.getChildren('/', { limit: 10 }))
    const real = Math.round((((await memoryHeld()).heap - before.heap) * 2 ** 20) / count)
    const estimated = Math.round((estimateSize((ensemble.members()[0] as Member).state).names ?? 0) / count)
    assert.ok(estimated > 0.9 * real && estimated < 1.25 * real, `${real} bytes count as ${estimated}`)
  })
})
