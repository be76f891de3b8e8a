/** A session's completed `sync` calls that wait for the archive. They have left its queue, so they delay no other call. */
import type { CallResult, SessionCall } from '../../ports/session-link.ts'
import type { ReadContext } from './session-reads.ts'

type SyncCall = Extract<SessionCall, { kind: 'sync' }>

/** Called once for each call. `result` is undefined if the wait was cancelled. */
type OnEnded = (call: SyncCall, result: CallResult | undefined) => void

interface Wait {
  readonly call: SyncCall
  cancel?: (() => void) | undefined
}

export class ArchiveWaits {
  readonly #waits = new Map<number, Wait>()
  readonly #onEnded: OnEnded

  constructor(onEnded: OnEnded) {
    this.#onEnded = onEnded
  }

  add(call: SyncCall, replica: ReadContext['replica']): void {
    const wait: Wait = { call }
    this.end(call.id)
    this.#waits.set(call.id, wait)
    wait.cancel = replica.awaitArchive?.({
      yields: call.archive === 'unlessFailing',
      settle: (error) => this.end(call.id, error === undefined ? { type: 'done' } : { type: 'error', ...error }),
    })
  }

  end(id: number, result?: CallResult): void {
    const wait = this.#waits.get(id)
    if (wait === undefined) return
    this.#waits.delete(id)
    wait.cancel?.()
    this.#onEnded(wait.call, result)
  }

  /** Cancels all waits, and returns the ids of their calls. */
  cancelAll(): number[] {
    const ids = [...this.#waits.keys()]
    for (const id of ids) this.end(id)
    return ids
  }
}
