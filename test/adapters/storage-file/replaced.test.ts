/** Somebody deletes or replaces the files of a store that is in use: a write that the next start would not find is refused. */
import assert from 'node:assert/strict'
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { copyInUse } from '../../copy-in-use.ts'
import { TempFolder } from '../../temp-folder.ts'

const change = (text: string): { values: Map<string, Uint8Array> } => ({ values: new Map([['a', Buffer.from(text)]]) })

const replacements: Readonly<Record<string, (directory: string, backup: string) => void>> = {
  deleted: (directory) => rmSync(directory, { recursive: true }),
  'unpacked over': (directory, backup) => {
    rmSync(directory, { recursive: true })
    cpSync(backup, directory, { recursive: true })
  },
  'copied over, in the same files': (directory, backup) => {
    // Keeps the files themselves.
    for (const name of readdirSync(backup)) cpSync(join(backup, name), join(directory, name), { force: true })
  },
  emptied: (directory) => {
    for (const name of readdirSync(directory)) writeFileSync(join(directory, name), '')
  },
}

describe('a store of files in use', () => {
  for (const [what, replace] of Object.entries(replacements)) {
    it(`refuses the next write when it was ${what}`, async () => {
      using folder = new TempFolder()
      const [directory, backup] = [folder.at('store'), folder.at('backup')]
      const storage = new FileStorage(directory)
      try {
        await storage.open()
        await storage.commit(change('yesterday'))
        await copyInUse(directory, backup)
        await storage.commit(change('today'))
        replace(directory, backup)
        await assert.rejects(storage.commit(change('later')), { code: 'COORD_STORE_FAILED' })
      } finally {
        await storage.close()
      }
    })
  }
})
