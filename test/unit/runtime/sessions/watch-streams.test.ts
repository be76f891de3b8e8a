/** Tests watch streams and the change window without an ensemble, using random histories and consumer speeds. */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import { markAsReceived } from '../../../../lib/base/received-bytes.ts'
import type { Zxid } from '../../../../lib/base/zxid.ts'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import { readAcl } from '../../../../lib/core/tree/acl.ts'
import type { Operation, TreeChange } from '../../../../lib/core/tree/operation.ts'
import { parentOf } from '../../../../lib/core/tree/path.ts'
import type { StreamEvent } from '../../../../lib/ports/session-link.ts'
import { ChangeWindow, type WindowLimits } from '../../../../lib/runtime/sessions/change-window.ts'
import { readsPerTurn } from '../../../../lib/runtime/sessions/read-scheduler.ts'
import { StreamProgress } from '../../../../lib/runtime/sessions/stream-progress.ts'
import { WatchStreams } from '../../../../lib/runtime/sessions/watch-streams.ts'
import { bytes, create, Fixture, remove, setData } from '../../core/tree/fixture.ts'
import { walk } from '../../core/tree/state.ts'

const change = (path: string, data?: Uint8Array) =>
  ({ type: 'changed', path, acl: undefined, parentAcl: undefined, data }) as const

describe('ChangeWindow (recent change history)', () => {
  const at = (counter: number): Zxid => zxidOf(0, counter)

  it('finds the first entry after a zxid', () => {
    const window = new ChangeWindow({ changes: 100, bytes: 100_000 }, at(3))
    for (const counter of [5, 6, 9]) window.push(at(counter), [change('/a')])
    const next = (after: number) => window.next(at(after))?.zxid
    assert.deepEqual([3, 4, 5, 6, 8, 9, 10].map(next), [at(5), at(5), at(6), at(9), at(9), undefined, undefined])
    assert.equal(window.start, at(3))
  })

  it('finds the same changes of a scope through its index as by reading every entry', () => {
    const paths = fc.constantFrom(
      '/',
      '/a',
      '/ab',
      '/a/b',
      '/ü/🐟',
      ...[15, 16, 17, 18].map((depth) => '/a'.repeat(depth)),
    )
    const types = fc.constantFrom('created' as const, 'changed' as const, 'deleted' as const)
    const step = fc.record({
      changes: fc.array(fc.tuple(types, paths), { maxLength: 3 }),
      path: paths,
      recursive: fc.boolean(),
      back: fc.nat(12),
    })
    fc.assert(
      fc.property(fc.array(step, { minLength: 40 }), (steps) => {
        const window = new ChangeWindow({ changes: 16, bytes: 100_000 }, at(0))
        for (const [index, { changes, back, ...scope }] of steps.entries()) {
          window.push(
            at(index + 1),
            changes.map(([type, path]) => ({ ...change(path), type })),
          )
          const isInScope = (path: string): boolean =>
            path === scope.path ||
            (path !== '/' && (scope.recursive ? isInScope(parentOf(path)) : parentOf(path) === scope.path))
          const replay = (next: ChangeWindow['next'], after: Zxid): string[] => {
            const entry = next(after)
            if (entry === undefined) return []
            // Only a recursive stream reports a change to a child's data.
            const found = entry.changes.filter(({ type, path }) =>
              type === 'changed' && !scope.recursive ? path === scope.path : isInScope(path),
            )
            return [...found.map(({ type, path }) => `${entry.zxid} ${type} ${path}`), ...replay(next, entry.zxid)]
          }
          const from = at(Math.max(Number(window.start), index + 1 - back))
          assert.deepEqual(
            replay((after) => window.nextIn(scope, after), from),
            replay((after) => window.next(after), from),
          )
        }
      }),
    )
  })

  it('evicts the oldest entries when the count limit or the byte limit is exceeded', () => {
    const window = new ChangeWindow({ changes: 3, bytes: 1_000 }, at(1))
    window.push(at(2), [change('/a'), change('/b')])
    window.push(at(3), [change('/c')])
    assert.equal(window.start, at(1))
    window.push(at(4), [change('/d')])
    assert.deepEqual([window.start, window.next(at(2))?.zxid], [at(2), at(3)])
    window.push(at(5), [change('/e', bytes('x'.repeat(900)))])
    assert.deepEqual([window.start, window.next(at(4))?.zxid], [at(4), at(5)])
    // A change that is larger than the whole window is not retained.
    window.push(at(6), [change('/f', bytes('x'.repeat(2_000)))])
    assert.deepEqual([window.start, window.next(at(6))], [at(6), undefined])
  })

  it('keeps only the latest entries over many wraparounds', () => {
    const window = new ChangeWindow({ changes: 10, bytes: 100_000 }, at(0))
    for (let counter = 1; counter <= 10_000; counter += 1) {
      window.push(at(counter), [change('/a')])
      assert.equal(window.next(window.start)?.zxid, at(Math.max(1, counter - 9)))
    }
  })

  it('does not corrupt stored changes when it reuses its buffers @slow', () => {
    const limits = { changes: 40, bytes: 60_000 }
    const size = fc.oneof(fc.nat(200), fc.constantFrom(0, 5_000, 16_384, 40_000))
    const some: fc.Arbitrary<TreeChange> = fc.record(
      {
        type: fc.constantFrom('created' as const, 'changed' as const, 'deleted' as const),
        path: fc.constantFrom('/', '/a', `/${'ü🐟'.repeat(40)}`, `/${'x'.repeat(9_000)}`),
        acl: fc.constantFrom(undefined, readAcl),
        parentAcl: fc.constantFrom(undefined, readAcl),
        data: fc.option(
          fc.tuple(size, fc.nat(255)).map(([length, byte]) => new Uint8Array(length).fill(byte)),
          { nil: undefined },
        ),
      },
      { noNullPrototype: true },
    )
    fc.assert(
      fc.property(fc.array(fc.array(some, { maxLength: 4 }), { minLength: 60, maxLength: 120 }), (entries) => {
        const window = new ChangeWindow(limits, at(0))
        for (const [index, changes] of entries.entries()) window.push(at(index + 1), changes)
        const kept = entries
          .map((changes, index) => ({ zxid: at(index + 1), changes }))
          .filter(({ zxid, changes }) => zxid > window.start && changes.length > 0)
        let after = window.start
        for (const entry of kept) {
          const found = window.next(after)
          const changes = found?.changes.map((one) => ({ ...one, data: one.data && new Uint8Array(one.data) }))
          assert.deepEqual({ ...found, changes }, entry)
          after = entry.zxid
        }
        assert.equal(window.next(after), undefined)
        const bytesKept = kept.flatMap(({ changes }) => changes).reduce((sum, { data }) => sum + (data?.length ?? 0), 0)
        assert.ok(bytesKept <= limits.bytes)
      }),
      { numRuns: 60 },
    )
  })

  it('discards all entries on reset', () => {
    const window = new ChangeWindow({ changes: 10, bytes: 100_000 }, at(0))
    window.push(at(1), [change('/a')])
    window.reset(at(7))
    assert.deepEqual([window.start, window.next(at(7))], [at(7), undefined])
  })
})

