/**
 * Opens a LevelDB so that a failed system call loses nothing. On its own, LevelDB
 *
 * - skips a write-ahead log that it cannot read, notes that only in its file LOG, and then deletes the log;
 * - deletes its new manifest if the rename of CURRENT takes effect but reports an error, as it can on NFS;
 * - starts an empty database if its check for CURRENT fails, and reports corruption if it cannot list its directory.
 *
 * Opening changes no file in place, so hard links keep the previous state until the new one is known to be complete.
 */
import { link, mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { ignoreAbsence } from '../../lib/base/system-errors.ts'
import { removeFile } from '../../lib/system/busy-files.ts'
import { isWindows } from '../../lib/system/platform.ts'
import { syncDirectory } from '../../lib/system/sync-directory.ts'
import { currentManifest, isDatabaseFile, logsAmong, numberOf, requireCompleteDatabase } from './files.ts'

/** The folder of the links. It is complete while it contains CURRENT. */
const keptName = 'coord-opening'

interface Opener {
  /** Whether another object may have the database open already, in which case there is no recovery to check. */
  readonly isShared: boolean
  open(overrides: { readonly createIfMissing?: false }): Promise<void>
  close(): Promise<void>
}

/** Tries twice, because LevelDB's report of a passing error can name the wrong cause, or none. */
export function openWithoutLoss(directory: string, db: Opener): Promise<void> {
  return attempt(directory, db).catch(() => attempt(directory, db))
}

async function attempt(directory: string, db: Opener): Promise<void> {
  await finishFailedOpening(directory)
  await undoFailedCreation(directory)
  if (!(await requireCompleteDatabase(directory))) return db.open({})
  const names = await readdir(directory)
  const isKept = !db.isShared && (await keep(directory, names))
  // This check finds at least a lasting error, such as a wrong permission.
  if (!isKept) for (const log of logsAmong(names)) await readFile(join(directory, log)).catch(ignoreAbsence)
  try {
    await db.open({ createIfMissing: false })
  } catch (error) {
    await finishFailedOpening(directory).catch(() => {})
    throw error
  }
  if (!isKept) return
  try {
    await requireRecovered(directory, logsAmong(names).at(-1))
    await discard(directory)
  } catch (error) {
    await db.close()
    await putBack(directory).catch(() => {})
    throw error
  }
}

async function keep(directory: string, names: readonly string[]): Promise<boolean> {
  // LevelDB's port to Windows writes LOG differently, and so does RocksDB, which has a file IDENTITY.
  if (isWindows() || names.includes('IDENTITY')) return false
  try {
    await mkdir(join(directory, keptName))
    for (const name of [...names.filter((each) => isDatabaseFile(each) && each !== 'CURRENT'), 'CURRENT'])
      await link(join(directory, name), join(directory, keptName, name))
    return true
  } catch {
    await discard(directory).catch(() => {})
    return false
  }
}

/** Writes to LOG can fail too, so it must show both the beginning and the end of the recovery. */
async function requireRecovered(directory: string, newestLog: string | undefined): Promise<void> {
  if (newestLog === undefined) return
  const notes = await readNotes(directory)
  const [, reason] = skippedLog.exec(notes) ?? []
  if (reason !== undefined) throw new Error(reason)
  if (!['Recovering log', 'Delete type=0'].every((step) => notes.includes(`${step} #${numberOf(newestLog)}\n`)))
    throw new Error(`LevelDB's file LOG does not confirm that ${newestLog} was read: check that LOG can be written`)
}

const skippedLog = /ignoring error.*?(IO error: .*?(\d+\.log): .*)/i

const readNotes = async (directory: string): Promise<string> =>
  (await readFile(join(directory, 'LOG'), 'utf8').catch(ignoreAbsence)) ?? ''

/** Another program may have used the database since, so the links are put back only on evidence of a loss. */
async function finishFailedOpening(directory: string): Promise<void> {
  const names = await readdir(directory)
  if (!names.includes(keptName)) return
  const kept = await readdir(join(directory, keptName))
  if (!kept.includes('CURRENT') || !names.includes('CURRENT')) return discard(directory)
  const [, , skipped = ''] = skippedLog.exec(await readNotes(directory)) ?? []
  if (!kept.includes(skipped) && names.includes(await currentManifest(directory))) return discard(directory)
  for (const log of logsAmong(names))
    if (!kept.includes(log) && (await stat(join(directory, log))).size > 0) return discard(directory)
  await putBack(directory)
}

/** A new database has no earlier state to keep. It deletes its first manifest before it accepts any write. */
async function undoFailedCreation(directory: string): Promise<void> {
  const [firstManifest, firstLog] = ['MANIFEST-000001', '000003.log']
  // A manifest exists before CURRENT names it, so this order is safe even if another program is creating the database.
  const manifest = await currentManifest(directory).catch(ignoreAbsence)
  const names = (await readdir(directory)).filter(isDatabaseFile)
  if (manifest === undefined || names.some((name) => !['CURRENT', firstManifest, firstLog].includes(name))) return
  if (names.includes(manifest) || ![manifest, ...names].includes(firstManifest)) return
  if (names.includes(firstLog) && (await stat(join(directory, firstLog))).size > 0) return
  for (const name of [firstLog, 'CURRENT']) await removeFile(join(directory, name))
}

/** The files of the failed opening stay until LevelDB overwrites or deletes them. */
async function putBack(directory: string): Promise<void> {
  const kept = join(directory, keptName)
  const names = new Set(await readdir(directory))
  for (const name of await readdir(kept)) if (!names.has(name)) await link(join(kept, name), join(directory, name))
  await syncDirectory(directory)
  await rename(join(kept, 'CURRENT'), join(directory, 'CURRENT'))
  await syncDirectory(directory)
  await discard(directory)
}

async function discard(directory: string): Promise<void> {
  await removeFile(join(directory, keptName, 'CURRENT'))
  await rm(join(directory, keptName), { recursive: true, force: true })
}
