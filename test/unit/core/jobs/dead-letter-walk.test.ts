/**
 * Random walks through the dead letters of several queues, under a quota and memory pressure. Few ids are used, so most
 * dead letters are set aside. Replicas that are restored from snapshots must agree with one that applies every entry.
 */
import assert from 'node:assert/strict'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import { keyIn } from '../../../../lib/core/jobs/records/step-records.ts'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import type { Operation, Pressure, TreeRequest } from '../../../../lib/core/tree/operation.ts'
import { limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { encodeRecords, readRecords } from '../../../../lib/wire/stored.ts'
import { firstSeed } from '../../../support/seeds.ts'
import { bytes, passwordHash } from '../tree/fixture.ts'

const roots = ['/shop/jobs/b', '/shop/jobs/a', '/shop/jobs/c', '/jobs/d']
const week = 604_800_000
const session = sessionIdFrom(1n)
const pressure: Pressure = { isFull: false, includesShortQueues: false, budget: 'the budget' }

const json = (record: object): Uint8Array => bytes(JSON.stringify(record))

function restored(state: ReplicatedState): ReplicatedState {
  const frozen = state.freeze()
  const restoration = new TreeRestoration()
  while (!frozen.isDone) readRecords(encodeRecords(frozen.take(1e6)), restoration)
  return new ReplicatedState(restoration.finish())
}

class Walk {
  readonly reached = new Set<string>()
  readonly #random: Random
  readonly #state = new ReplicatedState()
  #other = new ReplicatedState()
  /** When each job failed, by key. */
  readonly #failedAt = new Map<string, number>()
  /** The keys of the jobs that have recorded a step. */
  readonly #withSteps = new Set<string>()
  #pressure: Pressure | undefined
  #entries = 0
  #clockMs = 0

  constructor(seed: number) {
    this.#random = new Random(seed, 'dead letter walk')
    this.#apply({ type: 'createSession', session, passwordHash, timeoutMs: 1000 })
    for (const root of roots) {
      this.#create(root)
      this.#command(root, 'register', 'w', json({ takesJobs: true, runsSteps: true }))
    }
    this.#create(limitsPathOf('/shop'), bytes('countHardLimit=80'))
  }

  #apply(request: TreeRequest): void {
    this.#entries += 1
    const clockMs = this.#clockMs
    const stamp = { zxid: zxidOf(1, this.#entries), timeMs: 1e12 + clockMs, clockMs, pressure: this.#pressure }
    const [own, other] = [this.#state, this.#other].map((replica) => {
      const { result, changes } = replica.apply({ ...stamp, ended: replica.tree.takeEnded(clockMs) }, request)
      return { result, changes: changes.map(({ type, path }) => `${type} ${path}`), history: replica.history }
    })
    assert.deepEqual(other, own)
  }

  #write(operation: Operation): void {
    const cxid = this.#entries
    this.#apply({ type: 'write', session, generation: 1, cxid, answeredThrough: cxid - 1, operation })
  }

  #create(path: string, data?: Uint8Array): void {
    this.#write({ type: 'create', path, data, mode: 'persistent', parents: true })
  }

  #decide(path: string, parts: Partial<DecisionRequest<'jobs'>>): void {
    const request = { of: 'jobs', add: [], worker: 'w', end: [], acceptsRejections: true, ...parts } as const
    this.#write({ type: 'decide', path, request })
  }

  #command(path: string, action: string, name: string, data: Uint8Array = bytes('')): void {
    const commands = [{ action, name, czxid: 0n, key: '', data }]
    this.#write({ type: 'decide', path, request: { of: 'jobCommands', commands } })
  }

  #namesIn(path: string): readonly string[] {
    return this.#state.tree.find(path)?.childNames() ?? []
  }

  #keyAt(path: string): string {
    return keyIn(this.#state.tree.find(path)?.data)
  }

  #keysIn(path: string): string[] {
    return this.#namesIn(path).map((name) => this.#keyAt(`${path}/${name}`))
  }

  #newKey(): string {
    return this.#entries.toString(16).padStart(32, '0')
  }

  /** Fails the queue's running jobs, some of them after a step. */
  #fail(root: string): void {
    for (const name of this.#namesIn(`${root}/inbox/w`)) {
      const key = this.#keyAt(`${root}/items/${name}`)
      const token = this.#state.tree.existing(`${root}/inbox/w/${name}`).czxid
      const report = (outcome: string, record: object): void =>
        this.#decide(root, { end: [{ name, token, outcome, data: json(record), keptMs: 0 }] })
      if (this.#random.chance(0.5)) report('record', { kind: 'step', name: 's' })
      if (this.#state.tree.find(`${root}/steps/${name}@${key}`) !== undefined) this.#withSteps.add(key)
      report('failed', { czxid: '1' })
      this.#failedAt.set(key, this.#clockMs)
    }
  }

  #operate(root: string): void {
    const names = this.#namesIn(`${root}/failed`)
    if (names.length === 0) return
    const name = this.#random.pick(names)
    const action = this.#random.pick(['cancel', 'retry', 'correct'])
    this.#failedAt.delete(this.#keyAt(`${root}/failed/${name}`))
    if (action === 'correct') this.#command(root, 'retry', name, json({ key: this.#newKey() }))
    else this.#command(root, action, name)
  }

  /** Only old dead letters vanish, and a job has its steps for exactly as long as it exists. */
  #check(): void {
    const present = new Set(roots.flatMap((root) => this.#keysIn(`${root}/failed`)))
    for (const [key, at] of this.#failedAt) {
      if (present.has(key)) continue
      assert.ok(this.#clockMs >= at + week, `the dead letter ${key} is lost`)
      this.#failedAt.delete(key)
      this.reached.add(this.#pressure === undefined ? 'a removal for the quota' : 'a removal for room')
    }
    for (const root of roots) {
      while (this.#state.deciders.jobs.due(this.#clockMs).includes(root))
        this.#apply({ type: 'reap', path: root, czxid: zxidOf(0, 0) })
      const owners = [...this.#keysIn(`${root}/items`), ...this.#keysIn(`${root}/failed`)]
      const histories = this.#namesIn(`${root}/steps`).map((name) => name.slice(-32))
      assert.deepEqual(histories.sort(), owners.filter((key) => this.#withSteps.has(key)).sort())
      if (this.#namesIn(`${root}/failed`).some((name) => histories.includes(name.slice(-32))))
        this.reached.add('steps that were set aside')
    }
  }

  /** One entry removes dead letters for the quota and for room. Only one replica has been short of room before. */
  removeForBothReasons(): void {
    const submit = (root: string, count: number): void => {
      const job = { data: bytes(`{"key":"${this.#newKey()}"}\n`), replaces: false, keptMs: 0 }
      this.#decide(root, { add: Array.from({ length: count }, (_, index) => ({ ...job, name: `${index}` })) })
    }
    const failing = ['/shop/jobs/a', '/jobs/d']
    for (const root of failing) {
      submit(root, 1)
      this.#fail(root)
      this.#clockMs += 1
    }
    this.#pressure = pressure
    this.#create('/other')
    this.#other = restored(this.#state)
    this.#clockMs += week
    submit('/shop/jobs/b', 40)
    for (const root of failing) assert.deepEqual(this.#namesIn(`${root}/failed`), [])
  }

  step(): void {
    const random = this.#random
    const root = random.pick(roots)
    // The clock rarely advances, so that the dead letters of different queues have the same age.
    if (random.chance(0.05)) this.#clockMs += week / 2
    this.#pressure = random.chance(0.02) ? pressure : undefined
    const job = { name: random.pick(['ann', 'bob']), data: bytes(`{"key":"${this.#newKey()}"}\n`) }
    if (random.chance(0.7)) this.#decide(root, { add: [{ ...job, replaces: false, keptMs: 0 }] })
    else if (random.chance(0.65)) this.#operate(root)
    else this.#create(`/shop/${random.between(0, 20)}`)
    this.#fail(root)
    this.#check()
    if (random.chance(0.1)) this.#other = restored(random.pick([this.#state, this.#other]))
  }
}

describe('the dead letters of several job queues @slow', () => {
  it('are removed alike on a restored replica if a quota and a budget run low in the same entry', () => {
    new Walk(1).removeForBothReasons()
  })

  it('are removed alike on all replicas, only when they are old, and together with their steps', () => {
    const reached = new Set<string>()
    const first = firstSeed()
    for (let seed = first; seed < first + Number(process.env['WALKS'] ?? 3); seed += 1) {
      const walk = new Walk(seed)
      try {
        for (let step = 0; step < 500; step += 1) walk.step()
      } catch (error) {
        throw new Error(`walk ${seed}`, { cause: error })
      }
      for (const situation of walk.reached) reached.add(situation)
    }
    assert.deepEqual([...reached].sort(), [
      'a removal for room',
      'a removal for the quota',
      'steps that were set aside',
    ])
  })
})
