import { Emitter } from '../../api/events/emitter.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { hasOptions, noOptionsError, type WaitOptions, waitWithin } from '../../api/waiting/wait-options.ts'

/** @internal The data source of a view, usually a `Mirror`. */
export interface ViewSource {
  /** The absolute path of the topmost node. */
  readonly path: string
  readonly isBehind: boolean
  /** Resolves once the view reflects a state that was read after this call. */
  start(signal?: AbortSignal): Promise<void>
  close(): void
}

/**
 * A live, in-memory copy of part of the tree, such as configuration, a name binding, a service or a group. When a write
 * through the same client resolves, the view either reflects the write or is `stale`. The view closes with its client.
 */
export abstract class View<E extends Record<keyof E, unknown[]>, V = unknown>
  extends Emitter<E>
  implements AsyncDisposable
{
  /** @internal */
  protected readonly context: RecipeContext<V>
  #disown: (() => void) | undefined
  #closing: Promise<void> | undefined

  constructor(context: RecipeContext<V>, events?: readonly string[]) {
    super(events)
    this.context = context
    // Keep the client's internals out of logs.
    Object.defineProperty(this, 'context', { enumerable: false })
  }

  /**
   * Whether the view may be out of date, because the client has no quorum, the process has been frozen for most of
   * its session timeout, or the view cannot read or keep up with its nodes.
   *
   * A write resolves once the client's views show it. If a view takes more than 2 s (or `requestTimeoutMs`, if
   * shorter), the write resolves anyway, and the view becomes `stale`.
   *
   * While a write waits for a view, a read that you started later may resolve first. Writes always resolve in order.
   *
   * If an ACL change revokes the client's read permission, a view prints a warning and is `stale` until the permission
   * is restored. It can take 30 s per 500 nodes to notice this.
   */
  get stale(): boolean {
    // After a freeze, the state changes only once timers have run, whereas the session lease follows the clock.
    return this.context.state !== 'connected' || !this.context.session.hasLease || this.source.isBehind
  }

  /** @internal Waits for a quorum, loads the initial state and resolves with this view. Closes the view on failure. */
  async start(call: string, options: WaitOptions): Promise<this> {
    this.#disown = this.context.own(this, this.subject)
    try {
      await waitWithin(this.context, call, options, (signal) => this.begin(signal))
      return this
    } catch (error) {
      void this.close()
      throw error
    }
  }

  /** Stops updating the view. Its last state remains readable. Idempotent. */
  close(...ignored: []): Promise<void> {
    if (hasOptions(ignored)) return Promise.reject(noOptionsError('view.close'))
    if (this.#closing === undefined) {
      this.#disown?.()
      this.#closing = Promise.resolve()
      this.#closing = Promise.resolve(this.end())
    }
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal What the view stands for. Many open views with one subject are probably a leak. */
  protected get subject(): string {
    return this.source.path
  }

  protected get isClosed(): boolean {
    return this.#closing !== undefined
  }

  /** @internal */
  protected abstract readonly source: ViewSource

  /** @internal */
  protected begin(signal: AbortSignal | undefined): Promise<void> {
    return this.source.start(signal)
  }

  /** @internal */
  protected end(): void | Promise<void> {
    this.source.close()
  }
}
