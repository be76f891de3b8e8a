/**
 * An exclusive lock on a store's directory, which the kernel releases when the process exits, even after SIGKILL.
 *
 * - Linux uses abstract sockets. They are scoped to a network namespace, so the lock does not span containers.
 * - Windows uses named pipes.
 * - macOS opens the directory with `O_EXLOCK`, and binds the names below as socket files. The socket file for the
 *   inode also excludes release 0.3.0, which does not use `O_EXLOCK`.
 *
 * The lock holds two names: one is derived from the directory's device and inode, and the other from its path. The path
 * is locked too because a directory that is deleted and recreated gets a new inode, while the lock holder may still be
 * running.
 */
import { createHash } from 'node:crypto'
import type { BigIntStats } from 'node:fs'
import { hostname } from 'node:os'
import { isAbsent, isDenied } from '../../lib/base/system-errors.ts'
import { inodeOf, readFile, readlink, realpath } from '../../lib/system/disk.ts'
import { localAddresses } from '../../lib/system/local-socket.ts'
import { isLinux, isWindows, usesSocketFiles } from '../../lib/system/platform.ts'
import { type HeldLock, releaseAll } from './held-lock.ts'
import { pinDirectory } from './pin-directory.ts'
import { bindSocketFile } from './socket-file-lock.ts'
import { bindName } from './socket-lock.ts'

export interface Lock extends HeldLock {
  /**
   * Identifies the scope in which this lock is effective, such as one network namespace on one host. Two processes that
   * report the same scope cannot hold the lock at the same time. Undefined if the scope is unknown.
   */
  readonly reach?: string | undefined
  /**
   * Additionally locks the store's unique id. A copy of the store has the same id, so the copy cannot be opened while
   * the original is in use.
   */
  add?(store: string): Promise<void>
  /**
   * Moves the lock to the directory that currently exists at the locked path, in case the original directory was
   * deleted or moved. The path stays locked throughout.
   */
  refresh?(): Promise<void>
}

/** Locks an existing directory. Rejects with COORD_STORE_LOCKED if this or another process has locked it. */
export async function lock(directory: string): Promise<Lock> {
  const inMounts = isLinux() ? `${await mountNamespace()} ` : ''
  const held = new Map<string, HeldLock>()
  let store = ''
  let inodeName: string | undefined
  let isPinExclusive = false
  const hold = async (name: string, what: string): Promise<void> => {
    if (held.has(name)) return
    held.set(name, await (usesSocketFiles() ? bindSocketFile(name, what, isPinExclusive) : bindName(name, what)))
  }
  const refresh = async (): Promise<void> => {
    const realPath = await realpath(directory)
    let name = inodeNameOf(await inodeOf(realPath))
    store = `the store ${realPath}`
    if (!held.has(`pin-${name}`)) {
      const pinned = pinDirectory(realPath, store)
      // The directory may have been replaced in the meantime.
      name = inodeNameOf(pinned.stats)
      isPinExclusive = pinned.isExclusive
      held.set(`pin-${name}`, pinned)
    }
    await hold(name, store)
    await hold(
      `path-${hashOf(`${inMounts}${realPath}`)}`,
      `a deleted directory formerly at ${realPath}: stop that process first`,
    )
    // The directory was replaced, so release the lock and the descriptor of the old directory. The file system can then
    // free the old directory if it was deleted, and a process can lock it again if it was moved.
    if (inodeName !== undefined && inodeName !== name) {
      const previous = [inodeName, `pin-${inodeName}`].flatMap((key) => {
        const each = held.get(key)
        return held.delete(key) ? [each as HeldLock] : []
      })
      await releaseAll(previous)
    }
    inodeName = name
  }
  const release = async (): Promise<void> => {
    const locks = [...held.values()]
    held.clear()
    await releaseAll(locks)
  }
  try {
    await refresh()
  } catch (error) {
    await release()
    throw error
  }
  return {
    reach: await reachOfLocks(),
    add: (id) =>
      hold(
        `store-${id}`,
        `${store}, or the original of which it is a copy: stop that process, or delete the copied directory to start with an empty store`,
      ),
    refresh,
    release,
  }
}

const inodeNameOf = ({ dev, ino }: Pick<BigIntStats, 'dev' | 'ino'>): string => hashOf(`${dev}:${ino}`)

/**
 * Returns the id of this process's mount namespace, or an empty string if /proc is missing or access is denied. Any
 * other error is rethrown, because the id is part of the lock's name: a process that fell back to an empty string after
 * a transient error would use a different name and would not exclude the other processes.
 */
async function mountNamespace(): Promise<string> {
  try {
    return await readlink('/proc/self/ns/mnt')
  } catch (error) {
    if (isAbsent(error) || isDenied(error)) return ''
    throw error
  }
}

async function reachOfLocks(): Promise<string | undefined> {
  if (isWindows()) return hashOf(hostname())
  // Socket files guarantee no exclusion, and a file system may accept `O_EXLOCK` without enforcing it.
  if (!isLinux()) return undefined
  try {
    const boot = String(await readFile('/proc/sys/kernel/random/boot_id'))
    // Include the socket address format in the hash that identifies the lock's scope. JavaScript runtimes format
    // abstract socket addresses differently, so processes on different runtimes may not exclude each other.
    return hashOf(`${boot} ${await readlink('/proc/self/ns/net')} ${localAddresses('').join(' ')}`)
  } catch {
    return undefined
  }
}

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32)
