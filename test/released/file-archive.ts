/** An archive that processes of any release can share. Each object is a file. */
import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { JoinOptions } from '../../lib/index.ts'
import type { Archive } from '../../lib/ports/archive.ts'
import { fileLease } from './file-lease.ts'

/** The options that keep a replica's archive in `folder`. */
export const archiveOptions = (folder: string): Pick<JoinOptions, 'archive' | 'secret'> => ({
  archive: fileArchive(folder),
  secret: 'the secret of the archives that releases wrote',
})

/** The options of a replica that keeps its lease and its archive in `folder`. */
export const replicaOptions = (folder: string): Omit<JoinOptions, 'valueEncoding'> => ({
  ...archiveOptions(folder),
  bootstrap: fileLease(join(folder, 'lease')),
  listen: { host: '127.0.0.1', port: 0 },
  replaceAfterMs: 6000,
})

function fileArchive(folder: string): Archive {
  mkdirSync(folder, { recursive: true })
  const fileOf = (name: string): string => join(folder, `object~${name.replaceAll('/', '~')}`)
  return {
    description: folder,
    put: async (name, bytes) => {
      const draft = join(folder, `draft-${randomUUID()}`)
      await writeFile(draft, bytes)
      await rename(draft, fileOf(name))
    },
    get: (name) =>
      readFile(fileOf(name)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error
        return undefined
      }),
    list: async () =>
      (await readdir(folder)).flatMap((file) => /^object~(.+)/.exec(file)?.[1]?.replaceAll('~', '/') ?? []),
    delete: (name) => rm(fileOf(name), { force: true }),
  }
}
