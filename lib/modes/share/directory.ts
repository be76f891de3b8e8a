/**
 * The directory through which the processes of one machine find their shared member. One process, the host, runs the
 * member. The host's liveness is determined by connecting to its socket, so the file system must be local: on a network
 * file system, the sockets of other machines would appear dead.
 *
 *     host-<number>   a host's socket; the highest number is the current host (choice.ts, host-socket.ts)
 *     own-<random>    the socket of a process that is trying to become the host
 *     store/          the member's data (adapters/storage-file)
 *     pid             the host's process id, for diagnostics
 *
 * The files that record which processes may hold locks are kept outside this directory
 * (runtime/grace/system-holder-files.ts).
 */
import { constants } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { getSystemErrorMap } from 'node:util'
import { otherStoreRemedy } from '../../base/ensemble-text.ts'
import { CoordError, messageOf } from '../../base/errors.ts'
import { isDeniedByRuntime, isUnnamedQuotaError } from '../../base/system-errors.ts'
import { type DiskFile, type FileStats, mkdir, open, readdir, readFile, stat } from '../../system/disk.ts'
import { identifyFileSystem, readOnlyAdvice } from '../../system/file-systems.ts'
import { isLinux, isWindows } from '../../system/platform.ts'
import { tildeAdvice } from '../../system/store-paths.ts'
import { hasMemberData, mayRestrict, restrict } from './permissions.ts'

/** The names of common unsupported file systems, used only in error messages. */
const otherTypes: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff53_4d42, 'CIFS'],
  [0xfe53_4d42, 'SMB2'],
  [0x6573_5546, 'FUSE or virtiofs'],
  [0x0102_1997, '9p'],
  [0x00c3_6400, 'Ceph'],
  [0x9fa0, 'proc'],
])

/** The types through which Docker Desktop, WSL and gVisor mount a directory of the host: FUSE or virtiofs, and 9p. */
const hostMountTypes: ReadonlySet<number> = new Set([0x6573_5546, 0x0102_1997])

export const storeName = 'store'

const remedy = "use a local directory that is private to this user, such as '/var/lib/orders/coord'"

export class SharedDirectory implements AsyncDisposable {
  readonly path: string
  /** The uid of the directory's owner. Sockets that belong to other users are never trusted. */
  readonly owner: number
  readonly #found: Pick<FileStats, 'dev' | 'ino'>
  readonly #handle: DiskFile | undefined

  private constructor(path: string, found: FileStats, handle: DiskFile | undefined) {
    this.path = path
    this.owner = found.uid
    this.#found = found
    this.#handle = handle
  }

  /**
   * Opens the directory, creating it if its parent exists. Rejects with `COORD_STORE_FAILED` if it is unsuitable for a
   * shared member.
   */
  static async open(location: string, attempts: number = 5): Promise<SharedDirectory> {
    const path = resolve(location)
    try {
      await mkdir(path, 0o700).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw mkdirError(path, error)
      })
      const handle = await openDirectory(path)
      try {
        const found = await withRestoredMode(path, handle, process.getuid?.())
        await check(path, found)
        return new SharedDirectory(path, found, handle)
      } catch (error) {
        await handle?.close()
        throw error
      }
    } catch (error) {
      // Retry if the directory is missing. It was deleted concurrently, or the path is a dangling symlink.
      if (isMissing(error) && attempts > 1) return SharedDirectory.open(location, attempts - 1)
      throw asUnusable(path, error)
    }
  }

  /**
   * Opens an existing directory for an administrative client such as the CLI. Rejects with `COORD_CONNECTION_LOSS` if
   * the directory is missing, inaccessible or untrusted.
   */
  static async openForOperator(location: string): Promise<SharedDirectory> {
    const path = resolve(location)
    const unreached = (reason: string, cause?: unknown): CoordError =>
      new CoordError('COORD_CONNECTION_LOSS', `no shared member can be reached in ${path}: ${reason}`, { cause })
    // The root user may administer any user's member, so skip the ownership check for uid 0.
    const operatorId = process.getuid?.() === 0 ? undefined : process.getuid?.()
    let handle: DiskFile | undefined
    let found: FileStats
    try {
      handle = await openDirectory(path)
      found = await withRestoredMode(path, handle, operatorId)
    } catch (error) {
      await handle?.close()
      const { code, message } = error as NodeJS.ErrnoException
      const hint = code === 'EACCES' ? `; ${wrongUserRemedy}` : ''
      throw unreached(`${message}${hint}`, error)
    }
    const accessProblem = foreignAccessReason(found, operatorId ?? found.uid)
    if (accessProblem === undefined) return new SharedDirectory(path, found, handle)
    await handle?.close()
    throw unreached(`${accessProblem}; ${wrongUserRemedy}`)
  }

  /**
   * Returns the path of a file in this directory. On Linux the path goes through the directory's file descriptor, so it
   * stays valid if the directory is renamed or replaced, and it fits the 107-byte limit for socket paths.
   */
  at(name: string): string {
    return this.#handle === undefined ? join(this.path, name) : `${pathOf(this.#handle)}/${name}`
  }

  /** Whether `path` still refers to the directory that was opened, rather than to a replacement. */
  async isInPlace(): Promise<boolean> {
    const { dev, ino } = this.#found
    const found = await stat(this.path).catch(() => undefined)
    return found?.ino === ino && found.dev === dev
  }

  /**
   * Writes the host's pid file, so that other processes can report the pid of an unresponsive host. Errors are ignored,
   * because a full disk must not prevent hosting.
   */
  async notePid(pid: number): Promise<void> {
    try {
      await using file = await open(this.at('pid'), 'w')
      await file.write([Buffer.from(`${pid}\n`)], 0)
    } catch {
      // The file only serves diagnostics.
    }
  }

  async readPid(): Promise<number | undefined> {
    return Number.parseInt(await readFile(this.at('pid')).then(String, () => ''), 10) || undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle?.close()
  }
}