/** Streams whose buffers have the same limits as their window. No session receives progress notifications. */
function streamsOf(replica: Pick<Fixture, 'state'>, limits: WindowLimits): WatchStreams {
  return new WatchStreams(
    replica,
    () => true,
    { window: limits, streamBuffer: limits },
    new StreamProgress({} as never),
  )
}

/** Models a consumer that tracks the tree by following the documented event semantics. */
class Consumer {
  readonly known = new Map<string, string | undefined>()
  readonly stream
  #stated: Set<string> | undefined = new Set()
  #pulled = false
  #last = 0n

  constructor(streams: WatchStreams, path: string) {
    const deliver = (events: readonly StreamEvent[]): void => {
      this.#pulled = false
      for (const event of events) this.#take(event)
    }
    const request = { path, recursive: true, includeData: true, from: undefined }
    this.stream = streams.open(request, { identities: [], deliver, onCaughtUp: () => {} })
  }

  pull(): void {
    if (this.#pulled) return
    this.#pulled = true
    this.stream.pump()
  }

  /** Pulls until the stream has no more events. */
  drain(): void {
    while (!this.#pulled) this.pull()
  }

  #take(event: StreamEvent): void {
    if (event.type === 'gap') {
      this.#stated = new Set()
      return
    }
    if (this.#stated === undefined || event.type === 'synced') {
      assert.ok(event.zxid >= this.#last, 'events go back')
      this.#last = event.zxid
    }
    if (event.type === 'synced') {
      for (const path of this.known.keys()) if (this.#stated?.has(path) === false) this.known.delete(path)
      this.#stated = undefined
    } else if (event.type === 'deleted') {
      this.known.delete(event.path)
    } else if (event.type === 'created' || event.type === 'changed') {
      this.known.set(event.path, event.data === undefined ? undefined : new TextDecoder().decode(event.data))
      this.#stated?.add(event.path)
    }
  }
}

const names = fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength: 3 })
const path = names.map((list) => `/${list.join('/')}`)
const text = fc.constantFrom('', 'x', 'yy')
const operation: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 5, arbitrary: path.map((at) => create(at, { parents: true, data: bytes('new') })) },
  { weight: 3, arbitrary: fc.tuple(path, text).map(([at, data]) => setData(at, data)) },
  { weight: 2, arbitrary: path.map((at) => ({ type: 'delete', path: at, version: -1, recursive: true }) as const) },
  {
    weight: 1,
    arbitrary: path.map((at) => ({ type: 'multi', operations: [create(at), setData(at, 'm'), remove(at)] }) as const),
  },
)
const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('apply' as const), operation }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('pull' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('install' as const) }) },
)

