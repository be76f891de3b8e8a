/**
 * The children of a queue's `limits` node, from feature level 12 on. A group's name is percent-encoded.
 *
 *     queue            the queue's limits, and the defaults of its groups
 *     limits-<group>   a group's own limits
 *     pause-<group>    exists while the group is paused
 *     hold-<group>     a TTL node that `run.retryAfter` has asked for
 */
import { recordIn } from './records.ts'

/** At most `limit` starts in any `perMs` milliseconds. */
export interface JobRate {
  /** The number of starts. */
  readonly limit: number
  /** The length of the period. */
  readonly perMs: number
}

export interface LimitsRecord {
  readonly rate?: JobRate | undefined
  readonly ratePerGroup?: JobRate | undefined
  readonly sizeMax?: number | undefined
  readonly sizeMaxPerGroup?: number | undefined
}

/** The maximum number of jobs in a queue. A backlog must not exhaust the memory that locks and sessions also need. */
export const jobsMax = 100_000

/**
 * The size from which a group without a size limit rejects jobs that have an order key. One dead letter would otherwise
 * let its successors fill the queue or the memory. Without a group, the limit applies to each key. At feature level
 * 12, the lower count keeps the last tenth of a queue from several such groups.
 */
export const orderedBacklogMax: Readonly<Record<'count' | 'countIfCrowded' | 'bytes', number>> = {
  count: 10_000,
  countIfCrowded: 1000,
  bytes: 32 * 2 ** 20,
}

export const queueLimitsName = 'queue'

export type LimitKind = 'limits' | 'pause' | 'hold'

export const limitNameOf = (kind: LimitKind, group: string): string =>
  `${kind}-${encodeURIComponent(group.toWellFormed())}`

/** Returns undefined for a node of another program. */
export function parseLimitName(name: string): { readonly kind: LimitKind; readonly group: string } | undefined {
  const [, kind, encoded = ''] = /^(limits|pause|hold)-(.+)$/.exec(name) ?? []
  try {
    const group = decodeURIComponent(encoded)
    return kind !== undefined && limitNameOf(kind as LimitKind, group) === name
      ? { kind: kind as LimitKind, group }
      : undefined
  } catch {
    return undefined
  }
}

const countIn = (value: unknown): number | undefined =>
  Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : undefined

function rateIn(value: unknown): JobRate | undefined {
  const fields = Object(value) as Readonly<Record<string, unknown>>
  const [limit, perMs] = [countIn(fields['limit']), countIn(fields['perMs'])]
  return limit === undefined || perMs === undefined ? undefined : { limit, perMs }
}

export function limitsIn(data: Uint8Array | undefined): LimitsRecord {
  const { rate, ratePerGroup, sizeMax, sizeMaxPerGroup } = recordIn(data)
  return {
    rate: rateIn(rate),
    ratePerGroup: rateIn(ratePerGroup),
    sizeMax: countIn(sizeMax),
    sizeMaxPerGroup: countIn(sizeMaxPerGroup),
  }
}
