/** Tests member metrics as collected by the real OpenTelemetry SDK. */
import assert from 'node:assert/strict'
import { type Histogram, MeterProvider } from '@opentelemetry/sdk-metrics'
import { joinEnsemble } from 'embedded-coord'
import { observe } from 'embedded-coord/adapters/metrics'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { createTestEnsemble } from 'embedded-coord/testing'
import { metrics } from '../../../../adapters/metrics/definitions.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { Collector, nameInPrometheus } from './otlp.ts'

describe('observe with OpenTelemetry', () => {
  it('uses metric names that are unchanged by the translation to Prometheus', async () => {
    await using coord = await joinEnsemble({ name: 'orders-1' })
    const reader = new Collector()
    const provider = new MeterProvider({ readers: [reader] })
    observe(coord, provider.getMeter('orders'))
    await coord.withLock('/lock', () => {})
    const collected = await reader.metrics()
    for (const [name, metric] of collected) assert.equal(nameInPrometheus(metric), name)
    await provider.shutdown()
  })

  it('registers each metric with a meter once, even if called repeatedly', async () => {
    await using coord = await joinEnsemble({ name: 'orders-1' })
    const reader = new Collector()
    const provider = new MeterProvider({ readers: [reader] })
    observe(coord, provider.getMeter('orders'))
    observe(coord, provider.getMeter('orders'))
    await coord.create('/a')
    await coord.withLock('/lock', () => {})
    const collected = await reader.metrics()
    // OpenTelemetry omits empty histograms, such as store syncs without a store. No jobs or queues are in use either.
    const expected = metrics
      .map(({ name }) => name)
      .filter((name) => !/store_sync|_jobs|_queue|_tasks|_troubles/.test(name))
    assert.deepEqual([...collected.keys()].sort(), expected.sort())
    const hasLeader = collected.get('embedded_coord_has_leader')
    assert.deepEqual(
      hasLeader?.dataPoints.map(({ value, attributes }) => ({ value, attributes })),
      [{ value: 1, attributes: { member: 'orders-1' } }],
    )
    const waits = collected.get('embedded_coord_lock_wait_seconds')
    assert.equal(waits?.descriptor.unit, 's')
    assert.deepEqual(
      waits?.dataPoints.map(({ value }) => (value as Histogram).count),
      [1],
    )
    assert.equal(collected.get('embedded_coord_data_bytes')?.descriptor.unit, 'By')
    await provider.shutdown()
  })
})

describe('an OpenTelemetry series whose subject is gone', () => {
  async function valuesOf(reader: Collector, name: string, labels: Record<string, string> = {}): Promise<unknown[]> {
    const points = (await reader.metrics()).get(`embedded_coord_${name}`)?.dataPoints ?? []
    return points
      .filter(({ attributes }) => Object.entries(labels).every(([label, value]) => attributes[label] === value))
      .map(({ value }) => value)
  }

  it('reports no backlog for a deleted queue to any reader, but keeps its count of failed jobs', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const readers = [new Collector(), new Collector()] as const
    observe(coord, new MeterProvider({ readers: [...readers] }).getMeter('orders'))
    const mails = coord.jobs('mails')
    const worker = await ensemble.until(mails.work(() => Promise.reject(new Error('bounced')), { attempts: 1 }))
    worker.on('failed', () => {})
    await assert.rejects(ensemble.until((await mails.submit(1)).result()))
    await ensemble.until(worker.close())
    await mails.submit(2)
    const counts = async (reader: Collector): Promise<unknown[]> => {
      await reader.metrics()
      await ensemble.advance(30_000)
      return [
        ...(await valuesOf(reader, 'jobs', { state: 'waiting' })),
        ...(await valuesOf(reader, 'jobs', { state: 'failed' })),
      ]
    }
    for (const reader of readers) assert.deepEqual(await counts(reader), [1, 1])
    await coord.delete('/jobs/mails', { recursive: true })
    for (const reader of readers) assert.deepEqual(await counts(reader), [0, 1])
  })

  it('reports no load, no outage and a running clock for a closed member', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const reader = new Collector()
    observe(coord, new MeterProvider({ readers: [reader] }).getMeter('orders'))
    await ensemble.until(coord.openSession())
    assert.deepEqual(await valuesOf(reader, 'opened_sessions'), [1])
    await ensemble.until(coord.close())
    const closedAt = Date.now() / 1000
    assert.deepEqual(await valuesOf(reader, 'opened_sessions'), [0])
    for (const name of ['info', 'has_leader', 'voters', 'voters_reachable'])
      assert.deepEqual(await valuesOf(reader, name), [1], name)
    assert.ok(Number(await valuesOf(reader, 'clock_seconds')) >= closedAt)
  })

  it("keeps the last values of a closed member's disk gauges", async () => {
    using folder = new TempFolder()
    await using coord = await joinEnsemble({ storage: new FileStorage(folder.path) })
    const reader = new Collector()
    observe(coord, new MeterProvider({ readers: [reader] }).getMeter('orders'))
    const used = await valuesOf(reader, 'disk_used_bytes')
    await coord.close()
    assert.ok(Number(used) > 0)
    assert.deepEqual(await valuesOf(reader, 'disk_used_bytes'), used)
    assert.ok(Number(await valuesOf(reader, 'disk_budget_bytes')) > 0)
  })

  it("keeps a closed member's clock running in every later collection", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const reader = new Collector()
    observe(coord, new MeterProvider({ readers: [reader] }).getMeter('orders'))
    await reader.metrics()
    await ensemble.until(coord.close())
    for (let collection = 1; collection <= 5; collection += 1) {
      const previous = Date.now()
      await until('the wall clock advances', () => Date.now() > previous)
      assert.ok(Number(await valuesOf(reader, 'clock_seconds')) > previous / 1000, `collection ${collection}`)
    }
  })
})
