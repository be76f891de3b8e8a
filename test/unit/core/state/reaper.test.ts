import assert from 'node:assert/strict'
import { Reaper, type ReaperView } from '../../../../lib/core/state/reaper.ts'
import { containerUnusedMsMax } from '../../../../lib/core/tree/evaluate.ts'
import { create, Fixture } from '../tree/fixture.ts'

/** The view of a leader whose log clock equals its monotonic clock. */
const viewAt = ({ state }: Fixture, now: number): ReaperView => ({
  tree: state.tree,
  clockMs: now,
  now,
})

describe('the reaper of expired TTL and container nodes', () => {
  it('proposes a single entry for all expired TTL nodes', () => {
    const fixture = new Fixture()
    const reaper = new Reaper(60_000)
    reaper.begin(0)
    assert.equal(reaper.nextCheck(viewAt(fixture, 0)), Number.POSITIVE_INFINITY)
    for (const path of ['/a', '/b']) fixture.do(create(path, { mode: 'persistent-ttl', ttlMs: 5000 }))
    const due = fixture.state.clockMs + 5000
    const next = reaper.nextCheck(viewAt(fixture, 10))
    assert.ok(next > 4990 && next <= due, `${next}`)
    assert.deepEqual(reaper.takeReapable(viewAt(fixture, 4000)), [])
    const { czxid } = fixture.stat('/a')
    assert.deepEqual(reaper.takeReapable(viewAt(fixture, due)), [{ type: 'reap', path: '/a', czxid }])
    // The first proposal may still be in flight.
    assert.deepEqual(reaper.takeReapable(viewAt(fixture, due + 50)), [])
    assert.equal(reaper.nextCheck(viewAt(fixture, due + 50)), due + 100)
    assert.equal(reaper.takeReapable(viewAt(fixture, due + 100)).length, 1)
  })

  it('reaches an empty container behind many others, although each term has only one step', () => {
    const fixture = new Fixture()
    for (let index = 0; index < 15_000; index++) fixture.do(create(`/c${index}`, { mode: 'container' }))
    fixture.multi(create('/c14999/child'), { type: 'delete', path: '/c14999/child', version: -1 })
    const reaper = new Reaper(60_000)
    const found = [1000, 2000, 3000, 4000, 5000].flatMap((now) => {
      reaper.begin(now, true)
      return reaper.takeReapable(viewAt(fixture, now)).map(({ path }) => path)
    })
    assert.deepEqual([...new Set(found)], ['/c14999'])
  })

  it('scans container nodes in bounded steps, visiting each container once per scan', () => {
    const fixture = new Fixture()
    fixture.multi(...Array.from({ length: 5000 }, (_, index) => create(`/c${index}`, { mode: 'container' })))
    const reaper = new Reaper(60_000)
    reaper.begin(0)
    const found = new Set<string>()
    let firstAt = 0
    const end = containerUnusedMsMax + 61_000
    for (let at = 0; at < end; at = reaper.nextCheck(viewAt(fixture, at))) {
      const reapable = reaper.takeReapable(viewAt(fixture, at))
      assert.ok(reapable.length <= 200, `${reapable.length} in one step`)
      if (found.size === 0) firstAt = at
      for (const { path } of reapable) found.add(path)
    }
    assert.equal(found.size, 5000)
    assert.ok(firstAt > containerUnusedMsMax)
  })
})
