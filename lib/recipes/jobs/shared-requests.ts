/**
 * Lets the calls that a session makes in the same microtask share one request. Unlike in job-writes.ts, no call waits for
 * an earlier reply, and none is sent again, so a call fails as it would have alone. The requests keep the calls' order.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { untilAborted } from '../../system/bounded-waits.ts'

/** Together, these limits keep a request below the size limit, and its entry short. */
const itemsPerRequest = 100
const sharedBytesMax = 4096

interface Call<Item> {
  readonly item: Item
  readonly signal: AbortSignal | undefined
}

interface Batch<Item, Answer> {
  readonly path: string
  readonly calls: Call<Item>[]
  readonly answers: Promise<ReadonlyMap<Call<Item>, Answer | undefined>>
}

/** Sends a request, and resolves with one answer per item. */
type Send<Item, Answer> = (session: RecipeSession, path: string, items: readonly Item[]) => Promise<readonly Answer[]>

export class SharedRequests<Item, Answer> {
  readonly #send: Send<Item, Answer>
  readonly #open = new WeakMap<RecipeSession, Batch<Item, Answer>>()

  constructor(send: Send<Item, Answer>) {
    this.#send = send
  }

  /**
   * Resolves with the item's answer. A large item is sent alone, because its size could make the request fail. An item
   * whose signal aborts before the request is sent is left out.
   */
  async add(session: RecipeSession, path: string, item: Item, bytes: number, signal?: AbortSignal): Promise<Answer> {
    const isShared = path.length + bytes <= sharedBytesMax
    let batch = this.#open.get(session)
    if (!isShared || batch?.path !== path || batch.calls.length >= itemsPerRequest) {
      const calls: Call<Item>[] = []
      batch = { path, calls, answers: Promise.resolve().then(() => this.#request(session, path, calls)) }
      if (isShared) this.#open.set(session, batch)
      else this.#open.delete(session)
    }
    const call = { item, signal }
    batch.calls.push(call)
    return (await untilAborted(batch.answers, signal)).get(call) as Answer
  }

  async #request(session: RecipeSession, path: string, calls: readonly Call<Item>[]): Batch<Item, Answer>['answers'] {
    if (this.#open.get(session)?.calls === calls) this.#open.delete(session)
    const wanted = calls.filter(({ signal }) => signal?.aborted !== true)
    const items = wanted.map(({ item }) => item)
    const answers = items.length === 0 ? [] : await this.#send(session, path, items)
    return new Map(wanted.map((call, index) => [call, answers[index]]))
  }
}