type Step = typeof step extends fc.Arbitrary<infer S> ? S : never

describe('watch streams', () => {
  it('bring every consumer up to date, for any consumer speed, watched path and history size @slow', () => {
    const check = (window: number, watched: string, steps: readonly Step[]): void => {
      const fixture = new Fixture()
      const streams = streamsOf(fixture, { changes: window, bytes: 100_000 })
      const consumer = new Consumer(streams, watched)
      const eager = new Consumer(streams, watched)
      for (const next of steps) {
        if (next.kind === 'pull') consumer.pull()
        else if (next.kind === 'install') streams.onInstalled(new Fixture().state)
        else {
          const { stamp, changes } = fixture.write(next.operation)
          if (changes.length > 0) streams.onChanged(stamp.zxid, changes)
        }
        eager.drain()
      }
      for (const each of [consumer, eager]) each.drain()
      const expected = new Map(
        [...walk(fixture.state.tree, watched)].map(({ path: at, node }) => [
          at,
          node.data === undefined ? undefined : new TextDecoder().decode(node.data),
        ]),
      )
      for (const { known } of [consumer, eager]) assert.deepEqual([...known].sort(byPath), [...expected].sort(byPath))
    }
    const watched = fc.constantFrom('/', '/a', '/a/b')
    fc.assert(fc.property(fc.integer({ min: 0, max: 8 }), watched, fc.array(step, { maxLength: 40 }), check), {
      numRuns: 300,
    })
  })

  it("resynchronize their consumers when a snapshot with the same zxid replaces a diverged replica's state", () => {
    const [wrong, right] = [new Fixture(), new Fixture()]
    const replica = { state: wrong.state }
    const streams = streamsOf(replica, { changes: 10, bytes: 100_000 })
    const [slow, eager] = [new Consumer(streams, '/'), new Consumer(streams, '/')]
    for (const each of [slow, eager]) each.pull()
    eager.drain()
    const { stamp, changes } = wrong.write(create('/wrong'))
    right.write(create('/right'))
    streams.onChanged(stamp.zxid, changes)
    eager.drain()
    assert.ok(eager.known.has('/wrong'))
    replica.state = right.state
    streams.onInstalled(wrong.state)
    for (const each of [slow, eager]) {
      each.drain()
      assert.deepEqual([each.known.has('/wrong'), each.known.has('/right')], [false, true])
    }
  })

  it("deliver a slow consumer's events despite large writes to other paths", () => {
    const fixture = new Fixture()
    const streams = streamsOf(fixture, { changes: 100, bytes: 10_000_000 })
    for (const path of ['/own', '/other']) fixture.create(path)
    const consumer = new Consumer(streams, '/own')
    consumer.pull()
    for (const [path, data] of [
      ...Array<[string, string]>(4).fill(['/other', 'x'.repeat(500_000)]),
      ['/own', 'new'],
    ] as const) {
      const { stamp, changes } = fixture.write(setData(path, data))
      streams.onChanged(stamp.zxid, changes)
    }
    consumer.drain()
    assert.equal(consumer.known.get('/own'), 'new')
  })

  it('send a large initial tree in batches without missing concurrent changes @slow', () => {
    const nodes = 700
    const name = (index: number): string => `/a/n${`${index}`.padStart(3, '0')}`
    const touch = fc.tuple(fc.nat(nodes + 20), fc.constantFrom('set' as const, 'delete' as const, 'create' as const))
    const rounds = fc.array(fc.array(touch, { maxLength: 20 }), { minLength: 3, maxLength: 6 })
    const check = (
      between: readonly (readonly (readonly [number, 'set' | 'delete' | 'create'])[])[],
      window: number,
    ) => {
      const fixture = new Fixture()
      const streams = streamsOf(fixture, { changes: window, bytes: 1_000_000 })
      fixture.create('/a')
      fixture.multi(...Array.from({ length: nodes }, (_, index) => create(name(index), { data: bytes('old') })))
      const consumer = new Consumer(streams, '/a')
      for (const round of between) {
        consumer.pull()
        for (const [index, what] of round) {
          const at = name(index)
          const write = what === 'set' ? setData(at, 'new') : what === 'delete' ? remove(at) : create(at)
          const { stamp, changes } = fixture.write(write)
          if (changes.length > 0) streams.onChanged(stamp.zxid, changes)
        }
      }
      consumer.drain()
      const expected = [...walk(fixture.state.tree, '/a')].map(({ path: at }) => at)
      assert.deepEqual([...consumer.known.keys()].sort(), expected.sort())
    }
    fc.assert(fc.property(rounds, fc.constantFrom(5, 1_000), check), { numRuns: 20 })
  })
})

