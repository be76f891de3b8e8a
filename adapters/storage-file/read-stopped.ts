/** Reads the store of a stopped member without changing its directory, which may be read-only. */
import type { StoredState } from '../../lib/ports/index.ts'
import { lock } from '../storage-shared/lock.ts'
import { asCoordError } from './failures.ts'
import { NodeFiles } from './files.ts'
import { listingOf } from './layout.ts'
import { recover } from './recover.ts'

export const isFileStore = (names: readonly string[]): boolean => listingOf(names).segments.length > 0

/** Rejects with COORD_STORE_LOCKED if a member uses the store. */
export async function readStoppedFileStore(directory: string): Promise<StoredState> {
  const files = new NodeFiles(directory, false)
  const held = await lock(files.directory)
  try {
    const { ledger, checkpoint, records } = await recover(files, listingOf(await files.list()))
    return { values: ledger.values, checkpoint, records }
  } catch (error) {
    throw asCoordError(error, files.directory)
  } finally {
    await held.release()
  }
}
