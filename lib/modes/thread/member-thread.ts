/** The main thread's handle on the worker thread that runs the member. */
import { MessageChannel, type Worker } from 'node:worker_threads'
import { CoordError, messageOf } from '../../base/errors.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import { portChannel } from '../../remote/protocol/port-channel.ts'
import { isAudited } from '../../runtime/diagnostics.ts'
import type { MemberRunner } from '../member-proxy/member-proxy.ts'
import { bundledText, type ThreadCommand } from './messages.ts'

/**
 * Whether the error means that the worker script could not be found. A missing options module does not cause this
 * error, because the worker catches and reports that failure itself.
 */
const isMissing = (error: unknown): boolean => String((error as { code?: unknown }).code).endsWith('MODULE_NOT_FOUND')

export class MemberThread implements MemberRunner {
  readonly name = 'the member'
  readonly isShared = false
  /** Resolves with the reason when the thread has exited. */
  readonly ended: Promise<string>
  readonly #worker: Worker
  #end: string | undefined
  #isAudited = false

  constructor(worker: Worker) {
    this.#worker = worker
    let reason: string | undefined
    worker.on('error', (error: unknown) => {
      const message = messageOf(error)
      reason = isMissing(error) ? `${message}; ${bundledText}` : message
    })
    this.ended = new Promise((resolve) => {
      worker.once('exit', (code) => {
        this.#end = `the member's thread has exited: ${reason ?? `exit code ${code}`}`
        resolve(this.#end)
      })
    })
    this.audit()
  }

  /**
   * Opens a channel to the thread. The channel is unref'd, so that only the `Worker`'s own ref state determines whether
   * the process stays alive.
   */
  async dial(): Promise<Channel> {
    if (this.#end !== undefined) throw new CoordError('COORD_CLOSED', this.#end)
    const { port1, port2 } = new MessageChannel()
    this.#worker.postMessage({ kind: 'serve', port: port2 } satisfies ThreadCommand, [port2])
    return portChannel(port1, false)
  }

  describe(pid: number | undefined, isAnswering: boolean): string | undefined {
    if (isAnswering) return undefined
    return `this member's thread ${pid === undefined ? 'is starting' : 'does not answer'}`
  }

  /**
   * Turns audit messages from the member's thread on or off, depending on whether the audit diagnostics channel has
   * subscribers. Auditing is off by default, because it costs one cross-thread message per write.
   */
  audit(): void {
    const isWanted = isAudited()
    if (isWanted !== this.#isAudited) this.#send({ kind: 'audit', isWanted })
    this.#isAudited = isWanted
  }

  leaving(): void {
    this.#send({ kind: 'closing' })
  }

  quorumDeparted(): Promise<void> {
    this.#send({ kind: 'leaving' })
    return new Promise((resolve) => this.#worker.on('message', (reply) => reply === 'leaving' && resolve()))
  }

  setRef(isHeld: boolean): void {
    if (isHeld) this.#worker.ref()
    else this.#worker.unref()
  }

  /** Closes the member, and resolves when its writes have finished and the thread has exited. */
  async close(timeoutMs: number | undefined, leaves: boolean): Promise<void> {
    this.#send({ kind: 'close', leaves, timeoutMs })
    await this.ended
  }

  #send(command: ThreadCommand): void {
    this.#worker.postMessage(command)
  }
}
