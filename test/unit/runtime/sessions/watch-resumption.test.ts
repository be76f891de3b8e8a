import assert from 'node:assert/strict'
import { type WatchEvent, WatchTable } from '../../../../lib/core/tree/watch-table.ts'
import { SessionReads } from '../../../../lib/runtime/sessions/session-reads.ts'
import { resumedPerTurn } from '../../../../lib/runtime/sessions/watch-resumption.ts'
import { alice, create, Fixture, setData } from '../../core/tree/fixture.ts'

const count = 3 * resumedPerTurn + 1
const paths = Array.from({ length: count }, (_, index) => `/${index}`)
const noWatches = { data: [], exists: [], children: [], persistent: [], 'persistent-recursive': [] }

/** Creates the read state of a session and records the events that it receives. */
function reader(watchesMax = 100_000) {
  const fixture = new Fixture()
  const watches = new WatchTable()
  const told: string[] = []
  const session = {
    id: alice,
    identities: [],
    options: {},
    deliverEvent: ({ event }: { readonly event: WatchEvent }): void => void told.push(`${event.type} ${event.path}`),
  }
  const host = { replica: { state: fixture.state }, watches, readScheduler: { note: () => {} } }
  const reads: SessionReads = new SessionReads(session, () => {}, host as never, watchesMax)
  for (const path of paths) fixture.do(create(path))
  const seen = fixture.state.lastZxid
  const change = (path: string): void => {
    const { changes } = fixture.apply(fixture.writeRequest(setData(path, 'x')))
    for (const fired of watches.trigger(changes, fixture.state.lastZxid))
      if (!reads.holds(fired)) session.deliverEvent(fired)
  }
  return {
    read: { type: 'resumeWatches', seen, watched: { ...noWatches, data: paths } } as const,
    reads,
    watches,
    told,
    change,
  }
}

describe('resuming many watches', () => {
  it('spreads the work over several event-loop turns, and delivers missed events before new events', () => {
    const { read, reads, watches, told, change } = reader()
    change('/0')
    change(`/${count - 1}`)
    const set = [0]
    let result = reads.read(read, [])
    for (; result === undefined; result = reads.read(read, [])) {
      set.push(watches.countOf(alice))
      if (set.length === 2) {
        change('/1')
        // This watch is not registered yet, so the change counts as missed.
        change(`/${count - 2}`)
      }
      assert.deepEqual(told, [])
    }
    assert.deepEqual(result, { type: 'done' })
    for (const [turn, sum] of set.entries()) assert.ok(sum - (set[turn - 1] ?? 0) <= resumedPerTurn, set.join())
    assert.deepEqual(told, ['changed /0', `changed /${count - 2}`, `changed /${count - 1}`, 'changed /1'])
    assert.equal(watches.countOf(alice), count - 4)
    change('/2')
    assert.equal(told.at(-1), 'changed /2')
  })

  it("registers all of the watches if they fit within the session's watch limit, and none otherwise", () => {
    const all = [...paths, ...paths]
    for (const [max, expected] of [
      [count, { type: 'done' }],
      [
        count - 2,
        {
          type: 'error',
          code: 'COORD_THROTTLED',
          path: undefined,
          reason: `a session can have at most ${count - 2} watches: remove some, or use another session`,
        },
      ],
    ] as const) {
      const { read, reads, watches, told, change } = reader(max)
      watches.add('exists', alice, '/0')
      const twice = { ...read, watched: { ...noWatches, data: all } }
      let result = reads.read(twice, [])
      assert.equal(result, undefined)
      assert.equal(watches.countOf(alice), 1)
      change('/0')
      assert.deepEqual(told, [])
      while (result === undefined) result = reads.read(twice, [])
      assert.deepEqual(result, expected)
      assert.deepEqual(told, ['changed /0'])
      assert.equal(watches.countOf(alice), max === count ? count - 1 : 0)
    }
  })

  it('delivers both a missed change and a later change to the same node', () => {
    const { read, reads, told, change } = reader()
    change('/0')
    const both = { ...read, watched: { ...noWatches, data: ['/0'], persistent: paths } }
    for (let turn = 0; turn < 3; turn += 1) assert.equal(reads.read(both, []), undefined)
    change('/0')
    while (reads.read(both, []) === undefined);
    assert.deepEqual(told, ['changed /0', 'changed /0'])
  })

  it('stops buffering new events once the resume call is cancelled', () => {
    const { read, reads, told, change } = reader()
    assert.equal(reads.read(read, []), undefined)
    change('/1')
    reads.endResumption(read)
    change('/2')
    assert.deepEqual(told, ['changed /1', 'changed /2'])
  })
})
