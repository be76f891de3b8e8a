/** A bootstrap lease that processes of any release can share. Each version of the record is a numbered file. */
import { randomUUID } from 'node:crypto'
import { linkSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BootstrapLease } from '../../lib/ports/bootstrap-lease.ts'

export function fileLease(folder: string): BootstrapLease {
  mkdirSync(folder, { recursive: true })
  const latest = (): { version: number; text: string | undefined } => {
    const version = Math.max(0, ...readdirSync(folder).flatMap((name) => (/^\d+$/.test(name) ? Number(name) : [])))
    return { version, text: version === 0 ? undefined : readFileSync(join(folder, `${version}`), 'utf8') }
  }
  return {
    description: folder,
    read: async () => latest().text,
    replace: async (expected, next) => {
      const { version, text } = latest()
      if (text !== expected) return false
      const draft = join(folder, `draft-${randomUUID()}`)
      writeFileSync(draft, next)
      try {
        // Linking fails if another process has written this version.
        linkSync(draft, join(folder, `${version + 1}`))
        return true
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
        throw error
      } finally {
        rmSync(draft)
      }
    },
  }
}
