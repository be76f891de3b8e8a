/** Combines the concurrent writes of a tree copy, so that they share a request and a log entry. */
import { hasCode } from '../../lib/base/errors.ts'
import type { Client } from '../../lib/coord/client.ts'
import { nameOf } from '../../lib/core/tree/path.ts'
import type { MultiOperation } from '../../lib/index.ts'
import { historyName } from '../../lib/recipes/config/revision-records.ts'
import { bytesPerOperation, multiBytesMax } from './node-counters.ts'
import { parentOf } from './walk-tree.ts'

/** Recipes order the children of these folders by their czxid, so each child needs its own log entry. */
const orderedFolders: readonly string[] = ['items', 'failed', 'ended', 'tasks', historyName]

type Write =
  | Extract<MultiOperation, { readonly type: 'create' }>
  | { readonly type: 'setData'; readonly path: string; readonly data: Uint8Array | undefined }
  | { readonly type: 'delete'; readonly path: string }

interface Batch {
  readonly writes: Write[]
  bytes: number
  /** Resolves with whether the writes were made together. */
  readonly isWritten: Promise<boolean>
}

/** Whether a write failed because another client has changed the target. */
export const isConflict = (error: unknown): boolean =>
  hasCode(error, 'COORD_NODE_EXISTS', 'COORD_NO_NODE', 'COORD_BAD_VERSION', 'COORD_NOT_EMPTY')

export class SharedWrites {
  readonly #to: Client<Uint8Array>
  #open: Batch | undefined

  constructor(to: Client<Uint8Array>) {
    this.#to = to
  }

  /** After a conflict, each write of the batch is repeated alone, so that only the conflicting write rejects. */
  async write(write: Write): Promise<void> {
    const isOrdered = write.type === 'create' && orderedFolders.includes(nameOf(parentOf(write.path)))
    if (!isOrdered && (await this.#add(write))) return
    if (write.type === 'delete') await this.#to.delete(write.path)
    else if (write.type === 'setData') await this.#to.setData(write.path, write.data)
    else await this.#to.create(write.path, write.data, { acl: write.acl, mode: write.mode, ttlMs: write.ttlMs })
  }

  #add(write: Write): Promise<boolean> {
    const bytes = bytesOf(write)
    if (this.#open === undefined || this.#open.bytes + bytes > multiBytesMax) {
      const writes: Write[] = []
      this.#open = { writes, bytes: 0, isWritten: Promise.resolve(writes).then((all) => this.#send(all)) }
    }
    this.#open.writes.push(write)
    this.#open.bytes += bytes
    return this.#open.isWritten
  }

  async #send(writes: readonly Write[]): Promise<boolean> {
    if (this.#open?.writes === writes) this.#open = undefined
    // A value of the maximum size does not fit into a multi.
    if (writes.length === 1) return false
    try {
      await this.#to.multi(writes)
      return true
    } catch (error) {
      if (isConflict(error)) return false
      throw error
    }
  }
}

function bytesOf(write: Write): number {
  let bytes = bytesPerOperation + Buffer.byteLength(write.path)
  if (write.type !== 'delete') bytes += write.data?.length ?? 0
  if (write.type === 'create') for (const { id } of write.acl ?? []) bytes += bytesPerOperation + Buffer.byteLength(id)
  return bytes
}
