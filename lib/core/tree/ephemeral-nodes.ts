/** An index of ephemeral nodes by their owning session. */
import { assert } from '../../base/errors.ts'
import type { Zxid } from '../../base/zxid.ts'
import type { SessionId } from './session-id.ts'
import { sortedInSteps } from './sorted-names.ts'
import type { Steps } from './steps.ts'

const none: ReadonlyMap<string, Zxid> = new Map()

export class EphemeralNodes {
  /** For each session, the paths of its ephemeral nodes with their czxids. */
  readonly #owned = new Map<SessionId, Map<string, Zxid>>()
  #total = 0

  /** The number of ephemeral nodes across all sessions. */
  get total(): number {
    return this.#total
  }

  of(owner: SessionId): ReadonlyMap<string, Zxid> {
    return this.#owned.get(owner) ?? none
  }

  add(owner: SessionId, path: string, czxid: Zxid): void {
    const paths = this.#owned.get(owner)
    if (paths === undefined) this.#owned.set(owner, new Map([[path, czxid]]))
    else paths.set(path, czxid)
    this.#total += 1
  }

  remove(owner: SessionId, path: string): void {
    const paths = this.#owned.get(owner)
    assert(paths?.delete(path) === true, () => `${path} is not among the ephemeral nodes of its owner`)
    this.#total -= 1
    if (paths.size === 0) this.#owned.delete(owner)
  }

  /** Returns a session's ephemeral paths in deletion order: by czxid, then by path. */
  *sortedOf(owner: SessionId): Steps<string[]> {
    return (yield* sortedInSteps(this.of(owner), byCreation)).map(([path]) => path)
  }
}

function byCreation([pathA, zxidA]: readonly [string, Zxid], [pathB, zxidB]: readonly [string, Zxid]): number {
  return zxidA < zxidB || (zxidA === zxidB && pathA < pathB) ? -1 : 1
}
