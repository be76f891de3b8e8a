/**
 * Random walks through order keys, limits and dead letters, which begin at feature level 11 and rise to 12. Replicas that
 * are restored from snapshots must agree with one that applies every entry, and at level 11 so must release 0.13.0. Each
 * start is checked against the tree and a model of the rates. `WALKS=100` runs more.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { zxidOf } from '../../../lib/base/zxid.ts'
import type { JobRate } from '../../../lib/core/jobs/records/limit-records.ts'
import { actions } from '../../../lib/core/key-value/protocol.ts'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import type { DecisionRequest } from '../../../lib/core/tree/decisions.ts'
import type { Operation, Pressure, TreeChange, TreeRequest } from '../../../lib/core/tree/operation.ts'
import { type SessionId, sessionIdFrom } from '../../../lib/core/tree/session-id.ts'
import { Random } from '../../../lib/testing/random.ts'
import { encodeRecords, readRecords } from '../../../lib/wire/stored.ts'
import { installed } from '../../released/build.ts'
import { firstSeed } from '../../support/seeds.ts'
import { bytes, passwordHash } from '../../unit/core/tree/fixture.ts'

const current = { ReplicatedState, TreeRestoration, readRecords }
type Build = typeof current

const root = '/jobs/hooks'
const groups = ['a', 'b', 'ü/']
const week = 604_800_000
const pressure: Pressure = { isFull: false, includesShortQueues: false, budget: 'the budget' }

/** A job's record. `sequence` is its place in the order of submission. */
interface Stored {
  readonly key: string
  readonly sequence: number
  readonly group?: string
  readonly orderKey?: string
  readonly failedKeptMs?: number
}

/** An assignment. The worker may have started it at any time until `latestAt`. */
interface Start extends Stored {
  readonly worker: string
  readonly name: string
  readonly token: bigint
  latestAt: number
}

const textOf = (data: Uint8Array | undefined): string => new TextDecoder().decode(data)
const recordOf = <T = Stored>(data: Uint8Array | undefined): T => JSON.parse(textOf(data).split('\n')[0] || '{}') as T
const json = (record: object): Uint8Array => bytes(JSON.stringify(record))
const isSameLane = (a: Stored, b: Stored): boolean => a.group === b.group && a.orderKey === b.orderKey

function restored(state: ReplicatedState, build: Build): ReplicatedState {
  const frozen = state.freeze()
  const restoration = new build.TreeRestoration()
  while (!frozen.isDone) build.readRecords(encodeRecords(frozen.take(1e6)), restoration)
  return new build.ReplicatedState(restoration.finish())
}

class Walk {
  readonly reached = new Set<string>()
  readonly #random: Random
  readonly #earlier: Build
  readonly #state = new ReplicatedState()
  /** At level 11, the last is of release 0.13.0. */
  readonly #others: ReplicatedState[]
  readonly #cxids = new Map<SessionId, number>()
  readonly #workers = new Map<string, SessionId>()
  readonly #client: SessionId
  #running: Start[] = []
  /** The starts since the rates last changed. */
  #starts: Start[] = []
  readonly #deadLetters = new Map<string, Stored & { readonly at: number }>()
  #level = 11
  #pressure: Pressure | undefined
  #entries = 0
  #clockMs = 0
  #sequence = 0

  constructor(seed: number, earlier: Build) {
    this.#random = new Random(seed, 'lanes walk')
    this.#earlier = earlier
    this.#others = [new ReplicatedState(), new ReplicatedState(), new earlier.ReplicatedState()]
    this.#client = this.#open()
    for (const path of [root, '/store'])
      this.#write({ type: 'create', path, data: undefined, mode: 'persistent', parents: true })
  }

