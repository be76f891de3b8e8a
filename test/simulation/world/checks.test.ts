/**
 * Verifies that each check can fail. A small valid history passes all checks, and each injected error is detected by
 * the corresponding check.
 */
import assert from 'node:assert/strict'
import type { StreamedEvent } from '../../../lib/api/watches/watch.ts'
import { checkHistory, checks } from './checks/index.ts'
import { type Call, type Entry, emptyHistory, type Final, type History, type Request, type Watch } from './history.ts'
import { ModelEnsemble } from './model/ensemble.ts'
import { textOf } from './model/text.ts'
import { Replay } from './replay.ts'
import { Violation } from './violation.ts'

type Told = History['persistents'][number]['events'][number]
type Mutable<T> = { -readonly [K in keyof T]: T[K] }

const data = (text: string): Uint8Array => new TextEncoder().encode(text)
const alice = 7n
const bob = 8n

/** Builds a valid history of two sessions on one member. */
class Story {
  readonly history: History = emptyHistory()
  readonly #model = new ModelEnsemble()
  #order = 0
  #zxid = 100n
  readonly #cxids = new Map<bigint, number>()

  constructor() {
    for (const session of [alice, bob]) {
      this.history.streams.push({
        id: this.history.streams.length,
        session,
        life: 'a 1',
        order: this.#next(),
        timeoutMs: 4_000,
        isAttached: false,
      })
      this.#enter({ type: 'createSession', session, passwordHash: data('x'), timeoutMs: 4_000 } as never)
    }
    this.history.openAtEnd.push(alice, bob)
    this.history.demands.push({ what: 'a leader', tookMs: 10, limitMs: 100 })
    this.history.gauges.push({ what: 'bytes', value: 1, limit: 2 })
  }

