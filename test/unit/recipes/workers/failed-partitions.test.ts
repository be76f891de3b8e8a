/** A broken worker costs at most its share of the partitions, and bad partitions cost a healthy worker nothing. */
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { metrics, type NumberMetric } from '../../../../adapters/metrics/definitions.ts'
import type { TaskRun, Worker, WorkersOptions } from '../../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'

interface Process {
  readonly capacity?: number
  /** Makes the worker fail every shard after this time. */
  readonly failsAfterMs?: (shard: number) => number
}

const broken: Process = { failsAfterMs: () => 0 }

async function createFleet(options: WorkersOptions = {}, isBad = (_shard: number, _worker: string): boolean => false) {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const shards = ensemble.coords[0].workers<number>('/shards', { attempts: 3, ...options })
  const counts = { running: 0, badRuns: 0, workers: 0 }
  const harmed = new Set<number>()
  const changes = new EventEmitter().setMaxListeners(0)
  async function start({ capacity = 30, failsAfterMs }: Process = {}): Promise<Worker<number>> {
    const name = `worker-${++counts.workers}`
    const read = async (shard: number, { signal }: TaskRun): Promise<void> => {
      if (isBad(shard, name)) throw new Error(`corrupt shard, run ${++counts.badRuns}`)
      if (failsAfterMs !== undefined) {
        harmed.add(shard)
        await Promise.race([ensemble.sleep(failsAfterMs(shard)), once(signal, 'abort')])
        throw new Error('no database')
      }
      counts.running += 1
      while (!signal.aborted && !isBad(shard, name)) await once(changes, 'change', { signal }).catch(() => {})
      counts.running -= 1
      if (!signal.aborted) throw new Error('the shard has become corrupt')
    }
    const starting = shards.work(read, { capacity, name })
    return await ensemble.until(starting.then((worker) => worker.on('failed', () => {})))
  }
  async function partition(length: number): Promise<void> {
    await ensemble.until(shards.partition(Object.fromEntries(Array.from({ length }, (_, shard) => [shard, shard]))))
    await ensemble.advance(1000)
  }
  async function replace(worker: Worker<number>): Promise<Worker<number>> {
    const next = await start()
    await ensemble.until(worker.close())
    await ensemble.advance(40_000)
    return next
  }
  return {
    ensemble,
    counts,
    harmed,
    start,
    partition,
    replace,
    /** Fails the running shards that have become bad, and waits. */
    async recheck(waitMs: number): Promise<void> {
      changes.emit('change')
      await ensemble.advance(waitMs)
    },
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

const shardsOf = ({ tasks }: Worker<number>): number[] => tasks.map((id) => Number(/\d+$/.exec(id)))
const sharesOf = (...workers: readonly Worker<number>[]): number[] => workers.map(({ tasks }) => tasks.length)

describe('a broken worker of partitions @slow', () => {
  const canaries: readonly (readonly [string, WorkersOptions, Process, share: number])[] = [
    ['fails at once', {}, broken, 3],
    ['has one attempt', { attempts: 1 }, broken, 3],
    ['never runs out of attempts', { attempts: 1000 }, broken, 3],
    ['has a capacity of 1', {}, { ...broken, capacity: 1 }, 1],
    ['gets its share by capacity', { policy: 'capacity' }, { ...broken, capacity: 20 }, 2],
    ['fails slowly', {}, { failsAfterMs: (shard) => 5000 + 9000 * shard }, 3],
    [
      'fails its only attempts slowly',
      { attempts: 1 },
      { failsAfterMs: (shard) => 35_000 * Math.max(1, shard - 7) },
      3,
    ],
  ]
  for (const [name, options, canary, share] of canaries)
    it(`takes only its share if it ${name}`, async () => {
      await using fleet = await createFleet(options)
      for (let count = 0; count < 3; count += 1) await fleet.start()
      await fleet.partition(12)
      await fleet.start(canary)
      await fleet.ensemble.advance(400_000)
      assert.deepEqual([fleet.harmed.size, fleet.counts.running], [share, 12 - share])
    })

  for (const attempts of [1, 2, 3])
    it(`fails only its share if it is there from the start, with ${attempts} attempts`, async () => {
      await using fleet = await createFleet({ attempts })
      for (const process of [broken, {}, broken, {}]) await fleet.start(process)
      await fleet.partition(12)
      await fleet.ensemble.advance(100_000)
      assert.equal(fleet.counts.running, 6)
    })

  for (const policy of ['balanced', 'capacity', 'sticky'] as const)
    it(`gets no further share from new masters, with the policy ${policy}`, async () => {
      await using fleet = await createFleet({ policy })
      const healthy = [await fleet.start(), await fleet.start(), await fleet.start()]
      await fleet.partition(12)
      await fleet.start(broken)
      await fleet.ensemble.advance(40_000)
      for (let count = 0; count < 9; count += 1) healthy.push(await fleet.replace(healthy.shift() as Worker<number>))
      assert.ok(fleet.counts.running >= 9, `${fleet.counts.running} partitions run`)
    })

  it('fails only its share if it breaks long after an outage of all workers', async () => {
    let isDown = (_worker: string): boolean => false
    await using fleet = await createFleet({ attempts: 10 }, (_shard, worker) => isDown(worker))
    for (let count = 0; count < 4; count += 1) await fleet.start()
    await fleet.partition(12)
    isDown = () => true
    await fleet.recheck(10)
    isDown = () => false
    await fleet.ensemble.advance(400_000)
    isDown = (worker) => worker === 'worker-4'
    await fleet.recheck(400_000)
    assert.equal(fleet.counts.running, 9)
  })

  it('shows in a metric until its partitions are retried', async () => {
    await using fleet = await createFleet()
    const { ensemble } = fleet
    const [coord] = ensemble.coords
    const metric = metrics.find(({ name }) => name === 'embedded_coord_tasks_failed') as NumberMetric
    const scrape = async (): Promise<unknown> => {
      coord.measurements.read()
      await ensemble.advance(1000)
      return [...metric.samples(coord.measurements.read())]
    }
    const canary = await fleet.start(broken)
    await fleet.partition(2)
    await ensemble.until(coord.workers('/shards').submit(2))
    await ensemble.advance(2000)
    await fleet.replace(canary)
    assert.deepEqual(await scrape(), [[{ workers: '/shards' }, 3]])
    await ensemble.until(coord.delete('/shards/failed', { recursive: true }))
    await ensemble.advance(1000)
    assert.deepEqual(await scrape(), [[{ workers: '/shards' }, 0]])
  })
})

describe('a healthy worker with bad partitions @slow', () => {
  for (const policy of ['balanced', 'capacity'] as const) {
    for (const afterMs of [5000, 120_000])
      it(`shares the good ones with a worker that joins after ${afterMs} ms, with the policy ${policy}`, async () => {
        await using fleet = await createFleet({ policy }, (shard) => shard % 2 === 0)
        const first = await fleet.start()
        await fleet.partition(12)
        await fleet.ensemble.advance(afterMs)
        const second = await fleet.start()
        await fleet.ensemble.advance(1000)
        assert.deepEqual(sharesOf(first, second), [3, 3])
      })

    it(`regains its share if all of its own were bad, with the policy ${policy}`, async () => {
      await using fleet = await createFleet({ policy }, (shard) => shard % 2 === 0)
      const workers = [await fleet.start(), await fleet.start()]
      await fleet.partition(12)
      await fleet.ensemble.advance(35_000)
      assert.deepEqual([sharesOf(...workers), fleet.counts.badRuns], [[3, 3], 18])
    })
  }

  for (const count of [6, 8])
    it(`gets its share of new partitions after 6 of ${count} have failed`, async () => {
      await using fleet = await createFleet({}, (shard) => shard < 6)
      const first = await fleet.start()
      await fleet.partition(count)
      await fleet.ensemble.advance(60_000)
      const second = await fleet.start()
      await fleet.partition(18)
      await fleet.ensemble.advance(35_000)
      assert.deepEqual(sharesOf(first, second), [6, 6])
    })

  for (const firstBad of [1, 3])
    it(`regains its share while the odd partitions from ${firstBad} are retried without end`, async () => {
      await using fleet = await createFleet({ attempts: 1e6 }, (shard) => shard >= firstBad && shard % 2 === 1)
      const workers = [await fleet.start(), await fleet.start()]
      await fleet.partition(12)
      await fleet.ensemble.advance(200_000)
      assert.equal(Math.min(...sharesOf(...workers)), 3)
    })

  for (const hadOutage of [false, true])
    it(`regains its share if those that it took over long ago turn bad (earlier outage: ${hadOutage})`, async () => {
      let bad: readonly number[] = []
      await using fleet = await createFleet({ attempts: 10 }, (shard) => bad.includes(shard))
      const first = await fleet.start()
      await fleet.partition(8)
      if (hadOutage) bad = shardsOf(first)
      await fleet.recheck(10)
      bad = []
      await fleet.ensemble.advance(60_000)
      const second = await fleet.start()
      await fleet.ensemble.advance(310_000)
      bad = shardsOf(second)
      await fleet.recheck(500_000)
      assert.deepEqual(sharesOf(first, second), [2, 2])
    })

  it('rescues a partition that fails only on another worker', async () => {
    let [everywhere, onSecond] = [-1, -1]
    const isBad = (shard: number, name: string) => shard === everywhere || (shard === onSecond && name === 'worker-2')
    await using fleet = await createFleet({ attempts: 10 }, isBad)
    const [first, second] = [await fleet.start(), await fleet.start()]
    await fleet.partition(8)
    everywhere = Number(shardsOf(first)[0])
    await fleet.recheck(10_000)
    onSecond = Number(shardsOf(second)[0])
    await fleet.recheck(5000)
    assert.equal(fleet.counts.running, 7)
  })

  for (const [partitions, count, afterMs, running] of [
    [3, 1, 0, 3],
    [6, 2, 310_000, 5],
  ] as const)
    it(`exchanges a partition if it alone cannot run ${count} of ${partitions}, after ${afterMs} ms`, async () => {
      let bad: readonly number[] = []
      let name = ''
      await using fleet = await createFleet({}, (shard, worker) => worker === name && bad.includes(shard))
      const [first, second] = [await fleet.start(), await fleet.start()]
      await fleet.partition(partitions)
      await fleet.ensemble.advance(afterMs)
      const smaller = first.tasks.length < second.tasks.length ? first : second
      name = smaller === first ? 'worker-1' : 'worker-2'
      bad = shardsOf(smaller).slice(0, count)
      await fleet.recheck(5000)
      assert.equal(fleet.counts.running, running)
    })

  it('exchanges a partition that it alone cannot run, even if another worker has once failed it', async () => {
    let isBad = (_shard: number, _worker: string): boolean => false
    await using fleet = await createFleet({ attempts: 5 }, (shard, worker) => isBad(shard, worker))
    await fleet.start()
    await fleet.partition(3)
    isBad = () => true
    await fleet.recheck(10)
    let unreachable: number | undefined
    isBad = (shard, worker) => {
      if (worker === 'worker-2') unreachable ??= shard
      return worker === 'worker-2' && shard === unreachable
    }
    await fleet.ensemble.advance(5000)
    await fleet.start()
    await fleet.ensemble.advance(20_000)
    assert.deepEqual([typeof unreachable, fleet.counts.running], ['number', 3])
  })

  it('takes a partition for which no other worker has room', async () => {
    await using fleet = await createFleet({ attempts: 1 }, (shard) => shard === 0)
    await fleet.start({ capacity: 1 })
    await fleet.partition(2)
    assert.equal(fleet.counts.running, 1)
  })

  it('gives newcomers their share during and after the retries, and leaves the failed one failed', async () => {
    await using fleet = await createFleet({ attempts: 6 }, (shard) => shard === 0)
    await fleet.start()
    await fleet.partition(13)
    const second = await fleet.start()
    await fleet.ensemble.advance(1000)
    assert.equal(second.tasks.length, 6)
    await fleet.ensemble.advance(10_000)
    const third = await fleet.start()
    await fleet.partition(13)
    assert.deepEqual([third.tasks.length, fleet.counts.badRuns], [4, 6])
  })
})
