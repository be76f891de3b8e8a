/** Reads and watches what a queue or channel has for its waiting consumers (waiting-consumers.ts). */
import type { WatchListener } from '../../api/options/call-options.ts'
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { hasEnded } from '../common/lifetime.ts'
import { listChildren } from '../common/parents.ts'
import { stopWatching } from '../common/watch-until.ts'
import { moveDue } from './delayed-items.ts'
import { listFree } from './queue-front.ts'
import type { QueuePaths } from './queue-tree.ts'

export interface Available {
  /** The number of free items or values, up to a page. */
  readonly free: number
  /** Whether not even a taken item exists, so that the next change is an arrival. */
  readonly isEmpty: boolean
  /** The name of a queue's first free item. */
  readonly first?: string | undefined
  /** The time until a delayed item may be due. */
  readonly nextMs?: number | undefined
}

export interface Supply {
  /** Reads what is available, and reports its next change. */
  read(): Promise<Available>
  /** Removes the watches, at once or soon. */
  rest(): void
  readonly isWatching: boolean
}

/** `isArrival` is false if the change cannot have added an item. */
export type SupplyOf = (session: RecipeSession, onChange: (isArrival: boolean) => void) => Supply

/** A listener whose watches can be removed and then set again, although their removal takes time. */
export class Watcher {
  readonly #context: RecipeContext
  readonly #onEvent: WatchListener
  #listener: WatchListener | undefined

  constructor(context: RecipeContext, onEvent: WatchListener) {
    this.#context = context
    this.#onEvent = onEvent
  }

  get listener(): WatchListener {
    this.#listener ??= (event) => this.#onEvent(event)
    return this.#listener
  }

  stop(): void {
    // The removal never rejects.
    if (this.#listener !== undefined) void stopWatching(this.#context, this.#listener)
    this.#listener = undefined
  }
}

const pageSize = 1000

/** How long a queue stays watched without consumers. One that takes again by then saves two calls. */
const keptMs = 1000

export const channelSupply =
  (context: RecipeContext, offers: string): SupplyOf =>
  (session, onChange) => {
    const watcher = new Watcher(context, ({ type }) => onChange(type === 'children' || type === 'created'))
    return {
      isWatching: false,
      async read() {
        const { length } = await listChildren(session, offers, { watch: watcher.listener, limit: pageSize })
        return { free: length, isEmpty: length === 0 }
      },
      rest: () => watcher.stop(),
    }
  }

export class QueueSupply implements Supply {
  readonly #context: RecipeContext
  readonly #session: RecipeSession
  readonly #paths: QueuePaths
  readonly #watcher: Watcher
  /** Whether delayed items may exist. If not, a watch reports the first. */
  #mayHaveDelayed = true
  #cancelRest: (() => void) | undefined
  isWatching = false

  constructor(context: RecipeContext, paths: QueuePaths, ...[session, onChange]: Parameters<SupplyOf>) {
    this.#context = context
    this.#session = session
    this.#paths = paths
    this.#watcher = new Watcher(context, ({ type, path }) => {
      // Consumers write to the folder of delayed items to read the leader's clock.
      if (type === 'changed' && this.#mayHaveDelayed) return
      this.#mayHaveDelayed ||= path !== paths.items && path !== paths.taken
      onChange(path === paths.items && (type === 'children' || type === 'created'))
    })
  }

  async read(): Promise<Available> {
    this.#cancelRest?.()
    this.isWatching = true
    const [nextMs, { names, hasClaims }] = await Promise.all([
      this.#mayHaveDelayed ? this.#moveDue() : undefined,
      listFree(this.#session, this.#paths, { watch: this.#watcher.listener, limit: pageSize }),
    ])
    return { free: names.length, isEmpty: names.length === 0 && !hasClaims, first: names[0], nextMs }
  }

  async #moveDue(): Promise<number | undefined> {
    const [session, watch] = [this.#session, this.#watcher.listener]
    if ((await session.exists(this.#paths.delayed, { watch })) !== undefined)
      return (await moveDue(this.#context, session, this.#paths, watch, undefined)).nextMs
    this.#mayHaveDelayed = false
    return undefined
  }

  rest(): void {
    if (!this.isWatching || this.#cancelRest !== undefined) return
    const context = this.#context
    const stop = (): void => {
      this.#cancelRest?.()
      this.isWatching = false
      this.#mayHaveDelayed = true
      this.#watcher.stop()
    }
    if (hasEnded(context) || context.session !== this.#session) return stop()
    const timer = context.clock.setTimer(keptMs, stop)
    const unsubscribe = context.onState(stop)
    this.#cancelRest = () => {
      this.#cancelRest = undefined
      timer.cancel()
      unsubscribe()
    }
  }
}
