/** A store's directory stays proportional to its data, however much has been written. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import type { Storage } from '../../../lib/ports/storage.ts'
import { folderFor } from '../../support/temp-folder.ts'

const dataBytes = 8 * 2 ** 20
const valueBytes = 16_384

const stores: Record<string, (directory: string) => Storage> = {
  FileStorage: (directory) => new FileStorage(directory),
  LevelDB: (directory) => levelStorage(new ClassicLevel(directory)),
  'a sublevel': (directory) => levelStorage(new ClassicLevel(directory).sublevel('app').sublevel('coord')),
}

describe('the disk use after writes of 100 times the size of the data', () => {
  const folder = folderFor('each')
  const usedBytes = (): number =>
    readdirSync(folder.path).reduce(
      (sum, name) => sum + (statSync(join(folder.path, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    )

  // The log may reach 64 MiB, and LevelDB may keep as much obsolete data until its next compaction.
  for (const [kind, create] of Object.entries(stores))
    it(`is at most 25 times the data with ${kind}`, async () => {
      const coord = await joinEnsemble({
        storage: create(folder.path),
        sessionTimeoutMs: 120_000,
        requestTimeoutMs: 120_000,
      })
      try {
        const paths = await Promise.all(Array.from({ length: dataBytes / valueBytes }, (_, n) => coord.create(`/${n}`)))
        for (let round = 0; round < 100; round++)
          await Promise.all(paths.map((path) => coord.setData(path, randomBytes(valueBytes))))
      } finally {
        await coord.close()
      }
      const ratio = usedBytes() / dataBytes
      console.log(`      ${ratio.toFixed(1)} times the data`)
      assert.ok(ratio <= 25)
    })
})