/** Whether the error is `ENOENT`, which means that a file or the directory was deleted while in use. */
export const isMissing = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ENOENT'

export const silentHost = (pid: number): string =>
  `process ${pid}, which hosts the member, is not responding: if it is suspended, resume or kill it`

const openDirectory = async (path: string): Promise<DiskFile | undefined> =>
  isLinux() ? open(path, constants.O_RDONLY | constants.O_DIRECTORY) : undefined

const pathOf = (handle: DiskFile): string => `/proc/self/fd/${handle.fd}`

/**
 * Returns the directory's stats, after removing any group or world access that was added to it (permissions.ts). If
 * `owner` is given, a directory that belongs to another user is not modified.
 */
async function withRestoredMode(
  path: string,
  handle: DiskFile | undefined,
  owner: number | undefined,
): Promise<FileStats> {
  const root = handle === undefined ? path : pathOf(handle)
  const current = (): Promise<FileStats> => handle?.stat() ?? stat(path)
  const found = await current()
  if (isWindows() || found.uid !== (owner ?? found.uid) || !mayRestrict(found, await readdir(root))) return found
  const entry = await restrict(root, found)
  if (entry === undefined) return current()
  const reason = `other users had access to the directory, and ${entry.name} belongs to user ${entry.uid}`
  throw unusable(path, reason, `remove that file, or if you trust it, run: chown -R ${found.uid} ${path}`)
}

/** Translates a `mkdir` failure into an error that suggests a remedy. */
function mkdirError(path: string, error: NodeJS.ErrnoException): unknown {
  const advice = /[\\/]~/.test(dirname(path)) ? tildeAdvice : `create ${dirname(path)}`
  if (error.code === 'ENOENT') return unusable(path, 'its parent does not exist', advice, error)
  if (error.code !== 'EACCES') return error
  const command = `install -d -m 700 -o ${process.getuid?.()} ${path}`
  return unusable(
    path,
    'this user does not have permission to create the directory',
    `create it as root: ${command}`,
    error,
  )
}

const wrongUserRemedy = 'run the command as the user who runs the application'

/**
 * Returns the reason why a user other than `own` could have written to the directory, or `undefined` if no other user
 * could have.
 */
export function foreignAccessReason(
  { uid, mode }: Pick<FileStats, 'uid' | 'mode'>,
  own: number | undefined = process.getuid?.(),
): string | undefined {
  if (isWindows()) return undefined
  return foreign(uid, own) ?? (isOpen(mode) ? 'other users can write to the directory' : undefined)
}

const foreign = (uid: number, own: number | undefined): string | undefined =>
  uid === own ? undefined : `the directory belongs to user ${uid}, but this process runs as user ${own}`

/** Whether the mode allows the group or other users to write, as it does for /tmp. */
const isOpen = (mode: number): boolean => (mode & 0o022) !== 0

