/**
 * Forwards `BootstrapLease` calls from the member's worker thread to the main thread. A lease object that is passed
 * directly to `joinEnsemble` cannot be cloned into the worker thread, so it stays in the main thread, and calls to it
 * time out while the main thread is blocked. No forwarding is needed if the lease is exported by the options module
 * (the `thread` option), which the worker thread loads itself.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { messageOf } from '../../base/errors.ts'
import type { BootstrapLease } from '../../ports/bootstrap-lease.ts'
import { onAbort } from '../../system/aborts.ts'

/** The part of the relay that is transferred to the member's thread. */
export interface LeaseEndpoint {
  readonly description: string
  readonly port: MessagePort
}

type Call =
  | { readonly kind: 'read' }
  | { readonly kind: 'replace'; readonly expected: string | undefined; readonly next: string }
type Request = (Call | { readonly kind: 'abort' }) & { readonly id: number }
type Reply = { readonly id: number } & ({ readonly result: unknown } | { readonly error: string })

/**
 * Exposes a bootstrap lease in the main thread to the member's thread through a message port, until `close` is called.
 */
export function relayLease(lease: BootstrapLease): { readonly endpoint: LeaseEndpoint; close(): void } {
  const { port1, port2 } = new MessageChannel()
  const pending = new Map<number, AbortController>()
  const perform = async (id: number, call: Call): Promise<void> => {
    const abort = new AbortController()
    const { signal } = abort
    pending.set(id, abort)
    try {
      const result = await (call.kind === 'read' ? lease.read(signal) : lease.replace(call.expected, call.next, signal))
      port1.postMessage({ id, result } satisfies Reply)
    } catch (error) {
      port1.postMessage({ id, error: messageOf(error) } satisfies Reply)
    } finally {
      pending.delete(id)
    }
  }
  port1.on('message', (request: Request) => {
    if (request.kind === 'abort') pending.get(request.id)?.abort()
    else void perform(request.id, request)
  })
  port1.unref()
  const close = (): void => {
    for (const abort of pending.values()) abort.abort()
    port1.close()
  }
  return { endpoint: { description: lease.description, port: port2 }, close }
}

/** Returns a proxy for the member's thread that forwards bootstrap lease calls to the main thread. */
export function relayedLease({ description, port }: LeaseEndpoint): BootstrapLease {
  const pending = new Map<number, (reply: Reply) => void>()
  let lastId = 0
  port.on('message', (reply: Reply) => pending.get(reply.id)?.(reply))
  const send = <T>(call: Call, signal: AbortSignal): Promise<T> =>
    new Promise((resolve, reject) => {
      lastId += 1
      const id = lastId
      const release = onAbort(signal, () => {
        pending.delete(id)
        port.postMessage({ id, kind: 'abort' } satisfies Request)
        reject(signal.reason)
      })
      pending.set(id, (reply) => {
        pending.delete(id)
        release()
        if ('error' in reply) reject(new Error(reply.error))
        else resolve(reply.result as T)
      })
      port.postMessage({ id, ...call } satisfies Request)
    })
  return {
    description,
    read: (signal) => send({ kind: 'read' }, signal),
    replace: (expected, next, signal) => send({ kind: 'replace', expected, next }, signal),
  }
}
