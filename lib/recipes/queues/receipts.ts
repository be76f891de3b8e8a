/** The producer's side of a hand-over: waits for the receipt of an offer, and deletes it (synchronous-queue.ts). */
import type { WatchListener } from '../../api/options/call-options.ts'
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import type { Timer } from '../../ports/clock.ts'
import { deleteOwn } from '../common/nodes.ts'
import { stopWatching, watchUntil } from '../common/watch-until.ts'

type OfferEnd = 'taken' | 'gone' | 'lost'

/** How long a producer watches only the receipt. Most offers are taken by then, and few are deleted externally. */
const offerUnwatchedMs = 100

/** The watch on the receipt of one offer. */
export class ReceiptWatch {
  readonly path: string
  readonly #context: RecipeContext
  readonly #session: RecipeSession
  #isTaken = false
  #wake = (): void => {}
  readonly #listener: WatchListener = ({ type }) => {
    this.#isTaken ||= type === 'created'
    this.#wake()
  }
  /** Never rejects. If the read fails, the producer relies on its watch on the offer. */
  readonly #read: Promise<void>

  constructor(context: RecipeContext, session: RecipeSession, path: string) {
    this.path = path
    this.#context = context
    this.#session = session
    this.#read = session.exists(path, { watch: this.#listener }).then(
      (stat) => {
        this.#isTaken ||= stat !== undefined
        if (this.#isTaken) this.#wake()
      },
      () => this.#wake(),
    )
  }

  /** Resolves once the offer has its receipt, is gone with or without one, or has lost its session. */
  async wait(offer: string, signal: AbortSignal | undefined): Promise<OfferEnd> {
    let timer: Timer | undefined
    const check = async (session: RecipeSession, watch: () => void): Promise<OfferEnd | undefined> => {
      if (session !== this.#session) return 'lost'
      if (this.#isTaken) return 'taken'
      this.#wake = watch
      if (timer !== undefined) return (await session.exists(offer, { watch, signal })) ? undefined : 'gone'
      timer = this.#context.clock.setTimer(offerUnwatchedMs, watch)
      return undefined
    }
    try {
      return await watchUntil(this.#context, check, signal)
    } finally {
      timer?.cancel()
      // Otherwise, the creation or deletion of the receipt ends the watch.
      if (!this.#isTaken) this.stop()
    }
  }

  stop(): void {
    // The removal never rejects. It uses the current session, which inherits the watches of a lost one.
    void this.#read.then(() => stopWatching(this.#context, this.#listener))
  }
}

const receiptsPerBatchMax = 100

/** By session, the receipts that the next transaction deletes. */
const batches = new WeakMap<RecipeSession, string[]>()

/** Deletes a receipt, together with the session's others of this microtask. Never rejects. */
export async function deleteReceipt(context: RecipeContext, session: RecipeSession, receipt: string): Promise<void> {
  const open = batches.get(session)
  if (open !== undefined && open.length < receiptsPerBatchMax) {
    open.push(receipt)
    return
  }
  const paths = [receipt]
  batches.set(session, paths)
  await Promise.resolve()
  if (batches.get(session) === paths) batches.delete(session)
  const deleteEach = (): Promise<unknown> => Promise.all(paths.map((path) => deleteOwn(context, session, path)))
  if (paths.length === 1) await deleteEach()
  else await session.multi(paths.map((path) => ({ type: 'delete', path }) as const)).catch(deleteEach)
}
