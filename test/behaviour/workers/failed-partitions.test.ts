/** A partition is retried for as long as it is declared, and its failures leave the healthy partitions alone. */
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { metrics, type NumberMetric } from '../../../adapters/metrics/definitions.ts'
import type { TaskRun, Worker, WorkersOptions } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

interface Process {
  readonly capacity?: number
  /** Makes the worker fail every shard after this time. */
  readonly failsAfterMs?: (shard: number) => number
}

const broken: Process = { failsAfterMs: () => 0 }

async function createFleet(options: WorkersOptions = {}, isBad = (_shard: number, _worker: string): boolean => false) {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const shards = ensemble.coords[0].workers<number>('/shards', options)
  const counts = { running: 0, badRuns: 0, workers: 0, interrupted: 0, permanent: 0 }
  const changes = new EventEmitter().setMaxListeners(0)
  async function start({ capacity = 30, failsAfterMs }: Process = {}): Promise<Worker<number>> {
    const name = `worker-${++counts.workers}`
    const read = async (shard: number, { signal }: TaskRun): Promise<void> => {
      if (isBad(shard, name)) throw new Error(`corrupt shard, run ${++counts.badRuns}`)
      if (failsAfterMs !== undefined) {
        await Promise.race([ensemble.sleep(failsAfterMs(shard)), once(signal, 'abort')])
        throw new Error('no database')
      }
      counts.running += 1
      while (!signal.aborted && !isBad(shard, name)) await once(changes, 'change', { signal }).catch(() => {})
      counts.running -= 1
      if (!signal.aborted) throw new Error('the shard has become corrupt')
      counts.interrupted += 1
    }
    const starting = shards.work(read, { capacity, name })
    return await ensemble.until(
      starting.then((worker) =>
        worker.on('failed', (_error, _id, _failures, isPermanent) => (counts.permanent += Number(isPermanent))),
      ),
    )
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

const policies = ['balanced', 'capacity', 'sticky'] as const

describe('partitions in an outage @slow', () => {
  for (const policy of policies)
    it(`resume by themselves, whatever attempts says, with the policy ${policy}`, async () => {
      let isDown = false
      await using fleet = await createFleet({ policy, attempts: 1 }, () => isDown)
      for (let count = 0; count < 2; count += 1) await fleet.start()
      await fleet.partition(6)
      isDown = true
      await fleet.recheck(600_000)
      assert.equal(fleet.counts.running, 0)
      isDown = false
      await fleet.ensemble.advance(31_000)
      assert.deepEqual([fleet.counts.running, fleet.counts.permanent], [6, 0])
    })

  it('are retried quickly again after a steady run', async () => {
    let isDown = true
    await using fleet = await createFleet({}, () => isDown)
    await fleet.start()
    await fleet.partition(1)
    await fleet.ensemble.advance(120_000)
    isDown = false
    await fleet.ensemble.advance(400_000)
    isDown = true
    await fleet.recheck(10)
    isDown = false
    await fleet.ensemble.advance(500)
    assert.equal(fleet.counts.running, 1)
  })

  it('start again if an earlier release has stored them as failed', async () => {
    await using fleet = await createFleet()
    const [coord] = fleet.ensemble.coords
    await fleet.partition(2)
    await fleet.ensemble.until(coord.create('/shards/failed/k-1', { attempt: 10, error: 'down' }, { parents: true }))
    await fleet.start()
    await fleet.ensemble.advance(1000)
    assert.equal(fleet.counts.running, 2)
  })
})

describe('a broken worker of partitions @slow', () => {
  const canaries: Record<string, Process> = {
    'fails at once': broken,
    'has a capacity of 1': { ...broken, capacity: 1 },
    'fails slowly': { failsAfterMs: (shard) => 1000 * shard },
  }
  for (const policy of ['balanced', 'capacity'] as const)
    for (const [name, canary] of Object.entries(canaries))
      it(`loses its partitions to the others if it ${name}, with the policy ${policy}`, async () => {
        await using fleet = await createFleet({ policy })
        for (let count = 0; count < 3; count += 1) await fleet.start()
        await fleet.partition(12)
        await fleet.start(canary)
        await fleet.ensemble.advance(60_000)
        assert.equal(fleet.counts.running, 12)
        assert.ok(fleet.counts.interrupted <= 3, `${fleet.counts.interrupted} healthy runs were interrupted`)
      })

  it('attracts no more partitions if they also fail on two other broken workers', async () => {
    await using fleet = await createFleet()
    for (let count = 0; count < 3; count += 1) await fleet.start()
    await fleet.partition(24)
    for (let count = 0; count < 3; count += 1) await fleet.start(broken)
    await fleet.ensemble.advance(240_000)
    assert.equal(fleet.counts.running, 24)
    assert.ok(fleet.counts.interrupted <= 20, `${fleet.counts.interrupted} healthy runs were interrupted`)
  })

  it('attracts no more partitions if they have all failed in an earlier outage', async () => {
    let isBad = (_worker: string) => false
    await using fleet = await createFleet({}, (_shard, worker) => isBad(worker))
    for (let count = 0; count < 3; count += 1) await fleet.start()
    await fleet.partition(24)
    isBad = () => true
    await fleet.recheck(20_000)
    isBad = () => false
    await fleet.ensemble.advance(600_000)
    fleet.counts.interrupted = 0
    isBad = (worker) => worker === 'worker-3'
    await fleet.recheck(50_000)
    assert.deepEqual([fleet.counts.running, fleet.counts.interrupted], [24, 0])
  })

  it('stops no partition for good while the masters change', async () => {
    await using fleet = await createFleet()
    const healthy = [await fleet.start(), await fleet.start(), await fleet.start()]
    await fleet.partition(12)
    await fleet.start(broken)
    for (let count = 0; count < 6; count += 1) healthy.push(await fleet.replace(healthy.shift() as Worker<number>))
    assert.equal(fleet.counts.running, 12)
  })

  it('gets its share back after it has recovered', async () => {
    let isDown = false
    await using fleet = await createFleet({}, (_shard, worker) => isDown && worker === 'worker-2')
    const workers = [await fleet.start(), await fleet.start()]
    await fleet.partition(8)
    isDown = true
    await fleet.recheck(10_000)
    assert.deepEqual(sharesOf(...workers), [8, 0])
    isDown = false
    await fleet.ensemble.advance(310_000)
    assert.deepEqual(sharesOf(...workers), [4, 4])
  })
})

describe('a bad partition @slow', () => {
  it('reaches the only worker that can run it', async () => {
    let bad = -1
    await using fleet = await createFleet({}, (shard, worker) => shard === bad && worker !== 'worker-4')
    const [first] = [await fleet.start(), await fleet.start(), await fleet.start(), await fleet.start()]
    await fleet.partition(12)
    bad = Number(shardsOf(first)[0])
    await fleet.recheck(10_000)
    assert.deepEqual([fleet.counts.running, fleet.counts.interrupted], [12, 0])
  })

  it('interrupts no other partition, does not spin, and leaves a newcomer its share', async () => {
    await using fleet = await createFleet({}, (shard) => shard === 5)
    for (let count = 0; count < 3; count += 1) await fleet.start()
    await fleet.partition(12)
    await fleet.ensemble.advance(900_000)
    assert.equal(fleet.counts.interrupted, 0)
    assert.ok(fleet.counts.badRuns < 45, `${fleet.counts.badRuns} attempts`)
    const newcomer = await fleet.start()
    await fleet.ensemble.advance(1000)
    assert.deepEqual([newcomer.tasks.length >= 2, fleet.counts.running], [true, 11])
  })

  for (const first of [1, 2])
    it(`pushes no working partitions off the ${first} workers on which many began to fail`, async () => {
      await using fleet = await createFleet({}, (shard) => shard < 10)
      const workers = [await fleet.start(), ...(first > 1 ? [await fleet.start()] : [])]
      await fleet.partition(30)
      while (workers.length < 4) workers.push(await fleet.ensemble.advance(5000).then(() => fleet.start()))
      await fleet.ensemble.advance(600_000)
      assert.deepEqual(
        workers.map((worker) => shardsOf(worker).filter((shard) => shard >= 10).length),
        [5, 5, 5, 5],
      )
    })

  it('leaves its slot to a partition that waits', async () => {
    await using fleet = await createFleet({}, (shard) => shard === 0)
    await fleet.start({ capacity: 1 })
    await fleet.partition(2)
    assert.equal(fleet.counts.running, 1)
  })

  it('shows in a metric from its tenth failure in a row until it runs steadily', async () => {
    let isBad = true
    await using fleet = await createFleet({}, (shard) => isBad && shard === 0)
    const { ensemble } = fleet
    const [coord] = ensemble.coords
    const metric = metrics.find(({ name }) => name === 'embedded_coord_tasks_failed') as NumberMetric
    const scrapeAfter = async (ms: number): Promise<unknown> => {
      await ensemble.advance(ms)
      coord.measurements.read()
      await ensemble.advance(1000)
      return [...metric.samples(coord.measurements.read())][0]?.[1]
    }
    await fleet.start()
    await fleet.partition(2)
    assert.deepEqual([await scrapeAfter(20_000), await scrapeAfter(90_000)], [0, 1])
    isBad = false
    assert.equal(await scrapeAfter(340_000), 0)
  })
})