async function check(path: string, found: FileStats): Promise<void> {
  const names = await readdir(path)
  // If the directory already contains a member's data, the errors below must explain how to keep that data, rather than
  // just recommend another directory.
  const hasData = hasMemberData(names)
  if (!isWindows()) checkOwner(path, found, hasData)
  if (isLinux()) await checkFileSystem(path, hasData)
  if (!isWindows()) checkMode(path, found, hasData)
  // Reject a directory that contains the store of a non-shared member. A shared member keeps its data in `store/`, so
  // it would ignore the existing data and start empty.
  const isNew = !names.some((name) => /^host-\d+$/.test(name))
  if (isNew && names.some((name) => /^journal-\d+$/.test(name)))
    throw unusable(
      path,
      'the directory already contains the data of a non-shared member',
      `to keep its data, move all files to ${join(path, 'store')}`,
    )
  if (isNew && names.includes('CURRENT'))
    throw unusable(path, 'it holds a LevelDB database', `to keep its data, ${otherStoreRemedy}`)
}

const ownerRemedy = (path: string): string =>
  `run this process as the owner of the directory, or change the owner: chown -R ${process.getuid?.()} ${path}`

function checkOwner(path: string, { uid }: FileStats, hasData: boolean): void {
  const owner = foreign(uid, process.getuid?.())
  if (owner !== undefined) throw unusable(path, owner, hasData ? ownerRemedy(path) : remedy)
}

async function checkFileSystem(path: string, hasData: boolean): Promise<void> {
  const { type, isLocal } = await identifyFileSystem(path)
  if (isLocal) return
  const name = otherTypes.get(type) ?? 'an unknown file system'
  const local = hostMountTypes.has(type)
    ? `${remedy} (in a container, on a named volume instead of a bind mount)`
    : remedy
  const advice = hasData ? `${local}, and move the contents of this directory there` : local
  throw unusable(
    path,
    `the directory is on ${name} (type 0x${type.toString(16)}), which is not a supported local file system`,
    advice,
  )
}

function checkMode(path: string, found: FileStats, hasData: boolean): void {
  const accessProblem = foreignAccessReason(found)
  // The sticky bit indicates a temporary directory such as /tmp. Temporary directories are unsuitable even with the
  // right permissions, because systemd deletes files there after ten days, even if they are in use. The error therefore
  // recommends another location instead of `chmod`.
  const isTemporary = (found.mode & 0o1000) !== 0
  if (accessProblem !== undefined && hasData && !isTemporary)
    throw unusable(
      path,
      accessProblem,
      `verify that no other user has modified the files in the directory, then run: chmod 700 ${path}`,
    )
  if (accessProblem !== undefined)
    throw unusable(path, accessProblem, isTemporary ? remedy : `use a subdirectory: '${join(path, 'coord')}'`)
  if ((found.mode & 0o077) !== 0)
    throw unusable(path, 'other users can open it', `make it private with: chmod 700 ${path}`)
}

function unusable(path: string, reason: string, advice: string, cause?: unknown): CoordError {
  return new CoordError('COORD_STORE_FAILED', `processes cannot share a member in ${path}: ${reason}; ${advice}`, {
    cause,
  })
}

/** The remedies for system errors that choosing another directory would not fix. */
const remedies: Readonly<Record<string, string>> = {
  ENOSPC: 'make room on the disk',
  EDQUOT: 'free some space or raise the disk quota',
  EROFS: readOnlyAdvice,
  EIO: 'the disk reported an I/O error: check the system log',
  EMFILE: 'raise the limit of open files for the process',
  ENFILE: 'raise the limit of open files for the host',
}

/**
 * Wraps a file system error in a `CoordError` that suggests a fix. The message omits the system error's path, which may
 * contain a random socket name. Repeated failures therefore produce identical messages and can be deduplicated.
 */
export function asUnusable(path: string, error: unknown): CoordError {
  if (error instanceof CoordError) return error
  if (isDeniedByRuntime(error))
    return unusable(path, "the runtime's permission model denies access", flagsFor(path), error)
  const { errno = 0 } = error as NodeJS.ErrnoException
  const [code = '', text = ''] = isUnnamedQuotaError(error)
    ? ['EDQUOT', 'disk quota exceeded']
    : (getSystemErrorMap().get(errno) ?? [])
  const advice = remedies[code] ?? (code === 'EACCES' ? ownerRemedy(path) : remedy)
  return unusable(path, code === '' ? messageOf(error) : `${text} (${code})`, advice, error)
}

function flagsFor(path: string): string {
  const paths = isLinux() ? `${path} and /proc/self/fd` : path
  return `allow reading and writing ${paths}, and allow local sockets (on Deno, use --allow-all). If the permission model also disables fsync, as in current Node.js releases, turn the permission model off`
}
