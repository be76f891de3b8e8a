/** The key-value workload. The history of every key must be linearizable, and every key with a TTL must expire. */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/index.ts'
import type { KeyValue } from '../../../lib/recipes/index.ts'
import { isLinearizable, type KeyCall, type RecordedCall } from './key-history.ts'
import type { Life, WorkloadFactory } from './workload.ts'

/** The processes move to a new pair of keys at this interval, which keeps each history short enough to search. */
const keyLifeMs = 2_000
const ttlMsMax = 1_500

async function perform(store: KeyValue<number>, key: string, call: KeyCall): Promise<unknown> {
  if (call.type === 'add') return (await store.add(key, 1, { ttlMs: call.ttlMs })).value
  const condition = 'ifEquals' in call && call.ifEquals !== undefined ? { ifEquals: call.ifEquals } : {}
  if (call.type === 'delete') return store.delete(key, condition)
  if (call.type !== 'set') return call.type === 'get' ? store.get(key) : store.clear()
  return store.set(key, call.value, { ttlMs: call.ttlMs, keepTtl: call.keepTtl, ifAbsent: call.ifAbsent, ...condition })
}

export const keyValue: WorkloadFactory = (world) => {
  const { random } = world
  const histories = new Map<string, Set<RecordedCall>>()
  const clears = new Set<RecordedCall>()
  let [lastValue, answered] = [0, 0]

  const draw = (key: string, history: ReadonlySet<RecordedCall>): KeyCall => {
    const seen = [...history].map(({ result }) => result).filter((result) => typeof result === 'number')
    // The digits of a condition are often a prefix or an extension of the value's digits, which must not match.
    const last = seen.at(-1) ?? 1
    const ifEquals = random.chance(0.6) ? random.pick([last, last, Math.floor(last / 10), last * 10]) : undefined
    const ttlMs = key.startsWith('expiring') || random.chance(0.3) ? random.pick([100, 400, ttlMsMax]) : undefined
    if (random.chance(0.003)) return { type: 'clear' }
    const type = random.pick(['get', 'get', 'get', 'set', 'set', 'add', 'add', 'add', 'delete'] as const)
    if (type !== 'set') return type === 'get' ? { type } : type === 'add' ? { type, ttlMs } : { type, ifEquals }
    lastValue += 1_000
    const keepTtl = random.chance(0.3)
    return { type, value: lastValue, ttlMs, keepTtl, ifEquals, ifAbsent: ifEquals === undefined && random.chance(0.5) }
  }

  const lane = async (life: Life): Promise<void> => {
    const store = life.coord.keyValue<number>('swarm')
    while (!world.isEnding) {
      // Late reads of old keys detect lost writes, repeated writes and keys that reappear after a failover.
      const age = random.chance(0.15) ? random.between(1, 8) : 0
      const key = `${random.pick(['expiring', 'mixed'])}/${Math.floor(world.now / keyLifeMs) - age}`
      const own = histories.get(key) ?? new Set()
      histories.set(key, own)
      const call: KeyCall = age > 0 ? { type: 'get' } : draw(key, own)
      const history = call.type === 'clear' ? clears : own
      const recorded: RecordedCall = { call, began: world.now, ended: Number.POSITIVE_INFINITY }
      history.add(recorded)
      try {
        recorded.result = await perform(store, key, call)
        recorded.ended = world.now
        answered += 1
      } catch (error) {
        if (!(error instanceof CoordError)) throw error
        if (error.notApplied) history.delete(recorded)
      }
      await life.sleep(0, 400)
    }
  }

  return {
    run: async (life) => {
      await Promise.all([lane(life), lane(life)])
    },
    settle: async () => {
      const before = answered
      await world.eventually('calls succeed again', () => Promise.resolve(answered > before + 20))
    },
    check: async () => {
      const store = world.observer.keyValue<number>('swarm')
      for (const [key, history] of histories) {
        const began = world.now
        const result = await world.until(store.get(key))
        if (key.startsWith('expiring')) assert.equal(result, undefined, `seed ${world.seed}: ${key} never expired`)
        const all = [...history, ...clears, { call: { type: 'get' }, began, ended: world.now, result } as const]
        if (!isLinearizable(all)) assert.fail(`seed ${world.seed}: ${key} is not linearizable: ${JSON.stringify(all)}`)
      }
    },
  }
}
