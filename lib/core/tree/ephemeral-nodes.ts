/** An index of ephemeral nodes by their owning session. */
import { assert } from '../../base/errors.ts'
import type { Zxid } from '../../base/zxid.ts'
import type { SessionId } from './session-id.ts'
import { sortedInSteps } from './sorted-names.ts'
import type { Steps } from './steps.ts'

const none: ReadonlyMap<string, Zxid> = new Map()

/** Whether an ephemeral node has the name of a lock's waiter, a lease, an item's claim or a worker. Part of the log format. */
export const isTurn = (path: string): boolean => /(?:\D\d{10}|\/taken|\/workers\/[^/]+)$/.test(path)

export class EphemeralNodes {
  /** For each session, the paths of its ephemeral nodes with their czxids. */
  readonly #owned = new Map<SessionId, Map<string, Zxid>>()
  /** The number of turns of each session that has been asked for it. */
  readonly #turns = new Map<SessionId, number>()
  #total = 0

  /** The number of ephemeral nodes across all sessions. */
  get total(): number {
    return this.#total
  }

  of(owner: SessionId): ReadonlyMap<string, Zxid> {
    return this.#owned.get(owner) ?? none
  }

  turnsOf(owner: SessionId): number {
    let turns = this.#turns.get(owner)
    if (turns !== undefined) return turns
    turns = 0
    for (const path of this.of(owner).keys()) if (isTurn(path)) turns += 1
    if (this.#owned.has(owner)) this.#turns.set(owner, turns)
    return turns
  }

  #countTurn(owner: SessionId, path: string, change: 1 | -1): void {
    const turns = this.#turns.size === 0 ? undefined : this.#turns.get(owner)
    if (turns !== undefined && isTurn(path)) this.#turns.set(owner, turns + change)
  }

  add(owner: SessionId, path: string, czxid: Zxid): void {
    const paths = this.#owned.get(owner)
    if (paths === undefined) this.#owned.set(owner, new Map([[path, czxid]]))
    else paths.set(path, czxid)
    this.#total += 1
    this.#countTurn(owner, path, 1)
  }

  remove(owner: SessionId, path: string): void {
    const paths = this.#owned.get(owner)
    assert(paths?.delete(path) === true, () => `${path} is not among the ephemeral nodes of its owner`)
    this.#total -= 1
    this.#countTurn(owner, path, -1)
    if (paths.size > 0) return
    this.#owned.delete(owner)
    this.#turns.delete(owner)
  }

  /** Returns a session's ephemeral paths in deletion order: by czxid, then by path. */
  *sortedOf(owner: SessionId): Steps<string[]> {
    return (yield* sortedInSteps(this.of(owner), byCreation)).map(([path]) => path)
  }
}

function byCreation([pathA, zxidA]: readonly [string, Zxid], [pathB, zxidB]: readonly [string, Zxid]): number {
  return zxidA < zxidB || (zxidA === zxidB && pathA < pathB) ? -1 : 1
}
