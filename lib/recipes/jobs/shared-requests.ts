/**
 * Lets the calls that a session makes in the same microtask share one request. Unlike in job-writes.ts, no call waits for
 * an earlier reply, and none is sent again, so a call fails as it would have alone. The requests keep the calls' order.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'

/** Together, these limits keep a request below the size limit, and its entry short. */
const itemsPerRequest = 100
const sharedBytesMax = 4096

interface Batch<Item, Answer> {
  readonly path: string
  readonly items: Item[]
  readonly answer: Promise<Answer>
}

type Send<Item, Answer> = (session: RecipeSession, path: string, items: readonly Item[]) => Promise<Answer>

export class SharedRequests<Item, Answer> {
  readonly #send: Send<Item, Answer>
  readonly #open = new WeakMap<RecipeSession, Batch<Item, Answer>>()

  constructor(send: Send<Item, Answer>) {
    this.#send = send
  }

  /**
   * Returns the answer to the item's request, and the item's index in that request. A large item is sent alone, because
   * its size could make the request fail.
   */
  add(session: RecipeSession, path: string, item: Item, bytes: number): { answer: Promise<Answer>; index: number } {
    const isShared = path.length + bytes <= sharedBytesMax
    const open = this.#open.get(session)
    if (isShared && open?.path === path && open.items.length < itemsPerRequest)
      return { answer: open.answer, index: open.items.push(item) - 1 }
    const items = [item]
    const answer = Promise.resolve().then(() => {
      if (this.#open.get(session)?.items === items) this.#open.delete(session)
      return this.#send(session, path, items)
    })
    if (isShared) this.#open.set(session, { path, items, answer })
    else this.#open.delete(session)
    return { answer, index: 0 }
  }
}
