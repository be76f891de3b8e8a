/**
 * Implements the `host-<number>` entries as hard links to Unix sockets. The kernel closes a socket only after every
 * thread of its process has exited and no system call is in progress, so `ECONNREFUSED` proves that the process can no
 * longer write to the store. Linux returns that error for no other reason; a full backlog, for example, gives a
 * different error.
 *
 * On macOS and Windows, the entries are regular files instead (host-file.ts).
 */
import { randomBytes } from 'node:crypto'
import { createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { CoordError } from '../../base/errors.ts'
import { codeOf } from '../../base/system-errors.ts'
import { removeFile } from '../../system/busy-files.ts'
import { type FileStats, hasType, inodeOf, link, lstat, readdir } from '../../system/disk.ts'
import { dial, localAddress } from '../../system/local-socket.ts'
import { PendingConnections } from '../../system/pending-connections.ts'
import { isLinux, usesSocketFiles } from '../../system/platform.ts'
import type { HostNames, HostProbe } from './choice.ts'
import type { SharedDirectory } from './directory.ts'
import { hasEnded, readHostFile, writeHostFile } from './host-file.ts'

/** The prefix of a socket's temporary name, which exists only while its process is trying to become the host. */
const ownPrefix = 'own-'
/**
 * The age at which a temporary socket is assumed to be left over from a killed process and is removed. If the process
 * had only stalled, it retries with a new socket.
 */
const leftoverAgeMs = 60_000

/**
 * Limits for connections that have not sent their first message. Processes send that message immediately. The timeout
 * is still generous, because the host process may be busy opening a large store and read the message much later.
 */
const pendingConnectionLimits = { max: 1000, timeoutMs: 60_000 } as const

const hostSocketName = (number: number): string => `host-${number}`

/** Parses the number from a `host-<number>` name, or returns `undefined` for any other name. */
export function numberOf(name: string): number | undefined {
  const digits = /^host-(?<digits>[1-9]\d{0,14})$/.exec(name)?.groups?.['digits']
  return digits === undefined ? undefined : Number(digits)
}

interface OwnSocket {
  /** The socket's temporary name in the directory. */
  readonly name: string
  /** The device and inode, which distinguish this file from a replacement with the same name. */
  readonly file: string
  /** The socket's path, if it is a file outside the directory. The host file then refers to that path. */
  readonly socketFile: string | undefined
  /**
   * Releases the file lock that shows other processes that this process is alive. A no-op on Linux, which needs no such
   * lock.
   */
  readonly release: () => void
}

/**
 * The socket with which this process competes to host the shared member. The socket starts listening before it is
 * linked to a `host-<number>` entry, so the entry never appears dead while this process is alive.
 */
export class HostSocket implements HostNames<Socket>, AsyncDisposable {
  readonly #directory: SharedDirectory
  readonly #server: Server
  readonly #pendingConnections: PendingConnections
  #own: OwnSocket | undefined
  #handler: ((connection: Socket) => void) | undefined
  readonly #waiting = new Set<Socket>()
  readonly #connections = new Set<Socket>()

  constructor(directory: SharedDirectory) {
    this.#directory = directory
    this.#server = createServer((connection) => {
      connection.on('error', () => {})
      this.#connections.add(connection)
      connection.once('close', () => {
        this.#connections.delete(connection)
        this.#waiting.delete(connection)
      })
      // Connections must not keep the process alive. That is the job of the `Coord`'s timers, which the application can
      // release with `unref()`.
      connection.unref()
      if (this.#handler === undefined) this.#waiting.add(connection)
      else this.#handler(connection)
    })
    this.#pendingConnections = new PendingConnections(this.#server, pendingConnectionLimits)
  }

  /**
   * Sets the connection handler. Connections are queued until a handler is set, because other processes can connect as
   * soon as the `host-<number>` entry exists.
   */
  handle(handler: ((connection: Socket) => void) | undefined): void {
    this.#handler = handler
    if (handler === undefined) return
    for (const connection of this.#waiting) handler(connection)
    this.#waiting.clear()
  }

  /** Exempts a connection from the handshake limits once its first message has arrived. */
  admit(connection: Socket): void {
    this.#pendingConnections.admit(connection)
  }

  async list(): Promise<readonly number[]> {
    const names = await readdir(this.#directory.at('.'))
    return names.flatMap((name) => numberOf(name) ?? [])
  }

  async probe(number: number): Promise<HostProbe<Socket>> {
    const path = this.#directory.at(hostSocketName(number))
    if (!isLinux()) return probeHostFile(path)
    let found: FileStats
    try {
      found = await lstat(path)
    } catch (error) {
      return { type: 'unsure', reason: `cannot determine the owner of ${hostSocketName(number)}: ${codeOf(error)}` }
    }
    // Connect only to a socket that belongs to the directory's owner. Any other entry, such as a link to another user's
    // socket, is untrusted.
    if (!hasType(found, 'socket') || found.uid !== this.#directory.owner)
      return {
        type: 'unsure',
        reason: `${hostSocketName(number)} is not a socket that belongs to the directory's owner`,
      }
    return probe(path)
  }

  async take(number: number): Promise<boolean> {
    this.#own ??= await this.#listen()
    if (this.#own === undefined) return false
    try {
      await link(this.#directory.at(this.#own.name), this.#directory.at(hostSocketName(number)))
      return true
    } catch (error) {
      // ENOENT means that this process stalled for so long that another process removed its socket as a leftover.
      const code = (error as NodeJS.ErrnoException).code
      if (code === 'EEXIST' || code === 'ENOENT') return false
      throw error
    }
  }

  async remove(number: number): Promise<void> {
    await removeFile(this.#directory.at(hostSocketName(number)))
  }

  /**
   * Removes this socket's temporary name, and the temporary sockets of processes that were killed while trying to
   * become the host.
   */
  async removeLeftovers(nowMs: number): Promise<void> {
    for (const name of await readdir(this.#directory.at('.'))) {
      if (!name.startsWith(ownPrefix)) continue
      const path = this.#directory.at(name)
      const changedMs = (await lstat(path).catch(() => undefined))?.ctimeMs ?? nowMs
      if (name === this.#own?.name || nowMs - changedMs > leftoverAgeMs) await removeFile(path)
    }
  }

  /**
   * Whether other processes can still reach this socket through the entry `host-<number>`. Returns false if the entry
   * or the directory was deleted or replaced, or if the socket's file in /tmp was deleted.
   */
  async isFound(number: number): Promise<boolean> {
    const own = this.#own
    if (own === undefined || (await fileOf(join(this.#directory.path, hostSocketName(number)))) !== own.file)
      return false
    return own.socketFile === undefined || (await fileOf(own.socketFile)) !== undefined
  }

  /** Destroys all remaining connections without waiting for their peers to close them. */
  cut(): void {
    for (const connection of this.#connections) connection.destroy()
  }

  /**
   * Closes the socket, after which another process may take over the member and open its store. All writes to the store
   * must have finished first.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    const own = this.#own
    if (own === undefined) return
    this.#own = undefined
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve())
    })
    for (const connection of this.#waiting) connection.destroy()
    await closed
    own.release()
  }

  /** Starts listening under a temporary name. Returns `undefined` if the socket file was deleted concurrently. */
  async #listen(): Promise<OwnSocket | undefined> {
    const id = randomBytes(12).toString('hex')
    const name = `${ownPrefix}${id}`
    const path = this.#directory.at(name)
    const address = isLinux() ? path : localAddress(id)
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject)
      // Without `exclusive`, the socket of a node:cluster worker would belong to the primary process.
      this.#server.listen({ path: address, exclusive: true }, resolve)
    })
    this.#server.on('error', () => {})
    this.#server.unref()
    let release = (): void => {}
    try {
      if (!isLinux()) release = writeHostFile(path, address)
      else if (!(await this.#canBeLinked(path))) {
        this.#server.close()
        return undefined
      }
      return { name, file: (await fileOf(path)) ?? '', socketFile: usesSocketFiles() ? address : undefined, release }
    } catch (error) {
      // Closing also removes the socket's file.
      this.#server.close()
      release()
      throw error
    }
  }

  /**
   * Verifies that the file system supports connecting to a socket through a hard link. Throws if it does not, because a
   * live host process would then appear dead and a second process could take over. Returns false if the socket has been
   * deleted.
   */
  async #canBeLinked(path: string): Promise<boolean> {
    const isLinked = await link(path, `${path}-link`).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error
        return false
      },
    )
    const found = isLinked ? await probe(`${path}-link`) : undefined
    await removeFile(`${path}-link`)
    if (found?.type === 'alive') found.connection.destroy()
    if (found?.type !== 'dead') return found?.type === 'alive'
    throw new CoordError(
      'COORD_STORE_FAILED',
      `processes cannot share a member in ${this.#directory.path}: its file system does not support hard links to sockets; use a directory on another file system, such as /run`,
    )
  }
}

async function probe(path: string): Promise<HostProbe<Socket>> {
  const found = await dial(path)
  if (typeof found !== 'string') return { type: 'alive', connection: found }
  return found === 'ECONNREFUSED' ? { type: 'dead' } : unanswered(found)
}

async function probeHostFile(path: string): Promise<HostProbe<Socket>> {
  const address = await readHostFile(path)
  if (address === undefined) return { type: 'unsure', reason: 'the host file cannot be read' }
  const found = await dial(address)
  if (typeof found !== 'string') return { type: 'alive', connection: found }
  if (!hasEnded(path, found)) return unanswered(found)
  await removeFile(address).catch(() => {})
  return { type: 'dead' }
}

const unanswered = (code: string): HostProbe<Socket> => ({
  type: 'unsure',
  reason: `the host does not answer: ${code}`,
})

async function fileOf(path: string): Promise<string | undefined> {
  const stat = await inodeOf(path).catch(() => undefined)
  return stat && `${stat.dev}:${stat.ino}`
}
