/**
 * Locks that are socket files in /tmp, for systems without abstract sockets or named pipes. They are only best effort:
 * a cleaner can delete a file, and two processes can replace a stale file simultaneously. On macOS, they supplement the
 * lock on the directory itself (pin-directory.ts).
 */

import { hasCode } from '../../lib/base/errors.ts'
import { isAbsent, isDenied } from '../../lib/base/system-errors.ts'
import { chmod, unlink } from '../../lib/system/disk.ts'
import { dial, localAddress } from '../../lib/system/local-socket.ts'
import { type HeldLock, lockedError, noLock } from './held-lock.ts'
import { listen } from './socket-lock.ts'

/**
 * Acquires the lock `name`. If `isOptional`, skips the lock when access is denied: a sandbox forbids the socket, or
 * another user owns the file.
 */
export async function bindSocketFile(name: string, what: string, isOptional: boolean): Promise<HeldLock> {
  const path = localAddress(name)
  try {
    const held = await listenOrReplace(path, what)
    // Connecting requires write access, and other users must be able to find out that the file is stale.
    await chmod(path, 0o777).catch(() => {})
    return held
  } catch (error) {
    if (isOptional && isDenied(error)) return noLock
    throw error
  }
}

async function listenOrReplace(path: string, what: string): Promise<HeldLock> {
  try {
    return await listen(path, what)
  } catch (error) {
    if (!hasCode(error, 'COORD_STORE_LOCKED')) throw error
    const outcome = await dial(path)
    if (typeof outcome === 'object') outcome.destroy()
    // Release 0.3.0 keeps its files private and takes no other lock, so its process may be running.
    if (outcome === 'EACCES') throw lockedError(`${what} (if no other user runs such a process, delete ${path})`, error)
    if (outcome !== 'ECONNREFUSED' && outcome !== 'ENOENT') throw error
  }
  await unlink(path).catch((error: unknown) => {
    if (!isAbsent(error)) throw error
  })
  return listen(path, what)
}