describe('watch stream buffering', () => {
  const window = { changes: 4, bytes: 100_000 }

  function setUp(streamBuffer: WindowLimits) {
    const fixture = new Fixture()
    const streams = new WatchStreams(fixture, () => true, { window, streamBuffer }, new StreamProgress({} as never))
    const write = (path: string, count: number, length = 1): void => {
      for (let index = 0; index < count; index += 1) {
        const { stamp, changes } = fixture.write(setData(path, 'x'.repeat(length)))
        streams.onChanged(stamp.zxid, changes)
      }
    }
    /** Opens a stream at the current zxid. `pull` returns the types of the next events. */
    const open = (path: string, from = fixture.state.lastZxid) => {
      const types: string[] = []
      const deliver = (events: readonly StreamEvent[]): void => void types.push(...events.map(({ type }) => type))
      const request = { path, recursive: false, includeData: true, from }
      const stream = streams.open(request, { identities: [], deliver, onCaughtUp: () => {} })
      const pull = (): string[] => {
        stream.pump()
        return types.splice(0)
      }
      return { stream, pull }
    }
    for (const path of ['/a', '/b']) fixture.create(path)
    return { fixture, streams, write, open }
  }

  it('copies buffered data for each local consumer, and shares it among remote consumers', () => {
    const { fixture, streams, write } = setUp(window)
    const request = { path: '/a', recursive: false, includeData: true, from: fixture.state.lastZxid }
    const received: (Uint8Array | undefined)[] = []
    const deliver = (events: readonly StreamEvent[]): void => {
      for (const event of events) if ('data' in event) received.push(event.data)
    }
    for (const isRemote of [true, true, false, false])
      streams.open(request, { identities: [], isRemote, deliver, onCaughtUp: () => {} }).pump()
    write('/a', 1, 5000)
    fixture.write(setData('/a', 'y'.repeat(5000)))
    assert.deepEqual(received, Array(4).fill(bytes('x'.repeat(5000))))
    assert.equal(new Set(received).size, 3)
  })

  it('copies a large value, unless it fills a frame that a client has sent', () => {
    const { fixture, streams } = setUp({ changes: 10, bytes: 1_000_000 })
    const [frame, reused] = [new Uint8Array(50_000), new Uint8Array(50_000)]
    markAsReceived(frame)
    const values = [frame.subarray(100), frame.subarray(30_000), reused]
    const request = { path: '/a', recursive: false, includeData: true, from: fixture.state.lastZxid }
    const areShared: boolean[] = []
    const deliver = (events: readonly StreamEvent[]): void => {
      for (const event of events) if ('data' in event) areShared.push(event.data === values[areShared.length])
    }
    const stream = streams.open(request, { identities: [], isRemote: true, deliver, onCaughtUp: () => {} })
    for (const data of values) {
      const { stamp, changes } = fixture.write({ type: 'setData', path: '/a', data, version: -1 })
      streams.onChanged(stamp.zxid, changes)
    }
    stream.pump()
    assert.deepEqual(areShared, [true, false, false])
  })

  it('charges a short batch so few reads that one turn serves dozens of streams', () => {
    const fixture = new Fixture()
    let reads = 0
    const charge = (_: unknown, count: number): boolean => {
      reads += count
      return true
    }
    const streams = new WatchStreams(fixture, charge, { window, streamBuffer: window }, new StreamProgress({} as never))
    fixture.create('/a')
    const request = { path: '/a', recursive: false, includeData: true, from: fixture.state.lastZxid }
    streams.open(request, { identities: [], deliver: () => {}, onCaughtUp: () => {} }).pump()
    const { stamp, changes } = fixture.write(setData('/a', 'x'))
    streams.onChanged(stamp.zxid, changes)
    assert.ok(reads > 0 && reads < readsPerTurn / 50, `${reads} reads`)
  })

  const changed = (count: number): string[] => Array<string>(count).fill('changed')

  it("does not count writes to unwatched paths towards a stream's buffer limit", () => {
    const { write, open } = setUp({ changes: 10, bytes: 100_000 })
    const [fast, slow] = [open('/a'), open('/a')]
    write('/a', 10)
    write('/b', 50)
    assert.deepEqual(fast.pull(), changed(10))
    write('/a', 1)
    assert.deepEqual([fast.pull(), slow.pull()], [changed(1), ['gap', 'created', 'synced']])
  })

  it("frees the largest buffer when the byte limit is reached, and frees a stream's buffer on close", () => {
    const { streams, write, open } = setUp({ changes: 1_000, bytes: 100_000 })
    const [small, stalled] = [open('/a'), open('/b')]
    write('/a', 3)
    const smallBytes = streams.buffers.bytes
    write('/b', 30, 10_000)
    assert.equal(streams.buffers.bytes, smallBytes)
    assert.deepEqual([small.pull(), stalled.pull()], [changed(3), ['gap', 'created', 'synced']])
    write('/a', 3)
    small.stream.close()
    assert.equal(streams.buffers.bytes, 0)
  })

  it('buffers changes that arrive after a stream is resumed but before its consumer starts reading', () => {
    const { fixture, write, open } = setUp({ changes: 10, bytes: 100_000 })
    write('/a', 1)
    const from = fixture.state.lastZxid
    write('/b', 2)
    const [quiet, behind] = [open('/a', from), open('/b', from)]
    write('/b', 5)
    write('/a', 1)
    assert.deepEqual([quiet.pull(), behind.pull()], [changed(1), ['gap', 'created', 'synced']])
  })
})

