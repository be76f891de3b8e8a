/** Tests member metrics as exported by the real prom-client. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { observe } from 'embedded-coord/adapters/metrics'
import { createTestEnsemble } from 'embedded-coord/testing'
import { Gauge, Registry } from 'prom-client'
import { metrics } from '../../../../adapters/metrics/definitions.ts'
import { DataTree } from '../../../../lib/core/tree/data-tree.ts'
import { Znode } from '../../../../lib/core/tree/znode.ts'
import { leaderFirst } from '../../../support/coords.ts'
import { sampleOf, scrape } from './scrape.ts'

function observed(coord: Coord): Registry {
  const registry = new Registry()
  observe(coord, registry)
  return registry
}

/** Returns the sum of a duration histogram, in seconds. */
const sumOf = (samples: Awaited<ReturnType<typeof scrape>>, name: string): number =>
  sampleOf(samples, `embedded_coord_${name}_seconds_sum`)

/** Records calls to all methods of a prototype. Returns functions that restore the methods. */
function spyOn(prototype: object, called: string[]): (() => void)[] {
  return Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([name, property]) => {
    const { value } = property
    if (typeof value !== 'function' || name === 'constructor') return []
    const spy = function (this: unknown, ...given: unknown[]): unknown {
      called.push(name)
      return Reflect.apply(value, this, given)
    }
    Object.defineProperty(prototype, name, { ...property, value: spy })
    return [() => Object.defineProperty(prototype, name, property)]
  })
}

