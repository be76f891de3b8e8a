/**
 * Tells a signal that was sent to the whole process group from one that only the CLI process received. The command has
 * received the first kind itself, so only the second kind is forwarded.
 *
 * A group signal also reaches the keeper, which reports each signal to the CLI process. The CLI process acknowledges
 * the report after it has handled its own pending signals. Messages keep their order, so its request to forward the
 * same signal arrives before the acknowledgement, however long either process was stalled.
 */
import { setImmediate, setTimeout } from '../../../lib/system/ambient.ts'

/** The time allowed for a sender that signals processes one by one, as systemd does, to reach the other process. */
const senderMs = 20

/** Runs `callback` once this process has handled the signals that were sent along with the current event. */
export function afterPendingSignals(callback: () => void): void {
  // After a stall, timers run before pending signals are read. An immediate runs after both.
  setTimeout(() => setImmediate(callback), senderMs)
}

/** The keeper's record of the signals that it has received. */
export class GroupSignals {
  readonly #counts = new Map<NodeJS.Signals, { received: number; acknowledged: number }>()

  noteReceived(signal: NodeJS.Signals): void {
    this.#countOf(signal).received += 1
  }

  noteAcknowledged(signal: NodeJS.Signals): void {
    this.#countOf(signal).acknowledged += 1
  }

  /** Handles a request to forward `signal`: calls `forward` unless this process has received the same signal. */
  unlessReceived(signal: NodeJS.Signals, forward: () => void): void {
    const count = this.#countOf(signal)
    const { acknowledged } = count
    afterPendingSignals(() => {
      if (count.received === acknowledged) forward()
    })
  }

  #countOf(signal: NodeJS.Signals): { received: number; acknowledged: number } {
    const count = this.#counts.get(signal) ?? { received: 0, acknowledged: 0 }
    this.#counts.set(signal, count)
    return count
  }
}