const byPath = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1)

describe('a resumed watch stream', () => {
  const operations = [
    ...['/a', '/a/b', '/a/b/c'].flatMap((path) => [create(path), setData(path, 'x')]),
    ...['/a/b/c', '/a/b', '/a'].map((path) => remove(path)),
  ]
  for (const path of ['/', '/a', '/a/b', '/a/b/c'])
    for (const recursive of [false, true])
      it(`of ${path}${recursive ? ' and its descendants' : ''} receives the events of an uninterrupted stream`, () => {
        const fixture = new Fixture()
        const streams = streamsOf(fixture, { changes: 100, bytes: 100_000 })
        const request = { path, recursive, includeData: false, from: fixture.state.lastZxid }
        const open = () => {
          const events: StreamEvent[] = []
          const deliver = (batch: readonly StreamEvent[]): void => void events.push(...batch)
          return { events, stream: streams.open(request, { identities: [], deliver, onCaughtUp: () => {} }) }
        }
        const live = open()
        for (const operation of operations) {
          const { stamp, changes } = fixture.write(operation)
          streams.onChanged(stamp.zxid, changes)
        }
        const resumed = open()
        for (const { stream } of [live, resumed]) stream.pump()
        assert.ok(live.events.length >= 2)
        assert.deepEqual(resumed.events, live.events)
      })
})
