/**
 * Repeats an idempotent request that fails or is slow, and takes the first result. At most two requests are pending: the
 * oldest, which may merely be slow, and the latest repetition.
 */

import { type BackoffRange, backoffMs } from '../../base/backoff.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import { abortNow, onAbort } from '../../system/aborts.ts'

interface HedgeOptions {
  readonly clock: Clock
  readonly signal: AbortSignal
  /** The limit for all requests together. It also applies if a request ignores its signal. */
  readonly timeoutMs: number
  /** The delay before a pending request is first repeated, or undefined to repeat only failed requests. */
  readonly hedgeMs: number | undefined
  readonly onSuccess?: (durationMs: number, isRepetition: boolean) => void
}

/** A request that has its own timeouts and retries calls `stopHedging`. Its outcome is then the outcome of the call. */
export type HedgedRequest<T> = (signal: AbortSignal, stopHedging: () => void) => Promise<T>

export class NoResponse extends Error {
  constructor(timeoutMs: number) {
    super(`no response within ${timeoutMs} ms`)
  }
}

/** The retries span more than a second, because some stores accept only one write per second and key. */
const retryMs: BackoffRange = { first: 70, max: 1000 }
const retriesMax = 4
const hedgeMsMax = 8000

export async function callHedged<T>(options: HedgeOptions, request: HedgedRequest<T>): Promise<T> {
  const { clock, signal, timeoutMs, hedgeMs, onSuccess } = options
  signal.throwIfAborted()
  const pending = new Set<AbortController>()
  let [hedges, retries] = [0, 0]
  let next: Timer | undefined
  let timeout: Timer | undefined
  let release: (() => void) | undefined
  const abandon = (controller: AbortController | undefined): void => {
    if (controller !== undefined && pending.delete(controller)) abortNow(controller)
  }
  const keepOnly = (kept?: AbortController): void => {
    retries = retriesMax
    next?.cancel()
    timeout?.cancel()
    for (const controller of pending) if (controller !== kept) abandon(controller)
  }
  try {
    return await new Promise<T>((resolve, reject) => {
      const onFailed = (error: unknown): void => {
        if (retries < retriesMax) {
          next?.cancel()
          next = clock.setTimer(backoffMs(retryMs, retries++), () => void send())
        } else if (pending.size === 0) reject(error)
      }
      const send = async (): Promise<void> => {
        const [controller, sentAt, isRepetition] = [new AbortController(), clock.now(), next !== undefined]
        abandon([...pending][1])
        pending.add(controller)
        if (hedgeMs !== undefined)
          next = clock.setTimer(backoffMs({ first: hedgeMs, max: Math.max(hedgeMs, hedgeMsMax) }, hedges), () => {
            hedges += 1
            void send()
          })
        try {
          resolve(await request(controller.signal, () => pending.has(controller) && keepOnly(controller)))
          if (pending.delete(controller)) onSuccess?.(clock.now() - sentAt, isRepetition)
        } catch (error) {
          if (pending.delete(controller)) onFailed(error)
        }
      }
      release = onAbort(signal, () => reject(signal.reason))
      timeout = clock.setTimer(timeoutMs, () => reject(new NoResponse(timeoutMs)))
      void send()
    })
  } finally {
    keepOnly()
    release?.()
  }
}
