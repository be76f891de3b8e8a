/**
 * Writes a user-specified output file, such as a backup. The file is written completely or not at all, and a symbolic
 * link, pipe or device at the destination is never replaced.
 */
import { randomBytes } from 'node:crypto'
import { createReadStream, createWriteStream, rmSync } from 'node:fs'
import { type FileHandle, lstat, open, readlink, realpath } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, sep } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { isAbsent } from '../base/system-errors.ts'
import { setImmediate } from './ambient.ts'
import { removeFile, renameFile } from './busy-files.ts'
import { removeScratchDirectory, scratchDirectory } from './scratch-directory.ts'
import { syncDirectory } from './sync-directory.ts'

/** Writes the content to the temporary file at `path`. If the promise rejects, the destination is left untouched. */
type Fill<T> = (handle: FileHandle, path: string) => Promise<T>

/** The maximum number of symbolic links to follow, as on Linux. */
const linksMax = 40

/** The temporary paths in use. `process.exit()` skips `finally` blocks, so an exit listener removes them. */
const temporaryPaths = new Set<string>()

function removeTemporaryPaths(): void {
  for (const path of temporaryPaths) {
    try {
      rmSync(path, { recursive: true, force: true })
    } catch {
      // The process is exiting, so a failure cannot be handled.
    }
  }
}

/** Removes `path` if the process exits before the returned function is called. */
function removeOnExit(path: string): () => void {
  if (temporaryPaths.size === 0) process.on('exit', removeTemporaryPaths)
  temporaryPaths.add(path)
  return () => {
    temporaryPaths.delete(path)
    if (temporaryPaths.size === 0) process.off('exit', removeTemporaryPaths)
  }
}

/**
 * Writes the output of `fill` to `file`. A regular file is replaced atomically, following symbolic links, and is
 * readable only by its owner. For any other destination, such as a pipe, the output goes to a temporary file first and
 * is copied once it is complete.
 */
export async function writeOutputFile<T>(file: string, fill: Fill<T>, signal?: AbortSignal): Promise<T> {
  const target = await regularFileAt(file)
  if (target !== undefined) return replaceFile(target, fill, signal)
  return withTemporaryFile(async (path) => {
    const result = await replaceFile(path, fill, signal)
    await pipeline(createReadStream(path), createWriteStream(file, { flags: 'a' }), signal ? { signal } : {})
    return result
  })
}

/** Calls `use` with an unused path in a private directory, which is removed afterwards. */
export async function withTemporaryFile<T>(use: (path: string) => Promise<T>): Promise<T> {
  const directory = await scratchDirectory()
  const cancelRemoval = removeOnExit(directory)
  try {
    return await use(join(directory, 'output'))
  } finally {
    await removeScratchDirectory(directory).finally(cancelRemoval)
  }
}

/**
 * Resolves symbolic links and returns the path of the regular file that `file` refers to, which need not exist yet.
 * Returns undefined for any other kind of destination, including a file descriptor path such as /dev/stdout.
 */
async function regularFileAt(file: string): Promise<string | undefined> {
  let path = file
  for (let links = 0; links <= linksMax; links += 1) {
    const directory = await realpath(dirname(path))
    if (/^\/(?:proc\/.+|dev)\/fd$/.test(directory)) return undefined
    path = join(directory, basename(path))
    const found = await lstat(path).catch((error: unknown) => {
      if (!isAbsent(error)) throw error
    })
    if (found === undefined || found.isFile()) return path
    if (!found.isSymbolicLink()) return undefined
    const link = await readlink(path)
    // Do not normalize the path, because `..` after a symlinked directory refers to the parent of the link's target.
    path = isAbsolute(link) ? link : `${directory}${sep}${link}`
  }
  throw new Error('too many levels of symbolic links')
}

async function replaceFile<T>(file: string, fill: Fill<T>, signal: AbortSignal | undefined): Promise<T> {
  // The name is random, because a killed process leaves its file behind, and every run in a container has the same pid.
  const temporary = join(dirname(file), `.${basename(file)}.${randomBytes(6).toString('hex')}.part`)
  const handle = await open(temporary, 'wx', 0o600)
  const cancelRemoval = removeOnExit(temporary)
  try {
    const result = await fill(handle, temporary)
    await handle.sync()
    await handle.close()
    signal?.throwIfAborted()
    await renameFile(temporary, file)
    await syncDirectory(dirname(file))
    return result
  } catch (error) {
    await handle.close().catch(() => {})
    await removeFile(temporary).catch(() => {})
    throw error
  } finally {
    cancelRemoval()
  }
}

const bufferedBytesMax = 0x10_0000

/** Combines small writes to a file, because each write takes a turn of the thread pool. Await each call. */
export class WriteBuffer {
  readonly #handle: FileHandle
  readonly #bytes = Buffer.allocUnsafeSlow(bufferedBytesMax)
  #used = 0

  constructor(handle: FileHandle) {
    this.#handle = handle
  }

  /** Like a write, this always yields to the event loop. */
  async add(bytes: Uint8Array): Promise<void> {
    if (this.#used + bytes.length > bufferedBytesMax) await this.flush()
    else await new Promise((resolve) => setImmediate(resolve))
    if (bytes.length > bufferedBytesMax) return this.#handle.writeFile(bytes)
    this.#bytes.set(bytes, this.#used)
    this.#used += bytes.length
  }

  async flush(): Promise<void> {
    await this.#handle.writeFile(this.#bytes.subarray(0, this.#used))
    this.#used = 0
  }
}
