/**
 * A leak check that needs no byte threshold. Each cycle has a unique name, which it uses in its paths and holds in its
 * async context, so that a forgotten promise keeps the name too. The number of names in a heap snapshot must not grow
 * with the number of cycles. leaks.test.ts finds leaks of plain numbers and bytes.
 */
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { getEventListeners } from 'node:events'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { getHeapSnapshot } from 'node:v8'
import { type Client, type Coord, CoordError, setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { type Cycle, cycles, once, outageCalls, signal } from './leak-cycles.ts'

const request = new AsyncLocalStorage<string>()
const perRound = 20
const control: Cycle = async (client, id) => once(client, 'names', () => new Set()).add(id)

/** These cycles keep names by design, up to a limit that this test does not reach. */
const bounded: Record<string, string> = {
  'queue, unique path': 'metrics remember 100 queues',
  'queue, take abandoned': 'metrics remember 100 queues',
  'services, sticky keys': 'a view remembers 10,000 keys',
  'rate limit, denied': 'a client remembers 10,000 denials',
  'jobs, delayed, replaced, cancelled': 'cancelled jobs are removed from an index in batches',
}

/** Metrics remember the first 100 paths of workers. With that list full, any further path that stays is a leak. */
function fillWorkersMetrics(coord: Coord): void {
  for (let index = 0; index < 100; index++) coord.workers(`/remembered/${index}`)
}

let lastCase = 100

class Case {
  readonly number = ++lastCase
  readonly name: string
  readonly client: Client
  readonly #cycle: Cycle
  #count = 0

  constructor(coord: Coord, name: string, cycle: Cycle) {
    this.name = name
    this.client = coord.namespace(`/case${this.number}`)
    this.#cycle = cycle
  }

  async run(count: number): Promise<void> {
    const ids = Array.from({ length: count }, () => `zq${this.number * 1e5 + this.#count++}`)
    await Promise.all(ids.map((id) => request.run(id, this.#cycle, this.client, id)))
  }
}

async function countNames(cases: readonly Case[]): Promise<Map<string, number>> {
  await sleep(10)
  const heap = await buffer(getHeapSnapshot())
  const found = new Set<number>()
  for (let at = heap.indexOf('zq'); at >= 0; at = heap.indexOf('zq', at + 1))
    found.add(Number(heap.toString('latin1', at + 2, at + 10)))
  return new Map(
    cases.map(({ name, number }) => [name, [...found].filter((id) => Math.floor(id / 1e5) === number).length]),
  )
}

/** Returns the counts that grow from the first round to the second. */
async function findGrowth(round: () => Promise<Map<string, number>>): Promise<string[]> {
  const before = await round()
  return [...(await round())]
    .filter(([name, count]) => count - (before.get(name) ?? 0) > perRound / 2)
    .map(([name]) => name)
}

async function assertNoGrowth(chosen: Record<string, Cycle>): Promise<void> {
  const timing = { pingIntervalMs: 10_000, syncLimitMs: 40_000 }
  await using ensemble = await createTestEnsemble({ valueEncoding: 'json', sessionTimeoutMs: 600_000, timing })
  const coord = ensemble.coords.find(({ member }) => member.role === 'follower') as Coord
  fillWorkersMetrics(coord)
  const cases = Object.entries({ control, ...chosen }).map(([name, cycle]) => new Case(coord, name, cycle))
  for (const { number } of cases) await ensemble.until(coord.create(`/case${number}`))
  const growing = await findGrowth(async () => {
    for (const each of cases) await ensemble.until(each.run(perRound))
    await ensemble.advance(15 * 60_000)
    // Push the cycles out of the log's tail and the change window, which are bounded in bytes.
    for (let write = 0; write < 18; write++) await ensemble.until(coord.setData('/', 'x'.repeat(1_000_000)))
    const counts = await countNames(cases.filter(({ name }) => !(name in bounded)))
    for (const { name, client } of cases)
      counts.set(`znodes of ${name}`, await ensemble.until(client.getAllChildrenNumber('/')))
    return counts
      .set('watches', coord.measurements.read().watches)
      .set('listeners', getEventListeners(signal, 'abort').length)
  })
  assert.deepEqual(growing, ['control'])
}

describe('names that stay in memory', () => {
  before(() => setWarningHandler(() => {}))
  after(() => {
    setWarningHandler(undefined)
    request.disable()
  })

  it('do not accumulate in ordinary use, and neither do znodes, watches or listeners', () => assertNoGrowth(cycles))

  it('@sample do not accumulate in the state that a path keeps briefly after a result or a timeout', () =>
    assertNoGrowth({
      result: cycles['jobs, unique queue'] as Cycle,
      timeout: async (client, id) => {
        await using _lock = await client.lock(`/${id}`)
        await assert.rejects(client.lock(`/${id}`, { timeoutMs: 100 }), { code: 'COORD_TIMEOUT' })
      },
    }))

  // Only before Node.js 24 does a settled promise keep its async context.
  it('@sample do not accumulate in the async contexts of a full semaphore’s past callers', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const contended = new Case(ensemble.coords[0], 'contended', async (client, id) => {
      const semaphore = client.semaphore(`/${Number(id.slice(2))}`, 1)
      await using _lease = await semaphore.acquire()
      await assert.rejects(semaphore.acquire({ timeoutMs: 100 }), { code: 'COORD_TIMEOUT' })
    })
    const growing = await findGrowth(async () => {
      await ensemble.until(contended.run(perRound))
      await ensemble.advance(120_000)
      return countNames([contended])
    })
    assert.deepEqual(growing, [])
  })

  for (const readOnly of [false, true])
    it(`do not accumulate while calls fail without a quorum${readOnly ? ', with readOnly' : ''}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', readOnly })
      const [coord, ...others] = ensemble.coords
      fillWorkersMetrics(coord)
      const cases = Object.entries<(typeof outageCalls)[string]>({ control, ...outageCalls }).flatMap(([name, call]) =>
        // One call is aborted before the request timeout, and the other after it.
        [500, 25_000].map(
          (ms) =>
            new Case(coord, `${name} (${ms} ms)`, async (client, id) => {
              const controller = new AbortController()
              void ensemble.sleep(ms).then(() => controller.abort())
              await call(client, id, { signal: controller.signal }).catch((error) =>
                assert.ok(error instanceof CoordError || error.name === 'AbortError', error),
              )
            }),
        ),
      )
      const runAll = async (count: number, ms: number): Promise<void> => {
        const pending = new Set(cases.map(({ name }) => name))
        for (const each of cases) void each.run(count).then(() => pending.delete(each.name))
        await ensemble.advance(ms)
        assert.deepEqual([...pending], [])
      }
      await runAll(1, 40_000)
      ensemble.partition([coord], others)
      await ensemble.advance(30_000)
      const growing = await findGrowth(() => runAll(perRound, 100_000).then(() => countNames(cases)))
      assert.deepEqual(growing, ['control (500 ms)', 'control (25000 ms)'])
    })
})
