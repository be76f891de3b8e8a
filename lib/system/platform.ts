/**
 * Capabilities of the operating system and the JavaScript runtime. All platform and runtime checks belong in this file.
 * They select how a lock, a durable write or a lease's clock is implemented, because no call of Node.js does so.
 */
import { constants, existsSync, readFileSync, readlinkSync } from 'node:fs'
import { homedir, tmpdir, uptime } from 'node:os'

const isOneOf = (...names: readonly NodeJS.Platform[]): boolean => names.includes(process.platform)

/** Whether this is Linux, which has /proc and abstract Unix sockets. */
export const isLinux = (): boolean => isOneOf('linux')

/**
 * Whether this is Windows, which uses named pipes instead of Unix sockets, has no file owners or modes, and cannot
 * rename or remove open files.
 */
export const isWindows = (): boolean => isOneOf('win32')

/** Whether machine-wide sockets are files in `commonFolder()`, which outlive their process and can be deleted. */
export const usesSocketFiles = (): boolean => !isOneOf('linux', 'win32')

/**
 * The flags with which `open` either locks a file or fails at once with EAGAIN: `O_EXLOCK`, which Node.js does not
 * export, and `O_NONBLOCK`. Returns 0 on systems without `O_EXLOCK`.
 */
export const exclusiveOpenFlags = (): number =>
  isOneOf('darwin', 'freebsd', 'netbsd', 'openbsd') ? 0x20 | constants.O_NONBLOCK : 0

/** Whether all processes on the machine share one process table. On Linux, each container has its own PID namespace. */
export const hasOneProcessTable = (): boolean => isOneOf('darwin', 'win32')

/** Whether Node's monotonic clock keeps running while the machine is suspended. */
export const clockIncludesSuspensions = (): boolean => !isOneOf('linux', 'android')

/**
 * Whether an O_DSYNC write is durable when it returns. On macOS the data may still be in the drive's cache, and Windows
 * has no such flag.
 */
export const writesThrough = (): boolean => !isOneOf('darwin', 'win32')

export const isNode = (): boolean => process.versions['bun'] === undefined && process.versions['deno'] === undefined

/**
 * Whether all threads and processes share one `process.hrtime` origin, as they do on Node.js. On Bun and Deno, `hrtime`
 * starts at zero in every thread.
 */
export const hasSystemWideHrtime = (): boolean => isNode()

/** Whether the JavaScript heap has a fixed limit. Bun has none, and reports an invented number. */
export const hasHeapLimit = (): boolean => process.versions['bun'] === undefined

/** Whether a file descriptor can be used from any thread. On Deno, it is valid only in the thread that opened it. */
export const threadsShareFileDescriptors = (): boolean => process.versions['deno'] === undefined

/** Whether Node.js runs with `--permission`. */
export const hasPermissionModel = (): boolean => Reflect.get(process, 'permission') !== undefined

/**
 * Whether this process is an executable built with `bun build --compile`. Such an executable runs from a virtual file
 * system and cannot load installed packages.
 */
export const isCompiledBunBinary = (): boolean => /^(?:\/\$bunfs|B:[\\/]~BUN)[\\/]/.test(process.argv[1] ?? '')

/**
 * Returns the seconds since boot, including time spent suspended. With Bun or Deno on Linux, it reads /proc/uptime for
 * 10 ms resolution, because their `os.uptime` returns whole seconds.
 */
export function systemUptime(): number {
  if (isNode() || !isLinux()) return uptime()
  try {
    return Number.parseFloat(readFileSync('/proc/uptime', 'latin1'))
  } catch {
    return uptime()
  }
}

/**
 * The directory in which processes on this machine share files. It ignores `TMPDIR`, which may differ between
 * processes.
 */
export function commonFolder(): string {
  if (!isWindows()) return '/tmp'
  // Use the first directory that exists, because the process may have been started without the usual environment
  // variables.
  const folders = [process.env['ProgramData'], tmpdir(), homedir()]
  return folders.find((folder) => folder !== undefined && existsSync(folder)) ?? '.'
}

/** Whether a process with this PID exists, regardless of which user owns it. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

/** The number of this process's PID namespace, if known. Another container's PIDs mean nothing here. */
export function pidNamespace(): string | undefined {
  try {
    return isLinux() && mayInspectSystem() ? readlinkSync('/proc/self/ns/pid').replace(/\D/g, '') : undefined
  } catch {
    return undefined
  }
}

interface DenoPermissions {
  querySync(permission: { readonly name: string }): { readonly state: string }
}

/** Whether the limits of the system can be read without a permission prompt. Deno requires all permissions for `/proc`. */
export function mayInspectSystem(): boolean {
  const permissions = (globalThis as { Deno?: { permissions: DenoPermissions } }).Deno?.permissions
  const names = ['read', 'write', 'net', 'env', 'sys', 'run', 'ffi']
  return permissions === undefined || names.every((name) => permissions.querySync({ name }).state === 'granted')
}
