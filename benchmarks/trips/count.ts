/**
 * Counts what an operation costs in the protocol, with one member and its remote clients on the virtual clock. The counts
 * are the same in every run, and include the background work that the operation causes.
 */
import { type Client, type Coord, setWarningHandler } from '../../lib/index.ts'
import type { CallFrame, ItemFrame } from '../../lib/remote/protocol/protocol.ts'
import { VirtualFleet } from '../../test/behaviour/remote-clients/fleet.ts'
import { lanes } from '../breadth/load.ts'

/** Per operation. */
export interface Counts {
  /** The clients' calls, including the pulls of streams. */
  readonly calls: number
  /** The round trips in sequence until the operation has finished. Time without traffic does not count. */
  readonly trips: number
  readonly entries: number
}

export interface Tools {
  readonly coord: Coord<unknown>
  /** Connects another remote client. */
  readonly client: () => Client
  readonly sleep: (ms: number) => Promise<void>
  /** Runs a part of a lone operation without counting it. */
  readonly uncounted: (action: () => Promise<unknown>) => Promise<void>
}

export type Operation = (index: number, lane: number) => Promise<unknown>

export interface Row {
  readonly prepare: (tools: Tools) => Operation | Promise<Operation>
  /** The number of operations that are counted. */
  readonly count: number
  readonly warmUps?: number
  /** The number of operations in flight. */
  readonly width?: number
  /** How many of them can proceed at once. With a lock's 1, `trips` is the distance between two grants. */
  readonly permits?: number
}

/** Background work is counted for this long after the last operation. */
export const settleMs = 150
const delayMs = { min: 0.5, max: 0.5 }
/** No ping is sent while an operation runs. */
const clientOptions = { valueEncoding: 'json', sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000 } as const

/** `onCall` receives the kind of each counted call. */
export async function countRow(row: Row, onCall?: (kind: string) => void): Promise<Counts> {
  const { count, width = 1, permits = width, warmUps = Math.max(4, width) } = row
  await using fleet = await VirtualFleet.start({ members: 1, delayMs, join: { valueEncoding: 'json' } })
  const meter = new Meter(fleet, onCall)
  const operation = await fleet.until(Promise.resolve(row.prepare(meter.tools)))
  await fleet.until(lanes(warmUps, width, operation))
  await fleet.advance(settleMs)
  meter.start()
  await fleet.until(lanes(count, width, (index, lane) => operation(warmUps + index, lane)))
  const trips = meter.trips * permits
  await fleet.advance(settleMs)
  meter.stop()
  const each = (total: number): number => Number((total / count).toFixed(2))
  return { calls: each(meter.calls), trips: each(trips), entries: each(meter.entries) }
}

export async function countRows(rows: ReadonlyMap<string, Row>): Promise<Record<string, Counts>> {
  const counted: Record<string, Counts> = {}
  setWarningHandler(() => {})
  try {
    for (const [name, row] of rows)
      counted[name] = await countRow(row).catch((cause) => Promise.reject(new Error(`${name} failed`, { cause })))
  } finally {
    setWarningHandler(undefined)
  }
  return counted
}

class Meter {
  calls = 0
  trips = 0
  entries = 0
  readonly tools: Tools
  readonly #fleet: VirtualFleet
  /** Set while the meter counts. */
  #firstZxid: bigint | undefined
  #lastTripAt = Number.NEGATIVE_INFINITY

  constructor(fleet: VirtualFleet, onCall?: (kind: string) => void) {
    this.#fleet = fleet
    const misspeak = (frame: CallFrame): CallFrame => {
      if (this.#firstZxid === undefined) return frame
      this.calls += frame.calls.length
      for (const call of frame.calls) onCall?.(kindOf(call))
      return frame
    }
    const misread = (frame: ItemFrame): ItemFrame => {
      // What arrives less than a round trip after the last counted frame has travelled beside it.
      if (this.#firstZxid === undefined || frame.items.length === 0 || fleet.now - this.#lastTripAt < 0.9) return frame
      this.#lastTripAt = fleet.now
      this.trips += 1
      return frame
    }
    this.tools = {
      coord: fleet.machine.coord as Coord<unknown>,
      client: () => fleet.connect({ ...clientOptions, misspeak, misread }).client,
      sleep: (ms) => fleet.sleep(ms),
      uncounted: async (action) => {
        const wasCounting = this.#firstZxid !== undefined
        this.stop()
        await action()
        await fleet.sleep(settleMs)
        if (wasCounting) this.start()
      },
    }
  }

  start(): void {
    this.#firstZxid = this.#zxid
  }

  stop(): void {
    this.entries += Number(this.#zxid - (this.#firstZxid ?? this.#zxid))
    this.#firstZxid = undefined
  }

  get #zxid(): bigint {
    return this.#fleet.machine.member?.state.lastZxid ?? 0n
  }
}

function kindOf(call: CallFrame['calls'][number]): string {
  if (call.kind === 'read') return `read ${call.read.type}`
  if (call.kind !== 'write') return call.kind
  const { type, request } = call.operation as { readonly type: string; readonly request?: { readonly of?: string } }
  return `write ${request?.of ?? type}`
}
