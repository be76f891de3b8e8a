/**
 * A client-side record of the watches that a session has set, used to restore the watches on another member after a
 * failover.
 */
import type { WatchEvent, WatchKind, WatchRegistrations } from '../../ports/session-link.ts'

export const watchKinds: readonly WatchKind[] = ['data', 'exists', 'children', 'persistent', 'persistent-recursive']

export const persistentKinds: readonly WatchKind[] = ['persistent', 'persistent-recursive']

/**
 * The kinds of one-shot watch that observe a node itself rather than its children. On the server, a `data` watch and an
 * `exists` watch on the same path are stored as a single watch.
 */
export const kindsOfNode: readonly WatchKind[] = ['data', 'exists']

/** Returns the kinds of one-shot watch that an event of this type triggers. */
export function oneShotKinds(type: WatchEvent['type']): readonly WatchKind[] {
  if (type === 'children') return ['children']
  return type === 'deleted' ? [...kindsOfNode, 'children'] : kindsOfNode
}

export class MemberWatches {
  readonly #paths: Readonly<Record<WatchKind, Set<string>>> = {
    data: new Set(),
    exists: new Set(),
    children: new Set(),
    persistent: new Set(),
    'persistent-recursive': new Set(),
  }

  add(kind: WatchKind, path: string): void {
    this.#paths[kind].add(path)
  }

  addAll(watched: WatchRegistrations): void {
    for (const kind of watchKinds) for (const path of watched[kind]) this.add(kind, path)
  }

  has(kind: WatchKind, path: string): boolean {
    return this.#paths[kind].has(path)
  }

  remove(kind: WatchKind, path: string): void {
    this.#paths[kind].delete(path)
  }

  /** Removes the one-shot watches that the event has triggered. */
  onEvent({ type, path }: Pick<WatchEvent, 'type' | 'path'>): void {
    for (const kind of oneShotKinds(type)) this.remove(kind, path)
  }

  registrations(): Generator<WatchRegistrations, void, undefined> {
    const paths = new Set(watchKinds.flatMap((kind) => [...this.#paths[kind]]))
    return registrationsOf([...paths].map((path) => [path, { has: (kind) => this.has(kind, path) }]))
  }
}

/**
 * Size limits for one call that restores watches. Calls must stay small, because the member processes all paths of a
 * call in one event-loop turn and ZooKeeper servers limit the request size.
 */
const pathsMax = 500
const charactersMax = 32 * 1024

/**
 * Splits watches into batches for re-registration. All watches on a path stay in one batch. Otherwise, if the node was
 * deleted in the meantime, each batch would trigger its own `deleted` event.
 */
export function* registrationsOf(
  watches: Iterable<readonly [path: string, kinds: { has(kind: WatchKind): boolean }]>,
): Generator<WatchRegistrations, void, undefined> {
  let watched = noRegistrations()
  let [paths, characters] = [0, 0]
  for (const [path, kinds] of watches) {
    for (const kind of watchKinds) if (kinds.has(kind)) watched[kind].push(path)
    paths += 1
    characters += path.length
    if (paths < pathsMax && characters < charactersMax) continue
    yield watched
    watched = noRegistrations()
    paths = 0
    characters = 0
  }
  if (paths > 0) yield watched
}

const noRegistrations = (): Record<WatchKind, string[]> => ({
  data: [],
  exists: [],
  children: [],
  persistent: [],
  'persistent-recursive': [],
})
