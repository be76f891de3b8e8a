/** Shows that each rule can fail: a correct run is corrupted in one place, and the checker must name the rule. */
import assert from 'node:assert/strict'
import { violationsOf } from './check.ts'
import type { CallRecord, ClientRecord, RecordOf, ResultRecord, Run } from './records.ts'
import { laterWriteRule } from './rules/calls.ts'
import { lateReadOrWatchRule } from './rules/watches.ts'
import { runVirtual } from './virtual-run.ts'

/** A copy of a run, with means to corrupt the log of one client that ran to the end. */
class Copy {
  readonly run: Run
  readonly name: string
  readonly records: ClientRecord[]

  constructor(run: Run) {
    this.run = structuredClone(run)
    this.name = Object.keys(run.logs).find((name) => name.endsWith('.0') && this.#hasEnded(name)) as string
    this.records = this.run.logs[this.name] as ClientRecord[]
  }

  #hasEnded(name: string): boolean {
    return this.run.logs[name]?.some(({ type }) => type === 'end') === true
  }

  all<T extends ClientRecord['type']>(type: T, isWanted: (record: RecordOf<T>) => unknown = () => true): RecordOf<T>[] {
    return this.records.filter((record): record is RecordOf<T> => record.type === type).filter(isWanted)
  }

  /** The matching record in the middle of the run. */
  one<T extends ClientRecord['type']>(type: T, isWanted?: (record: RecordOf<T>) => unknown): RecordOf<T> {
    return middleOf(this.all(type, isWanted))
  }

  callOf({ call }: ResultRecord): CallRecord {
    return this.all('call')[call - 1] as CallRecord
  }

  /** The successful results of a method on one register. */
  resultsOf(method: CallRecord['method']): ResultRecord[] {
    const calls = this.all('call')
    return this.all(
      'result',
      ({ call, code }) => !code && calls[call - 1]?.method === method && calls[call - 1]?.paths[0] === '/t/r/k0',
    )
  }

  get read(): ResultRecord {
    return middleOf(this.resultsOf('getData'))
  }

  get write(): ResultRecord {
    return middleOf(this.resultsOf('setData'))
  }

  /** Gives the read the result of the first or the last read. */
  readAs(index: 0 | -1): void {
    const { data, mzxid, version } = this.resultsOf('getData').at(index) as ResultRecord
    Object.assign(this.read, { data, mzxid, version })
  }

  /** The changes in the streams of all clients, from which the history is assembled. */
  get streamed(): RecordOf<'stream'>[] {
    return Object.values(this.run.logs)
      .flat()
      .filter((record) => record.type === 'stream')
  }

  tokenOf({ call }: ResultRecord): string {
    return `${this.name}:${call}`
  }

