/**
 * Locks that are listening sockets: only one process can bind an address, and the kernel frees the address when the
 * process exits, even after SIGKILL. The sockets serve no connections and do not keep the process alive.
 */
import { createServer } from 'node:net'
import { hasUnreachableListener, localAddresses } from '../../lib/system/local-socket.ts'
import { isWindows } from '../../lib/system/platform.ts'
import { type HeldLock, lockedError, releaseAll } from './held-lock.ts'

/** Acquires the lock `name` by listening on each of its abstract sockets (Linux) or on its named pipe (Windows). */
export async function bindName(name: string, what: string): Promise<HeldLock> {
  const bound: HeldLock[] = []
  try {
    for (const address of localAddresses(name)) bound.push(await listen(address, what))
    // JavaScript runtimes format abstract socket addresses differently, so a process on another runtime may hold the
    // lock even though binding succeeded here. Checking for such a process is best effort: if the check is
    // inconclusive, LevelDB's lock or FileStorage's ownership check still prevents two writers.
    if (hasUnreachableListener(name) === true) throw lockedError(what)
  } catch (error) {
    await releaseAll(bound)
    throw error
  }
  return { release: () => releaseAll(bound) }
}

/** Listens exclusively on `path`. `what` describes the locked resource in the error if the address is in use. */
export async function listen(path: string, what: string): Promise<HeldLock> {
  const server = createServer((socket) => socket.destroy())
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      // Windows reports EACCES for a pipe that another process owns.
      const isTaken = error.code === 'EADDRINUSE' || (isWindows() && error.code === 'EACCES')
      reject(isTaken ? lockedError(what, error) : error)
    })
    // Without `exclusive`, node:cluster workers would share the socket.
    server.listen({ path, exclusive: true }, resolve)
  })
  server.unref()
  // Errors from individual connections do not affect the lock.
  server.on('error', () => {})
  return {
    release: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
      }),
  }
}
