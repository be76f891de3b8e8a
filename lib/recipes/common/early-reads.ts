/**
 * An early read is sent right behind a write, without waiting for its result, which saves a round trip.
 *
 * Invariant: an early read counts only if it saw that write. A session responds in order, but the write may have been
 * held back or sent again, for example while its parent was created. The read is then stale, and must be repeated.
 */
import type { WatchListener } from '../../api/options/call-options.ts'
import type { RecipeSession } from '../../api/recipe-context.ts'

/** Whether a read of a parent node reflects the creation of its child with this czxid. */
export function sawCreate(parent: { readonly pzxid: bigint } | undefined, czxid: bigint): boolean {
  return parent !== undefined && parent.pzxid >= czxid
}

/** Passes the watch to `listener` and resolves with true, if the watched node has this czxid and is still unchanged. */
export type EarlyWatch = (czxid: bigint, listener: WatchListener) => Promise<boolean>

/** Watches a node whose create has just been sent, so that `followNode` needs no round trip of its own. */
export function watchEarly(session: RecipeSession, path: string): EarlyWatch {
  let hasFired = false
  let onEvent: WatchListener = () => {
    hasFired = true
  }
  const watched = session.getData(path, { watch: (event) => onEvent(event) }).then(
    ({ stat }) => (stat.version === 0 ? stat.czxid : undefined),
    () => undefined,
  )
  return async (czxid, listener) => {
    if ((await watched) !== czxid || hasFired) return false
    onEvent = listener
    return true
  }
}
