/** Repeats each cycle with constant live data. `REPETITIONS=100000` finds smaller leaks than the default. */
import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { type Cycle, cycles, once, signal } from './leak-cycles.ts'
import { smallBuffers } from './small-buffers.ts'

const repetitions = Number(process.env['REPETITIONS'] ?? 2000)
const rounds = 4
const concurrency = 25
/** The growth per round that compiled code, resized tables and bounded caches can explain. */
const slacks = { heapMiB: 0.5, buffersMiB: 0.5, znodes: 0, watches: 0, listeners: 0 }

/** Returns the resources that have grown in every round. */
async function findGrowth(cycle: Cycle): Promise<string[]> {
  const options = { size: 1, valueEncoding: 'json', sessionTimeoutMs: 600_000 } as const
  await using ensemble = await TestEnsemble.create<1, unknown>(options, { limits: smallBuffers })
  const coord = ensemble.coords[0] as Coord
  const rows: (typeof slacks)[] = []
  for (let round = 1, done = 0; round <= rounds; round++) {
    while (done < (round * repetitions) / rounds)
      await ensemble.until(Promise.all(Array.from({ length: concurrency }, () => cycle(coord, `id${done++}`))))
    // Let results, messages and empty parents expire.
    await ensemble.advance(16 * 60_000)
    const { heap, buffers } = await memoryHeld()
    rows.push({
      heapMiB: heap,
      buffersMiB: buffers,
      znodes: await coord.getAllChildrenNumber('/'),
      watches: coord.measurements.read().watches,
      listeners: getEventListeners(signal, 'abort').length,
    })
  }
  return Object.entries(slacks).flatMap(([name, slack]) => {
    const values = rows.map((row) => row[name as keyof typeof slacks])
    const grows = values.slice(1).every((value, index) => value > (values[index] as number) + slack)
    return grows ? `${name}: ${values.map((value) => value.toFixed(1)).join(', ')}` : []
  })
}

describe(`${repetitions} repetitions leave memory, znodes, watches and listeners level`, function () {
  this.timeout(900_000 + 20 * repetitions)
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [name, cycle] of Object.entries(cycles))
    it(name, async () => assert.deepEqual(await findGrowth(cycle), []))

  it('unless each keeps a buffer', async () => {
    const leak: Cycle = async (client) =>
      once(client, 'kept', () => new Set()).add(new Uint8Array(Math.ceil(8e6 / repetitions)))
    assert.match((await findGrowth(leak)).join(), /buffersMiB/)
  })
})
