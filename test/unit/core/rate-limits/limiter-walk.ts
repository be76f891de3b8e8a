/**
 * A random walk through rate limits, in the state machine alone. Three replicas apply the same entries, and two of them
 * are repeatedly replaced by restored snapshots. A plain list of all permits is the model: no period exceeds the limit,
 * and no available permit is denied.
 */
import assert from 'node:assert/strict'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import type { DecisionAnswer, DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import type { Operation, TreeRequest } from '../../../../lib/core/tree/operation.ts'
import { formatLimits, limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { encodeRecords } from '../../../../lib/wire/stored.ts'
import { decodeRecords } from '../../../support/records.ts'

const path = '/limits/x'
const fixedPath = '/limits/fixed'
const countedPath = '/counted/x'
/** The hard limit on keys in the quota above the limit's path. */
const keysMax = 5
const names = ['ann', '\ufeffann', '%C3%A9%2F..', '\u4e00'.repeat(16_000)]
/** Keys that are not valid node names. The snapshot encoding would merge the first two. */
const invalidKeys = ['a\ud83d', 'a\ud83e', '', 'a/b', '..', 'a\0']
const session = sessionIdFrom(1n)

/** Permits that the state machine granted or a legacy client recorded. Times are on the log clock. */
interface Use {
  readonly at: number
  readonly uses: number
  /** The maximum time for which the permits count. */
  readonly countsMs: number
  /** Identifies the grant. Undefined for permits of a legacy client. */
  readonly grant: { readonly serial: number; readonly end: number } | undefined
  /** Whether the permits were refunded after their expiry, in which case they may count slightly longer. */
  isBack?: boolean
}

interface FixedWindow {
  readonly end: number
  used: number
}

/** The replicas, and the log that they apply. */
class Replicas {
  #all = [new ReplicatedState(), new ReplicatedState(), new ReplicatedState()]
  #counter = 0
  #cxid = 0
  clockMs = 0

  constructor() {
    this.#apply({ type: 'createSession', session, passwordHash: new Uint8Array(32), timeoutMs: 1000 })
  }

  /** The leader's wall clock. */
  get timeMs(): number {
    return 1_700_000_000_000 + this.clockMs
  }

  has(node: string): boolean {
    return this.#all[0]?.tree.find(node) !== undefined
  }

  /** The permits in a key's legacy node, as a legacy client reads them: time ranges with their counts. */
  notedIn(node: string): [from: number, until: number, uses: number][] {
    const found = this.#all[0]?.tree.find(node)
    if (found?.data === undefined) return []
    const { slices, last } = JSON.parse(new TextDecoder().decode(found.data))
    return [...slices, [found.mtime, found.mtime + last[0], last[1]]]
  }

  write(operation: Operation): unknown {
    this.#cxid += 1
    const numbers = { generation: 1, cxid: this.#cxid, answeredThrough: this.#cxid - 1 }
    return this.#apply({ type: 'write', session, ...numbers, operation })
  }

  limit(at: string, request: Omit<DecisionRequest<'limit'>, 'of'>): DecisionAnswer<'limit'> {
    const result = this.write({ type: 'decide', path: at, request: { of: 'limit', ...request } })
    return (result as { answer: DecisionAnswer<'limit'> }).answer
  }

  restoreSome(isOne: boolean): void {
    const [first, , last] = this.#all as [ReplicatedState, ReplicatedState, ReplicatedState]
    this.#all = [first, restored(first), isOne ? last : restored(first)]
  }

  #apply(request: TreeRequest): unknown {
    this.#counter += 1
    const stamp = { zxid: zxidOf(1, this.#counter), timeMs: this.timeMs, clockMs: this.clockMs }
    // Replicas evict expired keys at different times.
    const eager = this.#all[this.#counter % 2] as ReplicatedState
    eager.deciders.limit.evictExpired(this.clockMs, this.#counter % 3, eager.tree)
    const [first, ...others] = this.#all.map((one) => [one.apply(stamp, request).result, one.history])
    for (const other of others) assert.deepEqual(other, first, 'replicas differ')
    return first?.[0]
  }
}

function restored(state: ReplicatedState): ReplicatedState {
  const frozen = state.freeze()
  const restoration = new TreeRestoration()
  while (!frozen.isDone) for (const record of decodeRecords(encodeRecords(frozen.take(10_000)))) restoration.add(record)
  return new ReplicatedState(restoration.finish())
}

/** Runs a walk, and returns how often each kind of event occurred. */
export function walkLimits(seed: number, steps: number): Readonly<Record<string, number>> {
  const random = new Random(seed, 'limits')
  const chance = (part: number): boolean => random.chance(part)
  const below = (max: number): number => Math.floor(random.random() * max)
  const log = new Replicas()
  const totals = {
    granted: 0,
    refused: 0,
    givenBack: 0,
    resets: 0,
    restored: 0,
    fixed: 0,
    earlier: 0,
    full: 0,
    quotas: 0,
    otherPeriods: 0,
    invalid: 0,
  }
  const perMs = random.pick([100, 1000, 60_000, 86_400_000])
  const limit = random.pick([1, 3, 16, 20, 200])
  /** With one call at a time, a key gets more expiry times than its list stores exactly. */
  const callsMax = random.pick([1, 5])
  const pace = random.pick([0.5, 3])
  const lateMs = chance(0.5) ? 0 : Math.ceil(perMs / 32)
  const common = { limit, perMs, lateMs, uses: 1, isFixed: false, items: [], back: [] }
  const hasEarlier = chance(0.3)
  if (hasEarlier)
    for (const node of ['/limits', path]) log.write({ type: 'create', path: node, data: undefined, mode: 'persistent' })
  const used = new Map<string, Use[]>(names.map((name) => [name, []]))
  /** Grants from before a reset. Refunding them must have no effect. */
  const void_: { key: string; serial: number; end: number; uses: number }[] = []
  const windows = new Map<string, FixedWindow>()
  const countingOf = (key: string): Use[] =>
    (used.get(key) as Use[]).filter(({ at, countsMs }) => at + countsMs > log.clockMs)

  const take = (): void => {
    const items = names.filter(() => chance(0.5)).map((key) => ({ key, calls: 1 + below(Math.min(limit, callsMax)) }))
    const uses = limit > 1 && chance(0.2) ? 2 : 1
    const own = limit > 3 && chance(0.1) ? limit - 2 : limit
    const answer = log.limit(path, { ...common, limit: own, uses, items })
    for (const [index, { key, calls }] of items.entries()) {
      const list = used.get(key) as Use[]
      const granted = answer.items[index]?.granted as number
      // The permits that were used within the last period, or may still be used.
      const within = list.filter((one) => one.isBack !== true && one.at + perMs > log.clockMs)
      const sum = within.reduce((all, one) => all + one.uses, 0)
      assert.ok(granted === 0 || sum + granted * uses <= own, `${sum} + ${granted * uses} uses of ${own}`)
      const counting = countingOf(key)
      const count = counting.reduce((all, one) => all + one.uses, 0)
      assert.ok(
        granted === calls || count + (granted + 1) * uses > own,
        `${key} is refused, though ${count} + ${granted * uses} of ${own} count`,
      )
      // Beyond 16 expiry times, they are rounded up to 1/32 of the period.
      const countsMs = perMs + lateMs + (counting.length < 16 ? 0 : Math.ceil(perMs / 32))
      const grant = { serial: answer.serial, end: answer.end }
      for (let at = 0; at < granted; at += 1) list.push({ at: log.clockMs, uses, countsMs, grant })
      totals.granted += granted
      totals.refused += calls - granted
    }
  }
  const giveBack = (): void => {
    const key = random.pick(names)
    const list = used.get(key) as Use[]
    const grants = list.filter(({ isBack, grant }) => isBack !== true && grant !== undefined)
    const one = grants[below(grants.length)]
    if (one?.grant === undefined) return
    log.limit(path, { ...common, back: [{ key, ...one.grant, uses: one.uses }] })
    if (one.grant.end > log.clockMs) list.splice(list.indexOf(one), 1)
    else one.isBack = true
    totals.givenBack += 1
  }
  const giveBackVoid = (): void => {
    const back = void_.splice(chance(0.8) ? -1 : below(void_.length), 1)
    log.limit(path, { ...common, back })
  }
  const reset = (): void => {
    const key = random.pick(names)
    for (const { isBack, grant, uses } of used.get(key) as Use[])
      if (isBack !== true && grant !== undefined) void_.push({ key, ...grant, uses })
    used.set(key, [])
    log.limit(path, { ...common, back: [{ key, serial: 0, end: 0, uses: 0 }] })
    totals.resets += 1
  }
  /** Consumes from a fixed window, which starts with a key's first permit and expires as a whole. */
  const takeFixed = (): void => {
    const key = random.pick(names)
    const calls = 1 + below(4)
    const answer = log.limit(fixedPath, { ...common, isFixed: true, items: [{ key, calls }] })
    const open = windows.get(key)
    const window = open !== undefined && log.clockMs < open.end ? open : { end: answer.end, used: 0 }
    const expected = Math.min(calls, limit - window.used)
    assert.deepEqual([answer.items[0]?.granted, answer.items[0]?.left], [expected, limit - window.used - expected])
    window.used += expected
    windows.set(key, window)
    totals.fixed += expected
  }
  const otherPeriods = new Map<string, number[]>()
  /**
   * Consumes under one of many periods that share a name. Each limit must hold for its own grants, regardless of the
   * other periods.
   */
  const takeInOtherPeriod = (): void => {
    const key = random.pick(names.slice(2))
    const ownMs = Math.ceil(perMs * 1.5 ** (below(10) - 5))
    const request = { ...common, limit: 2, perMs: ownMs, lateMs: below(perMs), items: [{ key, calls: 1 }] }
    if (log.limit('/limits/periods', request).items[0]?.granted !== 1) return
    const times = (otherPeriods.get(`${ownMs} ${key}`) ?? []).filter((at) => at + ownMs > log.clockMs)
    assert.ok(times.length < 2, `a third grant within ${ownMs} ms`)
    otherPeriods.set(`${ownMs} ${key}`, [...times, log.clockMs])
    totals.otherPeriods += 1
  }
  const takeInvalid = (): void => {
    const key = random.pick(invalidKeys)
    const part = chance(0.5) ? { items: [{ key, calls: 1 }] } : { back: [{ key, serial: 0, end: 0, uses: 1 }] }
    const result = log.write({ type: 'decide', path, request: { of: 'limit', ...common, ...part } })
    assert.equal((result as { code?: string }).code, 'COORD_BAD_ARGUMENTS')
    totals.invalid += 1
  }
  const quota = new TextEncoder().encode(formatLimits({ hardCount: keysMax }))
  const inner = limitsPathOf(countedPath)
  log.write({ type: 'create', path: limitsPathOf('/counted'), data: quota, mode: 'persistent', parents: true })
  const counted = new Map<string, number>()
  /** Consumes under a quota on keys. Expired keys must not count, whether or not they have been evicted. */
  const takeCounted = (): void => {
    const items = [...new Set([1, 2, 3].map(() => `${below(3 * keysMax)}`))].map((key) => ({ key, calls: 1 }))
    const answer = log.limit(countedPath, { ...common, isFixed: true, items })
    for (const [index, { key }] of items.entries()) {
      for (const [other, end] of counted) if (end <= log.clockMs) counted.delete(other)
      const isFull = !log.has(inner) && !counted.has(key) && counted.size >= keysMax
      const { granted, left = 0 } = answer.items[index] ?? {}
      assert.equal(granted === 0 && left > 0, isFull, `${counted.size} keys`)
      if (isFull) totals.full += 1
      else if (!counted.has(key)) counted.set(key, answer.end)
    }
  }
  /** Toggles a nested quota with ample room. Its keys do not count towards the enclosing quota. */
  const changeQuotas = (): void => {
    const data = new TextEncoder().encode(formatLimits({ hardCount: 1_000_000 }))
    const node = { path: inner, data, mode: 'persistent', parents: true } as const
    if (chance(0.5)) log.write({ type: 'setData', path: limitsPathOf('/counted'), data: quota, version: -1 })
    else log.write(log.has(inner) ? { type: 'delete', path: inner, version: -1 } : { type: 'create', ...node })
    totals.quotas += 1
  }
  /** Records permits in a key's node as a legacy client does, preserving the permits that are already there. */
  const noteEarlier = (): void => {
    const key = random.pick(names)
    const uses = 1 + below(3)
    const node = `${path}/${key}`
    const known = log.notedIn(node).filter(([, until]) => until + perMs > log.timeMs)
    if (known.reduce((all, [, , count]) => all + count, 0) + uses > limit) return
    // Use a fractional time, as monotonic clocks produce.
    const validMs = perMs / 10 + 0.25
    const data = new TextEncoder().encode(JSON.stringify({ perMs, slices: known, last: [validMs, uses] }))
    if (log.has(node)) log.write({ type: 'setData', path: node, data, version: -1 })
    else log.write({ type: 'create', path: node, data, mode: 'persistent-ttl', ttlMs: perMs + 10_000 })
    used.get(key)?.push({ at: log.clockMs + validMs, uses, countsMs: perMs, grant: undefined })
    totals.earlier += uses
  }
  for (let step = 0; step < steps; step += 1) {
    if (chance(0.5)) log.clockMs += chance(pace / 30) ? below(perMs) : below(Math.ceil((pace * perMs) / limit))
    const kind = random.random()
    if (kind < 0.05) {
      log.restoreSome(chance(0.5))
      totals.restored += 1
    } else if (kind < 0.12) giveBack()
    else if (kind < 0.14) reset()
    else if (kind < 0.18 && void_.length > 0) giveBackVoid()
    else if (kind < 0.22) takeFixed()
    else if (kind < 0.27 && hasEarlier) noteEarlier()
    else if (kind < 0.35) takeCounted()
    else if (kind < 0.37) changeQuotas()
    else if (kind < 0.5) takeInOtherPeriod()
    else if (kind < 0.51) takeInvalid()
    else take()
  }
  return totals
}
