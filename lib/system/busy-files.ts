/**
 * File operations that retry while another program has the file open. On Windows, virus scanners and indexers briefly
 * open every new file, which makes renaming, removing or opening it fail. Like npm, these helpers retry for a few
 * seconds, because a failed rename of a store's file would stop the member.
 */
import { renameSync } from 'node:fs'
import { backoffMs } from '../base/backoff.ts'
import { codeOf } from '../base/system-errors.ts'
import { setTimeout } from './ambient.ts'
import { rename, unlink } from './disk.ts'
import { isWindows } from './platform.ts'

const busyCodes: ReadonlySet<string | undefined> = new Set(['EPERM', 'EACCES', 'EBUSY'])
/** The retry limit for asynchronous calls. With `retryBackoffMs`, the retries take about five seconds in total. */
const attemptsMax = 24
/**
 * The retry limit for synchronous calls. It allows only about half a second in total, because these retries block the
 * event loop.
 */
const blockingAttemptsMax = 6
const retryBackoffMs = { first: 10, max: 250 }

export async function retryWhileBusy<T>(operation: () => Promise<T>): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await operation()
    } catch (error) {
      if (attempt === attemptsMax || !isInUse(error)) throw error
    }
    await new Promise((resolve) => setTimeout(resolve, backoffMs(retryBackoffMs, attempt)))
  }
}

export const renameFile = (from: string, to: string): Promise<void> => retryWhileBusy(() => rename(from, to))

/** Removes a file. Does nothing if the file does not exist. */
export async function removeFile(path: string): Promise<void> {
  try {
    await retryWhileBusy(() => unlink(path))
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
  }
}

export function renameFileSync(from: string, to: string): void {
  for (let attempt = 0; ; attempt++) {
    try {
      renameSync(from, to)
      return
    } catch (error) {
      if (attempt === blockingAttemptsMax || !isInUse(error)) throw error
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, backoffMs(retryBackoffMs, attempt))
  }
}

/** Whether the error may have been caused by another program holding the file open. */
export const isInUse = (error: unknown): boolean => isWindows() && busyCodes.has((error as NodeJS.ErrnoException).code)