  /** The path of the ephemeral node of this client, or of a client that has stopped. */
  ephemeralOf(who: 'this' | 'stopped'): string {
    const name = who === 'this' ? this.name : Object.keys(this.run.logs).find((other) => !this.#hasEnded(other))
    const call = this.run.logs[name as string]?.find((record) => record.type === 'call' && record.isEphemeral)
    return (call as CallRecord).paths[0] as string
  }

  drop(record: ClientRecord): void {
    this.records.splice(this.records.indexOf(record), 1)
  }

  insertAfter(record: ClientRecord, added: ClientRecord = record, distance = 0): void {
    this.records.splice(this.records.indexOf(record) + 1 + distance, 0, added)
  }

  delay(record: ClientRecord): void {
    this.insertAfter(record, { ...record }, 300)
    this.drop(record)
  }
}

const middleOf = <T>(items: readonly T[]): T => items[items.length >> 1] ?? assert.fail('the run has no such record')
const ofRecursive = ({ watch }: RecordOf<'event'>): boolean => watch === 'recursive'
const ofPersistent = ({ watch }: RecordOf<'event'>): boolean => watch === 'persistent'
const ofAll = ({ stream }: RecordOf<'stream'>): boolean => stream === 'all'

const corruptions: Readonly<Record<string, (copy: Copy) => unknown>> = {
  'persistent watch: event is lost silently': (copy) => copy.drop(copy.one('event', ofRecursive)),
  'persistent watch: event is doubled': (copy) => copy.insertAfter(copy.one('event', ofRecursive)),
  'persistent watch: event matches no change': (copy) =>
    Object.assign(copy.one('event', ofPersistent), { change: 'deleted' }),
  'events are out of order': (copy) => copy.delay(copy.one('event', ofRecursive)),
  'event follows a reply that reflects it': (copy) => copy.delay(copy.one('event', ofPersistent)),
  'one-shot watch never fires': (copy) => copy.drop(copy.one('oneShot')),
  'one-shot watch fires twice': (copy) => copy.insertAfter(copy.one('oneShot')),
  'one-shot watch skips the first change': (copy) => Object.assign(copy.one('oneShot'), { zxid: copy.one('end').zxid }),
  [lateReadOrWatchRule]: (copy) => {
    for (const event of copy.all('oneShot').filter(({ change }) => change === 'created')) {
      const last = copy.streamed.findLast(({ change, path }) => change === 'created' && path === event.path)
      Object.assign(event, { zxid: last?.zxid ?? event.zxid })
    }
  },
  'one-shot watch fires for a change that its read saw': (copy) =>
    Object.assign(copy.one('oneShot'), { zxid: copy.all('event')[0]?.zxid }),
  'stream: event is lost': (copy) => copy.drop(copy.one('stream', (record) => !ofAll(record))),
  'stream: event is doubled or out of order': (copy) => copy.insertAfter(copy.one('stream', ofAll)),
  'read misses an earlier write of its session': (copy) => copy.readAs(0),
  [laterWriteRule]: (copy) => copy.readAs(-1),
  'read goes back': (copy) => copy.readAs(-1),
  'result differs from the history': (copy) => Object.assign(copy.read, { data: 'other' }),
  'linearizable read is stale': (copy) => Object.assign(copy.callOf(copy.read), { isLinearizable: true, at: 1e15 }),
  'promises settle out of order': (copy) => copy.delay(copy.read),
  'call never settles': (copy) => copy.drop(copy.read),
  'write has an effect despite notApplied': (copy) =>
    Object.assign(copy.write, { code: 'COORD_NO_QUORUM', notApplied: true }),
  'acknowledged write is missing': (copy) =>
    Object.assign(
      copy.one('result', ({ code }) => code === 'COORD_NODE_EXISTS'),
      { code: undefined },
    ),
  'write is applied twice': (copy) => {
    const [{ zxid }, token] = [copy.one('end'), copy.tokenOf(copy.write)]
    for (const change of copy.streamed) if (change.zxid === zxid) change.data = token
  },
  'writes are out of order': (copy) => {
    const tokens = [copy.write, copy.resultsOf('setData').at(-1) as ResultRecord].map((write) => copy.tokenOf(write))
    for (const change of copy.streamed) change.data = tokens[1 - tokens.indexOf(change.data ?? '')] ?? change.data
  },
  'ephemeral node dies before its session': (copy) => {
    const change = copy.one('stream', ofAll)
    copy.insertAfter(change, { ...change, change: 'deleted', path: copy.ephemeralOf('this') })
  },
  'ephemeral node outlives its session': (copy) =>
    copy.run.tree.push({ path: copy.ephemeralOf('stopped'), version: 0 }),
  'final tree differs from the history': ({ run }) =>
    Object.assign(run.tree.find(({ path }) => path === '/t/p') ?? {}, { version: -1 }),
  'cache: listener is wrong': (copy) => copy.drop(copy.one('cache')),
  'cache: ends up wrong': (copy) => Object.assign(copy.one('end').views ?? {}, { value: 'old' }),
  'tree cache: update is torn': (copy) => copy.one('tree').entries[0]?.fill('old', 1),
  'group: listener is wrong': (copy) => copy.insertAfter(copy.one('group', ({ event }) => event === 'joined')),
  'group: differs from the state at its zxid': (copy) => copy.one('group').members.push('ghost'),
  'services: view ends up wrong': (copy) => copy.one('end').views?.instances.pop(),
  'topic: message is lost silently': (copy) => copy.drop(copy.one('message')),
  'topic: message is doubled or out of order': (copy) => copy.insertAfter(copy.one('message')),
}

describe('the checker of a session’s guarantees', () => {
  let run: Run
  before(async () => {
    run = await runVirtual('embedded', { seed: 2, fault: 'close', rounds: 1 })
  })

  it('accepts the unchanged run', () => assert.deepEqual(violationsOf(run), new Map()))

  it('lets a stream repeat only its last transaction after a lost session, and only once', () => {
    const isReported = (distance: number, repeats: number): boolean => {
      const copy = new Copy(run)
      const events = copy.all('stream').filter(ofAll)
      const at = events.findIndex(
        ({ zxid }, index) => index > 100 && [-1, 1].every((by) => events[index + by]?.zxid !== zxid),
      )
      // The events just before the repeat were still buffered when the session was lost.
      for (const event of events.slice(at - 2)) Object.assign(event, { life: event.life + 1 })
      for (let count = 0; count < repeats; count += 1)
        copy.insertAfter(events[at + distance] as ClientRecord, events[at])
      return violationsOf(copy.run).has('stream: event is doubled or out of order')
    }
    assert.deepEqual([isReported(0, 1), isReported(0, 2), isReported(1, 1)], [false, true, true])
  })

  for (const [rule, corrupt] of Object.entries(corruptions))
    it(`detects: ${rule}`, () => {
      const copy = new Copy(run)
      corrupt(copy)
      const found = [...violationsOf(copy.run).keys()]
      assert.ok(found.includes(rule), `it found only: ${found.join('; ')}`)
    })
})
