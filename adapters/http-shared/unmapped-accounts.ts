/**
 * In a user namespace, the kernel reports every account that the namespace does not map as the overflow uid, which is
 * also the uid of `nobody`. A process with that uid recognizes its account's sockets by their descriptors instead.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { codeOf } from '../../lib/base/system-errors.ts'
import { monotonicNow } from '../../lib/system/ambient.ts'
import { nextTurn } from '../../lib/system/system-timers.ts'

const defaultOverflowUid = 65_534
const allUids = 2 ** 32 - 1
const sliceMs = 4

let overflowUid: number | undefined

/** Whether the kernel may report other accounts as `uid` too. */
export function isAmbiguousUid(uid: number): boolean {
  overflowUid ??= attempt(() => Number(readFileSync('/proc/sys/kernel/overflowuid', 'latin1')), defaultOverflowUid)
  if (uid !== overflowUid) return false
  try {
    const ranges = readFileSync('/proc/self/uid_map', 'latin1').matchAll(/ (\d+)$/gm)
    return [...ranges].reduce((sum, [, count]) => sum + Number(count), 0) < allUids
  } catch (error) {
    // A kernel without user namespaces has no such file.
    return codeOf(error) !== 'ENOENT'
  }
}

/** Returns those of the socket inodes that are open in a process whose descriptors this account may read. */
export async function findOwnSockets(inodes: ReadonlySet<string>): Promise<ReadonlySet<string>> {
  const found = new Set<string>()
  const list = (directory: string): readonly string[] => attempt(() => readdirSync(directory), [])
  let sliceEnd = monotonicNow() + sliceMs
  for (const pid of list('/proc').filter((name) => /^\d+$/.test(name))) {
    for (const descriptor of list(`/proc/${pid}/fd`)) {
      const [, inode = ''] =
        /^socket:\[(\d+)\]$/.exec(attempt(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`), '')) ?? []
      if (inodes.has(inode) && found.add(inode).size === inodes.size) return found
      if (monotonicNow() < sliceEnd) continue
      await nextTurn()
      sliceEnd = monotonicNow() + sliceMs
    }
  }
  return found
}

/** Processes end at any time, and those of other accounts cannot be read. */
function attempt<T>(read: () => T, fallback: T): T {
  try {
    return read()
  } catch {
    return fallback
  }
}
