/** The options of a member in a thread. The URL's query is a folder, and commits wait while its file `state` has text. */
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import type { StorageChange } from '../../../lib/ports/index.ts'

const folder = decodeURIComponent(new URL(import.meta.url).search.slice(1))

class StallingStorage extends FileStorage {
  override async commit(change: StorageChange): Promise<void> {
    while (statSync(join(folder, 'state'), { throwIfNoEntry: false })?.size) await sleep(50)
    return super.commit(change)
  }
}

// biome-ignore lint/style/noDefaultExport: the option `thread` reads the default export
export default { storage: new StallingStorage(join(folder, 'store')) }