describe('observe with prom-client', () => {
  it('exports every metric for every member, reporting 0 for metrics that do not apply', async () => {
    await using coord = await joinEnsemble({ name: 'orders-1' })
    const registry = observed(coord)
    await coord.create('/a', new Uint8Array(100))
    const samples = await scrape(registry)
    // Job and queue metrics appear only when jobs or queues are in use.
    for (const { name, type } of metrics.filter((metric) => !/_jobs|_queue|_tasks|_troubles/.test(metric.name))) {
      const ofMetric = samples.filter((sample) => sample.name === (type === 'histogram' ? `${name}_count` : name))
      assert.ok(ofMetric.length > 0, name)
      for (const { labels } of ofMetric) assert.equal(labels['member'], 'orders-1')
    }
    assert.equal(sampleOf(samples, 'embedded_coord_has_leader'), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_voters'), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_voters_reachable'), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_lag_entries', { peer: 'orders-1' }), 0)
    assert.equal(sampleOf(samples, 'embedded_coord_store_sync_duration_seconds_count'), 0)
    assert.equal(sampleOf(samples, 'embedded_coord_sessions'), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_sessions_lost_total', { cause: 'stall' }), 0)
    assert.ok(sampleOf(samples, 'embedded_coord_data_bytes') >= 100)
    assert.equal(sampleOf(samples, 'embedded_coord_znodes'), 5)
  })

  it('exports the trouble of a recipe that this process no longer uses, until it is repaired', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const [coord] = ensemble.coords
    const registry = observed(coord)
    const troubles = async () => {
      await ensemble.advance(11_000)
      const samples = (await ensemble.until(scrape(registry))).filter(({ name }) => name === 'embedded_coord_troubles')
      return samples.map(({ labels: { recipe, path, kind, severity }, value }) => [recipe, path, kind, severity, value])
    }
    const register = () => ensemble.until(coord.services.register('api', { address: '127.0.0.1', port: 80 }))
    await ensemble.until((await register()).close())
    assert.deepEqual(await troubles(), [['service', '/services/api', 'unattended', 'error', 1]])
    await register()
    assert.deepEqual(await troubles(), [])
  })

  it('follows Prometheus naming conventions and keeps label cardinality bounded', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 7 })
    const [first] = ensemble.coords
    const registry = observed(first)
    const samples = await scrape(registry)
    assert.ok(samples.length <= 150, `${samples.length} series`)
    for (const { name, labels } of samples) {
      assert.match(name, /^embedded_coord_[a-z_]+$/)
      for (const label of Object.keys(labels))
        assert.ok(['member', 'peer', 'cause', 'ending', 'version', 'le'].includes(label), label)
    }
    for (const { name, type } of metrics) {
      assert.equal(name.endsWith('_total'), type === 'counter', name)
      assert.doesNotMatch(name, /_(?:ms|milliseconds|kib|mib|percent)(?:_|$)/)
    }
  })

  it('reports a lost leader and lagging peers', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7 })
    const { coords } = ensemble
    const [leader, other, third] = leaderFirst(coords)
    const registries = new Map(coords.map((coord) => [coord, observed(coord)]))
    const scraped = (coord: typeof leader) => scrape(registries.get(coord) as Registry)

    ensemble.pause(other, 1500)
    await ensemble.until(Promise.all(Array.from({ length: 20 }, (_, index) => leader.create(`/${index}`))))
    const behind = await scraped(leader)
    assert.ok(sampleOf(behind, 'embedded_coord_lag_entries', { peer: other.member.name }) >= 20)
    assert.equal(sampleOf(behind, 'embedded_coord_lag_entries', { peer: third.member.name }), 0)

    await ensemble.advance(5000)
    assert.equal(sampleOf(await scraped(leader), 'embedded_coord_lag_entries', { peer: other.member.name }), 0)
    const stalled = sampleOf(await scraped(other), 'embedded_coord_stall_seconds_total')
    // A follower can underestimate a stall by up to a second.
    assert.ok(stalled >= 0.5 && stalled <= 1.5, `${stalled} s`)

    ensemble.partition([leader], [other, third])
    await ensemble.advance(30_000)
    const alone = await scraped(leader)
    assert.equal(sampleOf(alone, 'embedded_coord_has_leader'), 0)
    assert.equal(sampleOf(alone, 'embedded_coord_voters_reachable'), 1)
    assert.equal(sampleOf(alone, 'embedded_coord_voters'), 3)
    assert.equal(sampleOf(alone, 'embedded_coord_sessions_lost_total', { cause: 'partition' }), 1)
    assert.equal(sampleOf(alone, 'embedded_coord_leader_changes_total'), 0)
    assert.equal(sampleOf(await scraped(third), 'embedded_coord_leader_changes_total'), 1)
  })

  it('measures commit, store sync and lock wait durations', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7, durable: true, syncMs: 40 })
    const [a, b] = ensemble.coords
    const registry = observed(b)
    const before = await scrape(registry)
    await ensemble.until(b.create('/written'))
    const held = await ensemble.until(a.lock('/lock'))
    const waiting = b.lock('/lock')
    await ensemble.advance(3000)
    await ensemble.until(held.release())
    await ensemble.until(waiting)
    const after = await scrape(registry)
    const count = (samples: typeof after, name: string): number =>
      sampleOf(samples, `embedded_coord_${name}_seconds_count`)

    const commits = count(after, 'commit_duration') - count(before, 'commit_duration')
    const commitSeconds = (sumOf(after, 'commit_duration') - sumOf(before, 'commit_duration')) / commits
    assert.ok(commits >= 2, `${commits} commits`)
    // The leader and the follower sync concurrently.
    assert.ok(commitSeconds >= 0.04 && commitSeconds < 0.2, `${commitSeconds} s a commit`)
    const syncs = count(after, 'store_sync_duration')
    assert.ok(Math.abs(sumOf(after, 'store_sync_duration') / syncs - 0.04) < 0.01)
    assert.equal(count(after, 'lock_wait'), 1)
    assert.ok(sumOf(after, 'lock_wait') >= 3 && sumOf(after, 'lock_wait') < 4)
    assert.equal(sampleOf(after, 'embedded_coord_lock_wait_seconds_bucket', { le: '1' }), 0)
    assert.equal(sampleOf(after, 'embedded_coord_lock_wait_seconds_bucket', { le: '5' }), 1)
    assert.equal(sampleOf(after, 'embedded_coord_lock_wait_seconds_bucket', { le: '+Inf' }), 1)
  })

  it('includes the length of an outage in the commit latency of a write that the outage delayed', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7 })
    const [leader, other, third] = leaderFirst(ensemble.coords)
    const registry = observed(other)
    await ensemble.until(other.create('/before'))
    const before = sumOf(await scrape(registry), 'commit_duration')
    ensemble.partition([leader], [other, third])
    const writing = other.create('/during')
    const startedAt = sumOf(await scrape(registry), 'commit_duration')
    assert.equal(startedAt, before)
    await ensemble.until(writing)
    await ensemble.until(other.create('/after'))
    const took = sumOf(await scrape(registry), 'commit_duration') - before
    assert.ok(took > 0.5 && took < 10, `${took} s`)
  })

  it('tolerates repeated calls, a cleared registry and metric name collisions', async () => {
    await using coord = await joinEnsemble({ name: 'a' })
    await using second = await joinEnsemble({ name: 'b' })
    const registry = new Registry()
    const ownGauge = new Gauge({ name: 'embedded_coord_znodes', help: 'of the application', registers: [registry] })
    ownGauge.set(42)
    for (const one of [coord, coord, second]) observe(one, registry)
    registry.resetMetrics()
    const samples = await scrape(registry)
    assert.equal(sampleOf(samples, 'embedded_coord_has_leader', { member: 'a' }), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_has_leader', { member: 'b' }), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_znodes'), 0)
    registry.clear()
    observe(coord, registry)
    assert.equal(sampleOf(await scrape(registry), 'embedded_coord_has_leader'), 1)
  })

  it('stops reporting closed members, and reports only the newest of several members with the same name', async () => {
    const registry = new Registry()
    const before = await joinEnsemble({ name: 'a' })
    observe(before, registry)
    await before.close()
    assert.deepEqual(await scrape(registry), [])
    await using after = await joinEnsemble({ name: 'a' })
    await using twin = await joinEnsemble({ name: 'a' })
    await twin.create('/one-more')
    observe(after, registry)
    observe(twin, registry)
    assert.equal(sampleOf(await scrape(registry), 'embedded_coord_znodes'), 5)
  })

  it('supports the OpenMetrics format', async () => {
    await using coord = await joinEnsemble({ name: 'a"b\\c\n' })
    const registry = new Registry()
    registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never)
    observe(coord, registry)
    const text = await registry.metrics()
    assert.match(text, /^# TYPE embedded_coord_leader_changes counter$/m)
    assert.match(text, /^embedded_coord_leader_changes_total\{member="a\\"b\\\\c\\n"\} 0$/m)
  })

  it('does not traverse the tree during a scrape', async () => {
    await using coord = await joinEnsemble()
    const registry = observed(coord)
    await coord.create('/a/b/c', undefined, { parents: true })
    const called: string[] = []
    const restore = [DataTree.prototype, Znode.prototype].flatMap((prototype) => spyOn(prototype, called))
    try {
      assert.equal(sampleOf(await scrape(registry), 'embedded_coord_znodes'), 7)
      assert.deepEqual(called, [])
      await coord.exists('/a')
      assert.notDeepEqual(called, [])
    } finally {
      for (const undo of restore) undo()
    }
  })

  it('throws if the arguments are not a coord instance and a registry', async () => {
    await using coord = await joinEnsemble()
    assert.throws(() => observe({} as never, new Registry()), /observe\(\) expects the object returned by joinEnsemble/)
    assert.throws(() => observe(coord, {} as never), /prom-client registry or an OpenTelemetry meter/)
    assert.throws(() => observe(coord, undefined as never), /prom-client registry or an OpenTelemetry meter/)
  })
})
