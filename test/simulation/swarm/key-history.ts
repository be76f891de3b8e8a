/**
 * A linearizability checker for the history of one key of a key-value store. It searches for an order of the calls that
 * respects real time and explains every result. A key with a TTL may disappear at any point after that TTL has passed.
 */

export type KeyCall =
  | { readonly type: 'get' | 'clear' }
  | {
      readonly type: 'set'
      readonly value: number
      readonly ttlMs?: number | undefined
      readonly keepTtl?: boolean | undefined
      readonly ifAbsent?: boolean | undefined
      readonly ifEquals?: number | undefined
    }
  | { readonly type: 'delete'; readonly ifEquals?: number | undefined }
  | { readonly type: 'add'; readonly ttlMs?: number | undefined }

export interface RecordedCall {
  readonly call: KeyCall
  readonly began: number
  /** When the call resolved. Infinity if its outcome is unknown, in which case it may take effect later or never. */
  ended: number
  result?: unknown
}

interface State {
  readonly value: number | undefined
  /** The earliest time at which the key may expire. */
  readonly expiresAt: number
}

const never = Number.POSITIVE_INFINITY
const absent: State = { value: undefined, expiresAt: never }

/** Allows for the drift of the leader's clock, and for the log clock's rounding to milliseconds. */
const earliestExpiry = (began: number, ttlMs: number | undefined): number =>
  ttlMs === undefined ? never : began + ttlMs * 0.999 - 2

/** The sequential specification: returns the next state and the call's result. */
function apply(state: State, { call, began }: RecordedCall): readonly [State, unknown] {
  const { value } = state
  switch (call.type) {
    case 'get':
      return [state, value]
    case 'clear':
      return [absent, undefined]
    case 'delete':
      return (call.ifEquals ?? value) === value ? [absent, value] : [state, undefined]
    case 'set':
      if (call.ifAbsent === true ? value !== undefined : (call.ifEquals ?? value) !== value) return [state, false]
      if (call.keepTtl === true && value !== undefined) return [{ ...state, value: call.value }, true]
      return [{ value: call.value, expiresAt: earliestExpiry(began, call.ttlMs) }, true]
    case 'add':
      if (value === undefined) return [{ value: 1, expiresAt: earliestExpiry(began, call.ttlMs) }, 1]
      return [{ ...state, value: value + 1 }, value + 1]
  }
}

export function isLinearizable(history: readonly RecordedCall[]): boolean {
  const failed = new Set<string>()
  const search = (done: bigint, state: State): boolean => {
    const id = `${done} ${state.value} ${state.expiresAt}`
    if (failed.has(id)) return false
    const open = [...history.entries()].filter(([index]) => ((done >> BigInt(index)) & 1n) === 0n)
    // The next call must take effect before any other open call has ended.
    const latest = Math.min(...open.map(([, { ended }]) => ended))
    if (latest === never) return true
    for (const [index, recorded] of open) {
      if (recorded.began > latest) continue
      for (const before of state.expiresAt <= latest ? [state, absent] : [state]) {
        const [after, result] = apply(before, recorded)
        // A call with an unknown outcome and no effect explains nothing.
        const fits = recorded.ended === never ? after !== before : result === recorded.result
        if (fits && search(done | (1n << BigInt(index)), after)) return true
      }
    }
    failed.add(id)
    return false
  }
  return search(0n, absent)
}