  #apply(request: TreeRequest) {
    this.#entries += 1
    const clockMs = this.#clockMs
    const stamp = {
      zxid: zxidOf(1, this.#entries),
      timeMs: 1e12 + clockMs,
      clockMs,
      level: this.#level,
      pressure: this.#pressure,
    }
    const [own, ...others] = [this.#state, ...this.#others].map((replica) => {
      const { result, changes } = replica.apply({ ...stamp, ended: replica.tree.takeEnded(clockMs) }, request)
      const texts = changes.map(({ type, path, data }) => `${type} ${path} ${textOf(data?.subarray(0, 500))}`)
      return { changes, compared: { result, texts, history: replica.history } }
    })
    assert.ok(own !== undefined)
    for (const [index, other] of others.entries())
      assert.deepEqual(other.compared, own.compared, `replica ${index} differs`)
    this.#checkDeadLetters(request)
    for (const change of own.changes) this.#follow(change)
    return own.compared.result
  }

  #open(): SessionId {
    const session = sessionIdFrom(BigInt(this.#entries + 1))
    this.#apply({ type: 'createSession', session, passwordHash, timeoutMs: 1000 })
    return session
  }

  #write(operation: Operation, session: SessionId = this.#client) {
    const cxid = (this.#cxids.get(session) ?? 0) + 1
    this.#cxids.set(session, cxid)
    return this.#apply({ type: 'write', session, generation: 1, cxid, answeredThrough: cxid - 1, operation })
  }

  #decide(parts: Partial<DecisionRequest<'jobs'>>, session?: SessionId) {
    const request = { of: 'jobs', add: [], worker: '', end: [], acceptsRejections: true, ...parts } as const
    const result = this.#write({ type: 'decide', path: root, request }, session)
    assert.ok(result.type === 'decide' && result.answer.of === 'jobs')
    return result.answer
  }

  #command(action: string, name: string, data: Uint8Array = bytes(''), session?: SessionId): void {
    const commands = [{ action, name, czxid: 0n, key: '', data }]
    this.#write({ type: 'decide', path: root, request: { of: 'jobCommands', commands } }, session)
  }

  #nodesIn(folder: string): (Stored & { readonly name: string })[] {
    const parent = this.#state.tree.find(`${root}/${folder}`)
    const names = parent?.childNames() ?? []
    return names.map((name) => ({ ...recordOf(this.#state.tree.existing(`${root}/${folder}/${name}`).data), name }))
  }

  #limitOf(kind: string, group = '') {
    return this.#state.tree.find(`${root}/limits/${kind}${group && `-${encodeURIComponent(group)}`}`)
  }

  #limitsOf(kind: string, group?: string) {
    return recordOf<{ rate?: JobRate; ratePerGroup?: JobRate; sizeMax?: number }>(this.#limitOf(kind, group)?.data)
  }

  /** Follows the starts, their confirmations and their ends. */
  #follow({ type, path }: TreeChange): void {
    const [folder, first = '', second] = path.slice(root.length + 1).split('/')
    if (folder === 'limits' && !/^(pause|hold)/.test(first)) this.#starts = []
    const name = folder === 'inbox' ? second : folder === 'items' && second === 'run' ? first : undefined
    if (name === undefined) return
    const own = this.#running.find((start) => start.name === name)
    if (own !== undefined && (folder === 'items' || type === 'deleted'))
      own.latestAt = Math.min(own.latestAt, this.#clockMs)
    if (folder !== 'inbox') return
    if (type === 'deleted') this.#running = this.#running.filter((start) => start !== own)
    if (type !== 'created') return
    const job = recordOf(this.#state.tree.existing(`${root}/items/${name}`).data)
    const start = { ...job, worker: first, name, token: this.#state.lastZxid, latestAt: Number.POSITIVE_INFINITY }
    if (this.#level === 12) this.#checkStart(start)
    this.#running.push(start)
    this.#starts.push(start)
  }

  #checkStart(start: Start): void {
    const { name, group, orderKey, sequence } = start
    // The key `early` was ignored at level 11, so its jobs may already have overtaken each other.
    if (orderKey !== undefined && orderKey !== 'early') {
      const earlier = this.#nodesIn('items').filter((job) => job.sequence < sequence)
      const blocker = [...earlier, ...this.#nodesIn('failed'), ...this.#running].find((job) => isSameLane(job, start))
      assert.equal(blocker?.name, undefined, `${name} overtakes`)
      this.reached.add('an ordered start')
    }
    assert.ok(
      group === undefined || !(this.#limitOf('pause', group) ?? this.#limitOf('hold', group)),
      `${name} starts in a pause`,
    )
    const ofQueue = this.#limitsOf('queue')
    const ofGroup = group === undefined ? undefined : (this.#limitsOf('limits', group).rate ?? ofQueue.ratePerGroup)
    for (const [rate, starts] of [
      [ofQueue.rate, this.#starts],
      [ofGroup, this.#starts.filter((other) => other.group === group)],
    ] as const) {
      if (rate === undefined) continue
      const { length } = starts.filter(({ latestAt }) => latestAt + rate.perMs > this.#clockMs)
      assert.ok(length < rate.limit, `${name} exceeds a rate`)
      if (length === rate.limit - 1) this.reached.add('a rate')
    }
  }

  /** From level 12 on, a dead letter may vanish only by a command, by its own TTL, or when it is old and room is short. */
  #checkDeadLetters(request: TreeRequest): void {
    const present = new Map(this.#nodesIn('failed').map((letter) => [letter.key, letter]))
    const isCommand =
      request.type === 'write' && request.operation.type === 'decide' && request.operation.request.of === 'jobCommands'
    for (const [key, { at, orderKey, failedKeptMs }] of this.#deadLetters) {
      if (present.has(key)) continue
      this.#deadLetters.delete(key)
      if (isCommand) continue
      assert.ok(
        orderKey === undefined && this.#clockMs >= at + (failedKeptMs ?? week),
        `the dead letter ${key} is lost`,
      )
      if (failedKeptMs === undefined)
        this.reached.add(this.#pressure === undefined ? 'a removal for size' : 'a removal for room')
    }
    for (const [key, letter] of present) {
      const { touchedClockMs: at, ttlMs } = this.#state.tree.existing(`${root}/failed/${letter.name}`)
      if (ttlMs !== week && !this.#deadLetters.has(key)) this.#deadLetters.set(key, { ...letter, at })
      if (letter.name.includes('~')) this.reached.add('a second dead letter')
    }
  }

  /** The index of every replica must list the groups and the blockers that the tree implies. */
  #checkIndex(): void {
    const [items, failed] = [this.#nodesIn('items'), this.#nodesIn('failed')]
    const [own, ...others] = [this.#state, ...this.#others].map(({ tree, deciders, clockMs }) => {
      const read = (view: 'items' | 'failed' | 'groups' | 'oldest', ...names: string[]) =>
        deciders.jobs.read(tree, clockMs, { type: 'getJobIndex', path: root, view, names }, () => true).page?.entries
      const nodes = groups.map((group) => [read('items', group), read('failed', group)])
      return { nodes, groups: read('groups'), oldest: read('oldest') }
    })
    const namesIn = (nodes: typeof items, group: string): string[] =>
      nodes
        .filter((node) => node.group === group)
        .map(({ name }) => name)
        .sort()
    assert.deepEqual(
      own?.nodes,
      groups.map((group) => [namesIn(items, group), namesIn(failed, group)]),
    )
    for (const other of others) assert.deepEqual(other, own)
  }

  #newKey(): string {
    this.#sequence += 1
    return this.#sequence.toString(16).padStart(32, '0')
  }

  #submit(): void {
    const random = this.#random
    const add = Array.from({ length: random.between(1, 4) }, () => {
      const orderKey = random.pick(this.#level === 11 ? [undefined, 'early'] : [undefined, undefined, 'x', 'y', 'z'])
      const record = {
        key: this.#newKey(),
        sequence: this.#sequence,
        group: random.pick([undefined, ...groups]),
        orderKey,
        delayMs: random.pick([undefined, undefined, undefined, 300]),
        priority: random.pick([undefined, -1]),
        failedKeptMs: orderKey === undefined && random.chance(0.1) ? 2000 : undefined,
      }
      const data = bytes(`${JSON.stringify(record)}\n${'v'.repeat(random.chance(0.03) ? 900_000 : 1)}`)
      const name = random.chance(0.4) ? `own${random.between(0, 3)}` : `j${random.between(0, 1e6)}`
      return { name, data, replaces: false, keptMs: random.pick([0, 0, 0, 1000]) }
    })
    const { added } = this.#decide({ add })
    for (const [index, { outcome }] of added.entries()) {
      const { group } = recordOf(add[index]?.data)
      const sizeMax = group === undefined ? undefined : this.#limitsOf('limits', group).sizeMax
      if (sizeMax === undefined || (outcome !== 'new' && outcome !== 'full')) continue
      const { length } = [...this.#nodesIn('items'), ...this.#nodesIn('failed')].filter((job) => job.group === group)
      if (outcome === 'full') this.reached.add('a full group')
      else assert.ok(length <= sizeMax, `the group ${group} has ${length} jobs`)
    }
  }

  #report({ worker, name, token }: Start, outcome: string): void {
    const of = this.#state.tree.find(`${root}/items/${name}`)?.version
    const wait = this.#random.pick([{ pauseMs: 0 }, { pauseMs: 200 }, { holdMs: 400 }])
    const counts = { attempt: 1, failures: 1, interruptions: this.#entries % 3 || undefined }
    const record = outcome === 'record' ? { kind: 'step', name: 's' } : { czxid: '1', ...counts, of, ...wait }
    const end = [{ name, token, outcome, data: json(record), keptMs: outcome === 'done' ? 100 : 0 }]
    this.#decide({ worker, end }, this.#workers.get(worker))
  }

  /** Writes a key whose TTL keeps changing, which replaces its node only at level 11. */
  #setKey(): void {
    const commands = [{ action: actions.set, name: 'ann', value: bytes('1'), ttlMs: (this.#entries % 3) * 150 }]
    this.#write({ type: 'decide', path: '/store', request: { of: 'keyValue', clear: false, commands } })
  }

  #register(): void {
    const session = this.#open()
    const limit = this.#random.pick([{}, {}, { runningMaxPerGroup: 2 }])
    const record = {
      capacity: this.#random.between(1, 4),
      takesJobs: true,
      confirmsStarts: true,
      runsSteps: true,
      ...limit,
    }
    this.#workers.set(`w${session}`, session)
    this.#command('register', `w${session}`, json(record), session)
  }

  #kill(): void {
    const [id, session] = this.#random.pick([...this.#workers])
    this.#workers.delete(id)
    this.#apply({ type: 'expireSession', session, generation: 1 })
  }

  #limit(): void {
    const random = this.#random
    const rate = () => random.pick([undefined, { limit: random.between(1, 3), perMs: random.pick([200, 1500]) }])
    const group = encodeURIComponent(random.pick(groups))
    const [name, record] = random.pick<readonly [string, object | undefined]>([
      ['queue', { rate: random.chance(0.3) ? rate() : undefined, ratePerGroup: rate() }],
      [`limits-${group}`, { rate: rate(), sizeMax: random.pick([undefined, 8]) }],
      [`pause-${group}`, {}],
      [`pause-${group}`, undefined],
      [random.pick(['queue', `limits-${group}`, `pause-${group}`, `hold-${group}`]), undefined],
    ])
    this.#command('limit', name, record && json(record))
  }

  #act(action: 'cancel' | 'retry', folder: string): void {
    const nodes = this.#nodesIn(folder)
    const corrects = action === 'retry' && this.#random.chance(0.3)
    if (nodes.length > 0)
      this.#command(action, this.#random.pick(nodes).name, corrects ? json({ key: this.#newKey() }) : undefined)
  }

  /** Applies the entries that the leader's timer proposes. */
  #dispatch(): void {
    for (let entries = 0; this.#state.deciders.jobs.nextDueAt <= this.#clockMs; entries += 1) {
      assert.ok(entries < 100, 'the dispatcher is due forever')
      this.#apply({ type: 'reap', path: root, czxid: zxidOf(0, 0) })
    }
  }

  step(): void {
    const random = this.#random
    this.#clockMs += random.chance(0.005) ? week / 2 : random.between(0, 60)
    this.#pressure = random.chance(0.02) ? pressure : undefined
    const outcomes = ['started', 'started', 'record', 'done', 'done', 'done', 'again', 'back', 'failed', 'failed']
    const report = () => this.#running.length > 0 && this.#report(random.pick(this.#running), random.pick(outcomes))
    const restore = () => {
      const index = random.between(0, this.#others.length - 1)
      this.#others[index] = restored(
        random.pick([this.#state, this.#others[0] as ReplicatedState]),
        index === 2 ? this.#earlier : current,
      )
    }
    const steps = [
      ...Array.from({ length: 10 }, () => report),
      () => this.#submit(),
      () => this.#submit(),
      () => (this.#workers.size < 3 ? this.#register() : random.chance(0.5) && this.#kill()),
      () => this.#limit(),
      () => this.#act('cancel', random.chance(0.8) ? 'items' : 'failed'),
      () => this.#act('retry', 'failed'),
      () => this.#dispatch(),
      () => this.#level === 12 && this.#checkIndex(),
      restore,
      restore,
    ]
    random.pick(steps)()
    if (this.#entries % 7 === 0) this.#setKey()
  }

  raiseLevel(): void {
    this.#level = 12
    this.#others.pop()
  }

  /** With only the timer's entries, and with the rates in force, every job must finish. */
  finish(): void {
    this.#pressure = undefined
    // The way back from level 12 is a snapshot.
    assert.equal(restored(this.#state, this.#earlier).tree.nodeCount, this.#state.tree.nodeCount)
    for (const group of groups) this.#command('limit', `pause-${encodeURIComponent(group)}`)
    this.#register()
    for (const { name, orderKey } of this.#nodesIn('failed')) if (orderKey !== undefined) this.#command('cancel', name)
    for (let turns = 0; this.#nodesIn('items').length > 0; turns += 1) {
      const [start] = this.#running
      const nextAt = Math.min(this.#state.deciders.jobs.nextDueAt, this.#state.tree.nextEnd)
      assert.ok(turns < 5000 && (start !== undefined || nextAt < this.#clockMs + 3_600_000), 'a job never starts')
      if (start === undefined) {
        this.#clockMs = Math.max(this.#clockMs, nextAt)
        this.#apply({
          type: 'reap',
          path: this.#state.deciders.jobs.nextDueAt === nextAt ? root : '/',
          czxid: zxidOf(0, 0),
        })
      } else this.#report(start, 'done')
    }
  }
}

describe('order keys, limits and dead letters in the job dispatcher @slow', () => {
  it('keep replicas identical, and let no job overtake, exceed a rate or stay behind', async () => {
    const chunk = pathToFileURL(join(installed('0.13.0'), 'dist/lib/chunks/member.js')).href
    const earlier = (await import(chunk)) as Build
    const reached = new Set<string>()
    const first = firstSeed()
    // The first six seeds reach every situation. Arbitrary seeds need more walks for that.
    const walks = Number(process.env['WALKS'] ?? (process.env['CI_FULL'] === '1' ? 40 : 6))
    for (let seed = first; seed < first + walks; seed += 1) {
      const walk = new Walk(seed, earlier)
      try {
        for (let step = 0; step < 900; step += 1) {
          if (step === 200) walk.raiseLevel()
          walk.step()
        }
        walk.finish()
      } catch (error) {
        throw new Error(`walk ${seed}`, { cause: error })
      }
      for (const situation of walk.reached) reached.add(situation)
    }
    const expected = ['an ordered start', 'a rate', 'a full group', 'a second dead letter', 'a removal for room']
    assert.deepEqual(
      expected.filter((situation) => !reached.has(situation)),
      [],
    )
  })
})
