/**
 * Random walks through the job dispatcher. Three replicas apply the same entries, and two of them are repeatedly
 * replaced by snapshots that went through the real encoding. All replicas must stay identical. No job may have two
 * assignments or get lost, and every job is done in the end.
 */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import type { DecisionAnswer, DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import type { Operation, TreeRequest } from '../../../../lib/core/tree/operation.ts'
import { type SessionId, sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { encodeRecords, readRecords } from '../../../../lib/wire/stored.ts'
import { firstSeed } from '../../../support/seeds.ts'
import { thresholdsOf } from '../../../support/thresholds/index.ts'
import { bytes, passwordHash } from '../tree/fixture.ts'

const root = '/jobs/mails'
const folders = ['items', 'workers', 'inbox', 'masters']

interface Assignment {
  readonly worker: string
  readonly name: string
  readonly token: bigint
}

type JobsRequest = DecisionRequest<'jobs'>

/**
 * Names that UTF-8 cannot represent, that differ only in such characters, that are cut at the length limit, or that
 * objects treat specially.
 */
const hostileGroups = [
  'x\ud83c',
  'x\ud83d',
  'x\ufffd',
  '\udc00',
  `${'g'.repeat(255)}😀`,
  `${'g'.repeat(255)}🍰`,
  '\0\n"',
  '__proto__',
]

/** The longest job name that the dispatcher accepts below `root`. */
const longestName = 'n'.repeat(0x4000 - 40 - root.length)

class Walk {
  /** The feature level of the next entries. */
  level: number
  hasSmallThresholds = false
  /** A hash of every result and change, including data and ACLs. */
  readonly transcript = createHash('sha256')
  readonly #random: Random
  readonly #replicas = [new ReplicatedState(), new ReplicatedState(), new ReplicatedState()]
  readonly #cxids = new Map<SessionId, number>()
  readonly #workers = new Map<string, SessionId>()
  /** The assignments that existed after the last step. */
  #known: ReadonlySet<string> = new Set()
  /** The names of the jobs that must exist. */
  readonly #waiting = new Set<string>()
  readonly #client: SessionId
  #master: SessionId | undefined
  #entries = 0
  #clockMs = 0
  #sessions = 0n
  #names = 0
  done = 0
  given = 0

  constructor(seed: number, level: number) {
    this.level = level
    this.#random = new Random(seed, 'walk')
    this.#client = this.#open()
    for (const path of ['/jobs', root, ...folders.map((folder) => `${root}/${folder}`)])
      this.#write({ type: 'create', path, data: undefined, mode: 'persistent' })
    this.#decide({})
  }

  #apply(request: TreeRequest) {
    this.#entries += 1
    const stamp = {
      zxid: zxidOf(1, this.#entries),
      timeMs: 1e12 + this.#clockMs,
      clockMs: this.#clockMs,
      level: this.level,
    }
    const [first, ...others] = this.#replicas.map((replica) => {
      const { result, changes } = replica.apply(stamp, request)
      return {
        result,
        changes: changes.map(({ type, path, data, acl }) => `${type} ${path} ${textOf(data)} ${JSON.stringify(acl)}`),
      }
    })
    this.transcript.update(
      JSON.stringify(first, (_, value: unknown) => (typeof value === 'bigint' ? `${value}` : value)),
    )
    for (const other of others) assert.deepEqual(other, first, 'a restored replica decides otherwise')
    const [history, ...histories] = this.#replicas.map((replica) => replica.history)
    for (const other of histories) assert.deepEqual(other, history)
    return (first as NonNullable<typeof first>).result
  }

  #open(): SessionId {
    this.#sessions += 1n
    const session = sessionIdFrom(this.#sessions)
    this.#apply({ type: 'createSession', session, passwordHash, timeoutMs: 1000 })
    return session
  }

  #write(operation: Operation, session: SessionId = this.#client) {
    const cxid = (this.#cxids.get(session) ?? 0) + 1
    this.#cxids.set(session, cxid)
    return this.#apply({ type: 'write', session, generation: 1, cxid, answeredThrough: cxid - 1, operation })
  }

  #decide({ add = [], worker = '', end = [] }: Partial<JobsRequest>, session?: SessionId): DecisionAnswer<'jobs'> {
    const result = this.#write({ type: 'decide', path: root, request: { of: 'jobs', add, worker, end } }, session)
    assert.ok(result.type === 'decide' && result.answer.of === 'jobs', result.type)
    return result.answer
  }

  get #tree() {
    return (this.#replicas[0] as ReplicatedState).tree
  }

  #childrenOf(path: string) {
    const node = this.#tree.find(path)
    return node === undefined ? [] : [...this.#tree.childrenOf(node)]
  }

  get #assignments(): readonly Assignment[] {
    return this.#childrenOf(`${root}/inbox`).flatMap(([worker]) =>
      this.#childrenOf(`${root}/inbox/${worker}`).map(([name, { czxid: token }]) => ({ worker, name, token })),
    )
  }

  step(): void {
    this.#clockMs += this.#random.between(0, 50)
    const steps = [
      () => this.#submit(),
      () => this.#submit(),
      () => this.#submit(),
      () => this.#end(),
      () => this.#end(),
      () => this.#end(),
      () => this.#end(),
      () => this.#begin(),
      () => this.#die(),
      () => this.#drain(),
      () => this.#cancel(),
      () => this.#replace(),
      () => this.#restore(),
      () => this.#changeMaster(),
      () => this.#pause(),
      () => this.#markAssignment(),
      () => this.#protect(),
      () => this.#look(),
      () => this.#litter(),
    ]
    if (this.level >= 5)
      steps.push(
        () => this.#command(),
        () => this.#confirm(),
        () => this.#submitHostile(),
        () => this.#restore(),
        () => this.#inflateAssignment(),
        () => this.#cancelHostile(),
      )
    this.#random.pick(steps)()
    if (this.hasSmallThresholds) this.#finishDispatching()
    this.#check()
  }

  /** Applies the entries that the leader proposes while a dispatcher has more work than one entry may do. */
  #finishDispatching(): void {
    const { jobs } = (this.#replicas[0] as ReplicatedState).deciders
    for (let entries = 0; jobs.nextDueAt <= this.#clockMs; entries += 1) {
      assert.ok(entries < 1000, 'the dispatcher is due forever')
      this.#checkStarts()
      this.#look()
    }
  }

  #submit(): void {
    const add = Array.from({ length: this.#random.between(1, 4) }, () => {
      const isOwn = this.#random.chance(0.3)
      const name = isOwn ? `own${this.#random.between(0, 4)}` : `j${String(this.#names++).padStart(6, '0')}`
      const options = this.#random.chance(0.4)
        ? {
            priority: this.#random.between(0, 2),
            group: this.#random.pick(['a', 'b', 'c', undefined]),
            delayMs: this.#random.pick([undefined, 200]),
          }
        : {}
      return { name, data: bytes(`${JSON.stringify(options)}\n1`), replaces: this.#random.chance(0.2), keptMs: 0 }
    })
    const { added } = this.#decide({ add })
    for (const [index, { outcome }] of added.entries())
      if (outcome === 'new') this.#waiting.add((add[index] as (typeof add)[number]).name)
  }

  #submitHostile(): void {
    const add = Array.from({ length: this.#random.between(2, 6) }, () => {
      const name = this.#random.pick([
        longestName,
        `${longestName}n`,
        `h${this.#names++}`,
        `h${this.#names++}`,
        `h${this.#names++}`,
      ])
      const options = { group: this.#random.pick(hostileGroups), key: this.#random.pick(hostileGroups) }
      const value = 'v'.repeat(this.#random.pick([0, 0, 0, 70_000]))
      return {
        name,
        data: bytes(`${JSON.stringify(options)}\n${value}`),
        replaces: this.#random.chance(0.2),
        keptMs: 0,
      }
    })
    const request = { of: 'jobs', add, worker: '', end: [], acceptsRejections: true } as const
    const result = this.#write({ type: 'decide', path: root, request })
    assert.ok(result.type === 'decide' && result.answer.of === 'jobs')
    for (const [index, { name }] of add.entries()) {
      const outcome: string | undefined = result.answer.added[index]?.outcome
      assert.equal(outcome === 'tooLarge', name.length > longestName.length)
      if (outcome === 'new') this.#waiting.add(name)
    }
  }

  /** Cancels a job that has extreme numbers in its records, and a previous outcome whose `retryOf` refers to itself. */
  #cancelHostile(): void {
    const name = `h${this.#names++}`
    const [item, ended] = [`${root}/items/${name}`, `${root}/ended`]
    const ms = this.#random.pick(['-1e999', '-1e999', '1e999', '-1e308', '1e308'])
    const data = bytes(`{"group":"${name}","delayMs":${ms},"priority":${ms},"pauseMs":${ms},"failures":${ms}}`)
    const operations = [
      { type: 'create', path: item, data, mode: 'persistent' },
      { type: 'create', path: `${item}/run`, data, mode: 'persistent' },
      { type: 'create', path: `${item}-next`, data: bytes(`{"group":"${name}"}`), mode: 'persistent' },
      {
        type: 'create',
        path: `${ended}/${name}`,
        data: bytes('{"czxid":"1","retryOf":["1"]}'),
        mode: 'persistent-ttl',
        ttlMs: 500,
      },
    ] as const
    if (this.#tree.find(ended) === undefined)
      this.#write({ type: 'create', path: ended, data: undefined, mode: 'persistent' })
    assert.equal(this.#write({ type: 'multi', operations }).type, 'multi')
    this.#waiting.add(`${name}-next`)
    const commands = [{ action: 'cancel', name, czxid: 0n, key: '', data: bytes('') }]
    this.#write({ type: 'decide', path: root, request: { of: 'jobCommands', commands } })
    assert.equal(this.#tree.find(item), undefined)
    this.#restore()
  }

  /** Cancels a job, or retries a dead letter. */
  #command(): void {
    const action = this.#random.pick(['cancel', 'retry'])
    const names = this.#childrenOf(`${root}/${action === 'cancel' ? 'items' : 'failed'}`).map(([name]) => name)
    if (names.length === 0) return
    const name = this.#random.pick(names.sort())
    const commands = [{ action, name, czxid: 0n, key: '', data: bytes('') }]
    const result = this.#write({ type: 'decide', path: root, request: { of: 'jobCommands', commands } })
    assert.ok(result.type === 'decide' && result.answer.of === 'jobCommands')
    if (result.answer.results[0]?.outcome !== 'applied') return
    if (action === 'cancel') this.#waiting.delete(name)
    else this.#waiting.add(name)
  }

  #confirm(): void {
    if (this.#assignments.length === 0) return
    const { worker, name, token } = this.#random.pick(this.#assignments)
    this.#decide({ worker, end: [{ name, token, outcome: 'started', data: bytes(''), keptMs: 0 }] })
  }

  /** Cancels a job whose assignment is too long to be read once it is marked as revoked. */
  #inflateAssignment(): void {
    if (this.#assignments.length === 0) return
    const { worker, name } = this.#random.pick(this.#assignments)
    const data = bytes(JSON.stringify({ group: 'a', padding: 'x'.repeat(0x4000 - 30) }))
    this.#write({ type: 'setData', path: `${root}/inbox/${worker}/${name}`, data, version: -1 })
    this.#write({ type: 'delete', path: `${root}/items/${name}`, version: -1, recursive: true })
    this.#waiting.delete(name)
    this.#restore()
  }

  #end(): void {
    const all = this.#assignments
    if (all.length === 0) return
    const { worker } = this.#random.pick(all)
    const session = this.#workers.get(worker)
    if (session === undefined) return
    const own = all.filter((one) => one.worker === worker && this.#random.chance(0.6))
    const end = own.map(({ name, token }) => {
      const outcome = this.#random.pick(['done', 'done', 'done', 'done', 'again', 'back', 'failed'])
      const { version = 0 } = this.#tree.find(`${root}/items/${name}`) ?? {}
      const data = bytes(JSON.stringify({ attempt: 1, failures: 1, of: version, pauseMs: 100 }))
      return { name, token, outcome, data, keptMs: 500 }
    })
    const { ended } = this.#decide({ worker, end }, session)
    for (const [index, { name, outcome }] of end.entries()) {
      if (ended[index] !== true || (outcome !== 'done' && outcome !== 'failed')) continue
      assert.ok(this.#waiting.delete(name), `${name} ends twice`)
      this.done += 1
    }
    // Resend the report, as if its reply had been lost.
    if (this.#random.chance(0.3))
      assert.ok(!this.#decide({ worker, end }, session).ended.includes(true), 'an end counts twice')
  }

  #begin(): void {
    if (this.#workers.size >= 5) return
    const session = this.#open()
    const id = `w${session}`
    const limit = this.#random.pick([{}, {}, {}, { runningMaxPerGroup: 1 }, { runningMax: 3 }])
    const takesJobs = this.#random.chance(0.7)
    this.#register(session, id, {
      name: id,
      capacity: this.#random.between(1, 4),
      takesJobs,
      confirmsStarts: true,
      ...limit,
    })
  }

  #register(session: SessionId, id: string, record: object): void {
    const data = bytes(JSON.stringify(record))
    const operations = [
      { type: 'create', path: `${root}/inbox/${id}`, data: undefined, mode: 'persistent' },
      { type: 'create', path: `${root}/workers/${id}`, data, mode: 'ephemeral' },
    ] as const
    assert.equal(this.#write({ type: 'multi', operations }, session).type, 'multi')
    this.#workers.set(id, session)
  }

  #die(): void {
    if (this.#workers.size === 0) return
    const [id, session] = this.#random.pick([...this.#workers])
    this.#apply({ type: 'expireSession', session, generation: 1 })
    this.#workers.delete(id)
  }

  #drain(): void {
    if (this.#workers.size === 0) return
    const path = `${root}/workers/${this.#random.pick([...this.#workers.keys()])}`
    const record = JSON.parse(textOf(this.#tree.existing(path).data)) as object
    this.#write({ type: 'setData', path, data: bytes(JSON.stringify({ ...record, isDraining: true })), version: -1 })
  }

  /** Writes a progress report to an assignment, or arbitrary data as another program might. */
  #markAssignment(): void {
    if (this.#assignments.length === 0) return
    const { worker, name } = this.#random.pick(this.#assignments)
    const report = 'x'.repeat(this.#random.pick([1, 20_000]))
    const record = this.#random.pick([{ group: 'a', report }, { group: 'b' }, {}, 1])
    const path = `${root}/inbox/${worker}/${name}`
    this.#write({ type: 'setData', path, data: bytes(JSON.stringify(record)), version: -1 })
  }

  /** Restricts a job with an ACL. */
  #protect(): void {
    const names = this.#childrenOf(`${root}/items`).map(([name]) => name)
    if (names.length === 0) return
    const acl = [
      { scheme: 'world', id: 'anyone', permissions: this.#random.pick(['cdrwa', this.level >= 5 ? 'cdrw' : 'cdwa']) },
    ]
    this.#write({ type: 'setAcl', path: `${root}/items/${this.#random.pick(names)}`, acl, version: -1 })
  }

  #cancel(): void {
    const names = this.#childrenOf(`${root}/items`).map(([name]) => name)
    if (names.length === 0) return
    const name = this.#random.pick(names)
    this.#write({ type: 'delete', path: `${root}/items/${name}`, version: -1, recursive: true })
    this.#waiting.delete(name)
  }

  #replace(): void {
    const names = this.#childrenOf(`${root}/items`).map(([name]) => name)
    if (names.length === 0) return
    const path = `${root}/items/${this.#random.pick(names)}`
    this.#write({ type: 'setData', path, data: bytes('{"delayMs":100}\n2'), version: -1 })
  }

  #restore(): void {
    const frozen = (this.#replicas[0] as ReplicatedState).freeze()
    const restoration = new TreeRestoration()
    while (!frozen.isDone) readRecords(encodeRecords(frozen.take(1e6)), restoration)
    this.#replicas[this.#random.between(1, 2)] = new ReplicatedState(restoration.finish())
  }

  /** Creates or deletes unexpected nodes, as another program might. */
  #litter(): void {
    const items = this.#childrenOf(`${root}/items`).map(([name]) => `${root}/items/${name}`)
    const places = this.#assignments.map(({ worker, name }) => `${root}/inbox/${worker}/${name}`)
    if (items.length + places.length === 0) return
    const path = `${this.#random.pick([...items, ...places])}/litter`
    if (this.#tree.find(path) === undefined) this.#write({ type: 'create', path, data: undefined, mode: 'persistent' })
    else this.#write({ type: 'delete', path, version: -1 })
  }

  /** Adds or removes a legacy master. */
  #changeMaster(): void {
    if (this.#master === undefined && this.#random.chance(0.8)) return
    if (this.#master !== undefined) this.#apply({ type: 'expireSession', session: this.#master, generation: 1 })
    this.#master = this.#master === undefined ? this.#open() : undefined
    if (this.#master === undefined) return
    this.#write({ type: 'create', path: `${root}/masters/1`, data: undefined, mode: 'ephemeral' }, this.#master)
  }

  /** Applies the entry that the leader proposes when a delayed job is due. */
  #look(): void {
    this.#apply({ type: 'reap', path: root, czxid: this.#tree.existing(root).czxid })
  }

  /** Checks that every new assignment was allowed to start. */
  #checkStarts(): void {
    const idOf = ({ worker, name, token }: Assignment): string => `${worker} ${name} ${token}`
    const all = this.#assignments
    for (const { worker, name } of all.filter((one) => !this.#known.has(idOf(one)))) {
      assert.ok(this.#master === undefined && !this.#isPaused, `${name} is started beside a master, or in a pause`)
      const { data } = this.#tree.existing(`${root}/workers/${worker}`)
      const { capacity, isDraining } = JSON.parse(textOf(data)) as { capacity: number; isDraining?: boolean }
      const jobs = this.#tree.existing(`${root}/inbox/${worker}`).numChildren
      assert.ok(jobs <= capacity && isDraining !== true, `${worker} gets ${name}, and has ${jobs} jobs`)
    }
    this.#known = new Set(all.map(idOf))
  }

  #check(): void {
    this.#checkStarts()
    const names = new Set<string>()
    for (const { worker, name } of this.#assignments) {
      assert.ok(!names.has(name), `${name} has two assignments`)
      names.add(name)
      if (this.#master !== undefined) continue
      assert.ok(this.#workers.has(worker), `${name} is left with a dead worker`)
      this.#checkGiven(worker, name)
    }
    for (const name of this.#waiting)
      assert.ok(this.#tree.find(`${root}/items/${name}`) !== undefined, `${name} is lost`)
    this.#checkIdle(names)
  }

  /** Checks that a job is embedded in its assignment only if every reader of the assignment may also read the job. */
  #checkGiven(worker: string, name: string): void {
    const [line = '', ...given] = textOf(this.#tree.existing(`${root}/inbox/${worker}/${name}`).data).split('\n')
    if (given.length === 0) return
    this.given += 1
    const { job, of } = JSON.parse(line) as { job: string; of: number }
    const item = this.#tree.find(`${root}/items/${name}`)
    assert.ok(item !== undefined, `${name} was cancelled, and is still given`)
    assert.equal(`${item.czxid}`, job)
    if (item.version === of) assert.equal(given.join('\n'), textOf(item.data))
  }

  /** Checks that no job without a delay or backoff waits while a worker is idle. */
  #checkIdle(running: ReadonlySet<string>): void {
    const { jobs } = (this.#replicas[0] as ReplicatedState).deciders
    if (this.#master !== undefined || jobs.nextDueAt <= this.#clockMs || this.#isPaused) return
    const workers = this.#childrenOf(`${root}/workers`).map(([id, { data }]) => ({ id, record: textOf(data) }))
    const isIdle = workers.some(
      ({ id, record }) =>
        !record.includes('isDraining') &&
        record.includes('"takesJobs":true') &&
        this.#childrenOf(`${root}/inbox/${id}`).length === 0,
    )
    const isLimited = workers.some(({ record }) => record.includes('runningMax'))
    if (!isIdle || isLimited) return
    for (const [name, { data, numChildren }] of this.#childrenOf(`${root}/items`))
      assert.ok(running.has(name) || numChildren > 0 || textOf(data).includes('delayMs'), `${name} is forgotten`)
  }

  get #isPaused(): boolean {
    return this.#tree.find(`${root}/paused`) !== undefined
  }

  #pause(): void {
    const path = `${root}/paused`
    if (this.#isPaused) this.#write({ type: 'delete', path, version: -1 })
    else if (this.#random.chance(0.3)) this.#write({ type: 'create', path, data: undefined, mode: 'persistent' })
  }

  /** Drains the queue by completing all remaining jobs. */
  finish(): void {
    if (this.#master !== undefined) this.#changeMaster()
    if (this.#isPaused) this.#pause()
    // From feature level 5 on, a job that no worker may read never completes, so open the ACLs.
    for (const [name] of this.level >= 5 ? this.#childrenOf(`${root}/items`) : [])
      this.#write({
        type: 'setAcl',
        path: `${root}/items/${name}`,
        acl: [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }],
        version: -1,
      })
    this.#register(this.#open(), 'last', { name: 'last', capacity: 100, takesJobs: true })
    for (let turns = 0; this.#waiting.size > 0; turns += 1) {
      assert.ok(turns < 200, `${[...this.#waiting].join()} never end`)
      this.#clockMs += 5000
      this.#look()
      for (const [worker, session] of this.#workers) {
        const own = this.#assignments.filter((one) => one.worker === worker)
        const end = own.map(({ name, token }) => ({ name, token, outcome: 'done', data: bytes('{}'), keptMs: 10 }))
        const { ended } = this.#decide({ worker, end }, session)
        for (const [index, { name }] of end.entries()) if (ended[index] === true) this.#waiting.delete(name)
      }
    }
  }
}

const textOf = (data: Uint8Array | undefined): string => new TextDecoder().decode(data)

describe('the job dispatcher @slow', () => {
  it('produces the same results as release 0.2.0 at feature level 4', () => {
    const digests = [1, 2, 3, 4].map((seed) => {
      const walk = new Walk(seed, 4)
      for (let step = 0; step < 300; step += 1) walk.step()
      walk.finish()
      return walk.transcript.digest('hex').slice(0, 16)
    })
    // Recorded by running these walks against the sources of 0.2.0. A change to the walk at level 4 needs a new
    // recording from that release.
    assert.deepEqual(digests, ['79d60e3c8d46ad07', '53bbc2706e82cf9a', '0ee1522b39f91585', '69cfc2b82e721f95'])
  })

  it('keeps replicas identical and never duplicates or loses a job, even across the upgrade to feature level 5', () => {
    const walks = Number(process.env['WALKS'] ?? 5)
    const first = firstSeed()
    let done = 0
    let given = 0
    for (let seed = first; seed < first + walks; seed += 1) {
      // Half of the walks at each level have small thresholds.
      using thresholds = thresholdsOf(seed >> 1)
      const walk = new Walk(seed, seed % 2 === 0 ? 4 : 5)
      walk.hasSmallThresholds = thresholds !== undefined
      try {
        for (let step = 0; step < 500; step += 1) {
          if (step === 80) walk.level = 5
          walk.step()
        }
        walk.finish()
      } catch (error) {
        throw new Error(`walk ${seed}`, { cause: error })
      }
      done += walk.done
      given += walk.given
    }
    assert.ok(given > 10 * walks, `only ${given} assignments had their job with them`)
    assert.ok(done > 10 * walks, `only ${done} jobs were done`)
  })
})