  write(session: bigint, operation: object): Call {
    const call = this.#call(session, { kind: 'write', operation } as never)
    const cxid = (this.#cxids.get(session) ?? 0) + 1
    this.#cxids.set(session, cxid)
    const request = { type: 'write', session, generation: 1, cxid, answeredThrough: cxid - 1, operation }
    const entry = this.#enter(request as never)
    call.reply = { order: this.#next(), at: 0, zxid: this.#zxid, result: entry.result as never }
    this.#outcome(call)
    return call
  }

  read(session: bigint, request: Request): Call {
    const call = this.#call(session, request)
    const shown = request.kind === 'read' ? this.#model.read(request.read, session) : ({ type: 'done' } as const)
    call.reply = { order: this.#next(), at: 0, zxid: this.#zxid, result: shown as never }
    this.#outcome(call)
    return call
  }

  end(): History {
    for (const life of ['a 1', 'b 1']) this.history.finals.push(this.#final(life))
    return this.history
  }

  #final(life: string): Final {
    const { tree } = this.#model
    const nodes = new Map(tree.paths().map((path) => [path, textOf([tree.data(path), tree.stat(path)])]))
    return { life, zxid: this.#zxid, digest: 'd', exported: 'e', nodes, sessions: this.#model.sessions() }
  }

  #call(session: bigint, request: Request): Call {
    const stream = session === alice ? 0 : 1
    const call = { id: this.history.calls.length, stream, order: this.#next(), at: 0, request, isCancelled: false }
    this.history.calls.push(call)
    return call
  }

  #outcome({ id }: Call): void {
    this.history.outcomes.push({ call: id, order: this.#next(), at: 0 })
  }

  #enter(request: Entry['request']): Entry {
    this.#zxid += 1n
    const stamp = { zxid: this.#zxid, timeMs: Number(this.#zxid), clockMs: Number(this.#zxid) }
    const { result, changes } = this.#model.apply(request, stamp as never)
    const order = this.#next()
    const entry = { order, at: 0, host: 'a', ...stamp, request, result, changes, believers: [], isOrdered: false }
    this.history.entries.push(entry)
    for (const life of ['a 1', 'b 1'])
      this.history.applications.push({
        order: this.#next(),
        life,
        zxid: this.#zxid,
        print: Number(this.#zxid),
        digest: 'd',
      })
    return entry
  }

  #next(): number {
    this.#order += 1
    return this.#order
  }
}

const create = (path: string, mode = 'persistent'): object => ({ type: 'create', path, data: data(path), mode })
const setData = (path: string, text: string): object => ({ type: 'setData', path, data: data(text), version: -1 })
const getData = (path: string, extra: object = {}): Request =>
  ({ kind: 'read', consistency: 'session', read: { type: 'getData', path, watch: false }, ...extra }) as never
const multi = (...operations: object[]): object => ({ type: 'multi', operations })

/** Builds a history with every kind of call. */
function story(): { readonly story: Story; readonly calls: readonly Call[] } {
  const it = new Story()
  const calls = [
    it.write(alice, create('/a')),
    it.read(bob, getData('/a', { read: { type: 'getData', path: '/a', watch: true } })),
    it.write(alice, setData('/a', 'one')),
    it.read(alice, getData('/a')),
    it.read(bob, { kind: 'sync' }),
    it.read(bob, getData('/a', { consistency: 'linearizable' })),
    it.write(bob, create('/q', 'persistent')),
    it.write(bob, create('/q/n-', 'persistent-sequential')),
    it.write(bob, create('/q/n-', 'ephemeral-sequential')),
    it.write(alice, multi(setData('/a', 'two'), create('/m'))),
    it.write(alice, multi(setData('/a', 'three'), create('/m'))),
    it.read(alice, getData('/a')),
    it.write(bob, { ...create('/g'), acl: [{ scheme: 'world', id: 'anyone', permissions: 'cd' }] }),
    it.write(alice, setData('/g', 'four')),
    it.read(alice, getData('/g')),
  ]
  return { story: it, calls }
}

/** Builds a history in which Bob's watch reports Alice's first setData before Bob's sync reveals it. */
function watched(): { readonly history: History; readonly calls: readonly Call[] } {
  const { story: it, calls } = story()
  const [, read, changed, , synced] = calls
  const event = { type: 'changed', path: '/a', zxid: (changed as Call).reply?.zxid } as never
  const order = (synced as Call).order - 0.5
  it.history.watches.push({ id: 0, call: (read as Call).id, events: [{ order, event }] })
  follow(it.history, calls)
  return { history: it.end(), calls }
}

/** Adds a recursive stream from the creation of `/a` on, and bob's persistent watch on `/a`. */
function follow(history: History, calls: readonly Call[]): void {
  const [made, read, first] = calls as [Call, Call, Call]
  const { zxid } = reply(made)
  const changes = new Replay(history).changes.filter((change) => change.zxid > zxid && change.isReadable)
  const events: StreamedEvent[] = [
    { type: 'created', path: '/', zxid: 0n, data: new Uint8Array(0) },
    { type: 'created', path: '/a', zxid, data: data('/a') },
    { type: 'synced', zxid },
    ...changes.map(({ type, path, zxid, data }) => ({ type, path, zxid, data })),
  ]
  const told = events.map((event) => ({ order: reply(made).order, event }))
  const how = { path: '/', recursive: true, includeData: true, from: undefined }
  history.stretches.push({ life: 'a 1', ...how, events: told, isOpen: true })
  const heard = changes.filter(({ path }) => path === '/a').map(({ type, path, zxid }) => ({ type, path, zxid }))
  const order = reply(first).order - 0.5
  const persistent = { ...read, id: history.calls.length, order: read.order + 0.1 }
  history.calls.splice(2, 0, { ...persistent, reply: { ...reply(read), order: reply(read).order + 0.1 } })
  const heardEvents = heard.map((event, index) => ({ order: order + index / 100, event: event as never }))
  history.persistents.push({ call: persistent.id, path: '/a', recursive: false, events: heardEvents, gaps: [] })
}

const wrongs: Readonly<Record<string, readonly (readonly [string, (h: History, calls: readonly Call[]) => void])[]>> = {
  G1: [
    ['a reply that differs from the model', (_h, [made]) => Object.assign(reply(made), { result: { type: 'delete' } })],
    [
      'an entry whose result differs from the model',
      ({ entries }) => Object.assign(entries.at(-1) as Entry, { result: { type: 'delete' } }),
    ],
    [
      'a log order that contradicts real time',
      (_h, calls) => {
        // In real time, Alice's setData now follows the acknowledgement of Bob's first node, but it precedes it in the
        // log.
        const [, , changed] = calls
        Object.assign(reply(changed), { order: (calls[9] as Call).order + 1e6 })
        Object.assign(calls[2] as Call, { order: (calls[9] as Call).order + 1e5 })
      },
    ],
    [
      'an entry that no client wrote',
      ({ calls, outcomes }) => {
        calls.pop()
        outcomes.pop()
        Object.assign(calls[10] as Call, { stream: 99 })
      },
    ],
  ],
  G2: [
    [
      'a gap in the cxids',
      ({ entries }) => {
        const entry = entries.at(-1) as Mutable<Entry>
        entry.request = { ...entry.request, cxid: 9 } as never
      },
    ],
    [
      'replies out of order',
      (_h, calls) => {
        Object.assign(reply(calls[11]), { order: reply(calls[10]).order - 0.5 })
      },
    ],
    ['promises that settle out of order', ({ outcomes }) => outcomes.reverse()],
  ],
  G3: [
    [
      'a read that sees the next write of its session',
      (_h, calls) => {
        const { result } = reply(calls[11])
        Object.assign(reply(calls[3]), { zxid: reply(calls[9]).zxid, result })
      },
    ],
    [
      'a read that is wrongly marked as overtaken',
      (_h, calls) => Object.assign(reply(calls[3]), { isOvertaken: true }),
    ],
    [
      'a read that returns wrong data',
      (_h, calls) => {
        Object.assign(reply(calls[3]), { result: { ...reply(calls[3]).result, data: data('other') } })
      },
    ],
    [
      'a non-monotonic read',
      (_h, calls) => {
        const first = reply(calls[1])
        Object.assign(reply(calls[11]), { zxid: first.zxid, result: first.result })
      },
    ],
  ],
  G4: [['a sync that misses an acknowledged write', (_h, calls) => Object.assign(reply(calls[4]), { zxid: 103n })]],
  G5: [
    ['a watch that never fires', ({ watches }) => watches.splice(0, 1, { ...(watches[0] as Watch), events: [] })],
    [
      'a watch that misses a change in a snapshot',
      ({ watches, installations }) => {
        watches.splice(0, 1, { ...(watches[0] as Watch), events: [] })
        installations.push({ order: 1, life: 'a 1', before: 0n, after: 1n << 40n })
      },
    ],
    [
      'a watch that fires twice',
      ({ watches }) => watches[0]?.events.push({ ...(watches[0].events[0] as Watch['events'][number]) }),
    ],
    [
      'a watch that reports the wrong change',
      ({ watches }) => {
        const [first] = watches[0]?.events ?? []
        Object.assign(first as object, { event: { ...first?.event, type: 'deleted' } })
      },
    ],
    [
      'a stream that omits a change',
      ({ stretches }) => {
        stretches[0]?.events.splice(2, 1)
      },
    ],
    ['a stream that omits the last change', ({ stretches }) => stretches[0]?.events.pop()],
    [
      'a stream whose initial state has a nonexistent node',
      ({ stretches }) => {
        const [first] = stretches[0]?.events ?? []
        Object.assign(first as object, { event: { ...first?.event, path: '/other' } })
      },
    ],
    [
      'a stream that reports wrong data',
      ({ stretches }) => {
        const changed = stretches[0]?.events.find(({ event }) => event.type === 'changed')
        Object.assign(changed as object, { event: { ...changed?.event, data: data('other') } })
      },
    ],
    ['a persistent watch that omits a change', ({ persistents }) => persistents[0]?.events.shift()],
    ['a persistent watch that reports a gap without a cause', ({ persistents }) => persistents[0]?.gaps.push(1000)],
    [
      'a persistent watch that reports no gap for a snapshot',
      ({ installations }, calls) =>
        installations.push({ order: reply(calls[3]).order, life: 'a 1', before: 1n, after: 2n }),
    ],
    [
      'a persistent watch that repeats a change',
      ({ persistents }) => persistents[0]?.events.unshift({ ...(persistents[0].events[0] as Told) }),
    ],
    [
      'a persistent watch that fires after the session has read the change',
      ({ persistents }, calls) => {
        Object.assign(persistents[0]?.events[0] as object, { order: (calls[6] as Call).order })
      },
    ],
    [
      'a watch that fires after the session has read the change',
      ({ watches }, calls) => {
        Object.assign(watches[0]?.events[0] as object, { order: (calls[6] as Call).order })
      },
    ],
  ],
  G6: [
    [
      'the expiry of a session that its client considers alive',
      ({ entries, openAtEnd, applications }) => {
        const request = { type: 'expireSession', session: alice, generation: 1 } as never
        const last = entries.at(-1) as Entry
        const stamp = { zxid: last.zxid + 1n, timeMs: 0, clockMs: 0, order: last.order + 1 }
        entries.push({ ...last, ...stamp, request, result: { type: 'closeSession' }, changes: [], believers: ['a 1'] })
        applications.push({ order: 1e9, life: 'a 1', zxid: stamp.zxid, print: 0 })
        openAtEnd.shift()
      },
    ],
    ['an orphaned session', ({ openAtEnd }) => openAtEnd.pop()],
  ],
  G7: [
    [
      'a reused sequence number',
      ({ entries, calls }) => {
        const entry = entries.find(({ result }) => result.type === 'create' && result.path === '/q/n-0000000001')
        const result = { ...entry?.result, path: '/q/n-0000000000' } as never
        Object.assign(entry as Entry, { result })
        Object.assign(reply(calls[8]), { result })
      },
    ],
  ],
  G8: [
    [
      'a non-atomic multi',
      ({ entries }) => {
        const result = entries.find((entry) => entry.result.type === 'multi')?.result as unknown as {
          results: { stat: object }[]
        }
        Object.assign(result.results[0]?.stat as object, { mzxid: 1n })
      },
    ],
    [
      'a side effect of a failed multi',
      ({ entries }, calls) => {
        const { zxid } = entries.findLast(({ result }) => result.type === 'error') as Entry
        const { result } = reply(calls[11])
        Object.assign(reply(calls[11]), {
          result: { ...result, stat: { ...(result as { stat: object }).stat, pzxid: zxid } },
        })
      },
    ],
  ],
  G9: [
    [
      'a write that succeeds without permission',
      ({ entries }) => Object.assign(refusedWrite(entries), { result: { type: 'setData', stat: {} } }),
    ],
    [
      'a denied read of a world-readable node',
      (_h, calls) => Object.assign(reply(calls[3]), { result: { type: 'error', code: 'COORD_NO_AUTH', path: '/a' } }),
    ],
    [
      'a read that succeeds without permission',
      (_h, calls) => Object.assign(reply(calls[14]), { result: { ...reply(calls[3]).result } }),
    ],
  ],
  G10: [
    [
      'an entry with different results on two members',
      ({ applications }) => Object.assign(applications[1] ?? {}, { print: 0 }),
    ],
    [
      'different states after the same entry',
      ({ applications }) => Object.assign(applications[1] ?? {}, { digest: 'other' }),
    ],
    ['different final states', ({ finals }) => Object.assign(finals[1] as Final, { exported: 'other' })],
    [
      'a final state that differs from the model',
      ({ finals }) => {
        for (const { nodes } of finals) (nodes as Map<string, string>).delete('/m')
      },
    ],
  ],
  G11: [
    [
      'an acknowledged write that is not in the log',
      ({ entries, applications }) => {
        const { zxid } = entries.pop() as Entry
        for (let at = applications.length - 1; applications[at]?.zxid === zxid; at -= 1) applications.pop()
      },
    ],
    [
      'a leader that lacks a committed entry',
      ({ terms }) => terms.push({ ...term(2, true), logged: 103n, known: 104n }),
    ],
    [
      'a member that lost durable entries in a restart',
      ({ returns }) => returns.push({ order: 0, life: 'a 2', before: 104n, now: 103n }),
    ],
    ['a disk that lacks applied entries', ({ finals }) => Object.assign(finals[1] as Final, { stored: '104' })],
    [
      'a final state that lacks the last entry',
      ({ finals }) => {
        for (const final of finals) Object.assign(final, { zxid: 104n })
      },
    ],
  ],
  G12: [
    ['two leaders of one epoch', ({ terms }) => terms.push(term(2, true), { ...term(2, true), leader: 'other' })],
    ['a process that returns to an earlier epoch', ({ terms }) => terms.push(term(3, true), term(2, true))],
    ['entries that are committed out of order', ({ entries }) => entries.reverse()],
    ['entries that are applied out of order', ({ applications }) => applications.reverse()],
    ['an unexpected member failure', ({ breakdowns }) => breakdowns.push('a: an invariant is broken')],
  ],
  G13: [
    ['two configurations of one zxid', ({ configurations }) => configurations.push(seen('a', ['1']), seen('b', ['2']))],
    [
      'voters that are all replaced at once',
      ({ successions }) => successions.push({ order: 1, life: 'a 1', zxid: 5n, before: ['1', '2'], after: ['3', '4'] }),
    ],
    ['a voter that counts twice', ({ configurations }) => configurations.push(seen('a', ['1', '1']))],
  ],
  G14: [
    [
      'a required event that never occurs',
      ({ demands }) => Object.assign(demands[0] ?? {}, { tookMs: Number.POSITIVE_INFINITY }),
    ],
  ],
  G15: [['a quantity above its bound', ({ gauges }) => Object.assign(gauges[0] ?? {}, { value: 3 })]],
  G16: [
    ['a holder with a stale fencing token', ({ fencedWrites }) => fencedWrites.push(fenced(2n), fenced(1n))],
    [
      'a waiter woken by a node other than its predecessor',
      ({ wakenings }, calls) => {
        const { path, zxid } = { path: '/locks/r/other', zxid: reply(calls[0]).zxid }
        wakenings.push({ order: 1, stream: 99, event: { type: 'deleted', path, zxid } as never })
      },
    ],
    [
      'a waiter that watches the whole wait queue',
      ({ wakenings }) =>
        wakenings.push({ order: 1, stream: 99, event: { type: 'children', path: '/locks/r', zxid: 1n } as never }),
    ],
    ['two holders', ({ fencedWrites }) => fencedWrites.push({ ...fenced(2n), rivals: ['b'] })],
  ],
}

const refusedWrite = (entries: History['entries']): Entry =>
  entries.find(({ result }) => result.type === 'error' && result.code === 'COORD_NO_AUTH') as Entry

function reply(call: Call | undefined): NonNullable<Call['reply']> {
  return call?.reply as NonNullable<Call['reply']>
}

function term(epoch: number, isLeader: boolean): History['terms'][number] {
  const [life, leader] = ['a 1', 'a']
  return { order: epoch, at: 0, life, member: 'a', leader, epoch, isLeader, logged: 200n, known: 100n }
}

function seen(life: string, voters: readonly string[]): History['configurations'][number] {
  return { order: 1, cluster: 'c', life, zxid: 5n, voters, text: voters.join() }
}

function fenced(token: bigint): History['fencedWrites'][number] {
  return { order: 1, resource: 'r', holder: 'a', token, rivals: [] }
}

describe('the history checker', () => {
  it('accepts a valid history', () => checkHistory(watched().history))

  it('accepts a history in which a member learns that it won an election after its successor was already elected', () => {
    const { history } = watched()
    const later = { ...term(3, true), life: 'b 1', member: 'b', leader: 'b' }
    history.terms.push(later, { ...term(2, true), logged: 1n << 32n, known: 3n << 32n })
    checkHistory(history)
  })

  for (const [check, cases] of Object.entries(wrongs)) {
    for (const [what, spoil] of cases) {
      it(`detects ${what} (check ${check})`, () => {
        const { history, calls } = watched()
        spoil(history, calls)
        assert.throws(
          () => checks[check]?.(new Replay(history)),
          (error) => {
            assert.ok(error instanceof Violation, `${(error as Error).stack}`)
            assert.equal(error.check, check, error.message)
            return true
          },
        )
      })
    }
  }
})
