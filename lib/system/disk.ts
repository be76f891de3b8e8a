/**
 * File operations that never queue in libuv's thread pool. They use the pool while it has a free thread
 * (thread-pool.ts), and a disk thread otherwise (disk-threads.ts). Everything that a write, a start or a takeover waits
 * for uses these functions instead of `node:fs/promises`. Otherwise, an application that fills the pool, as by hashing
 * passwords, would stall every commit and every handover of a lock.
 */
import fs, { type BigIntStats, type Stats, type StatsFs } from 'node:fs'
import promises from 'node:fs/promises'
import { isMainThread } from 'node:worker_threads'
import { callOnThread, type DiskThread, hasDiskThreads, NoThreadError } from './disk-threads.ts'
import { probePool } from './thread-pool.ts'

/** Performs an operation with one of its two implementations. */
export type Route = <T>(inPool: () => Promise<T>, onThread: () => Promise<T>) => Promise<T>

export const viaPool: Route = (inPool) => inPool()

export const viaThread: Route = (inPool, onThread) =>
  onThread().catch((error: unknown) => {
    if (error instanceof NoThreadError) return inPool()
    throw error
  })

const viaFreeThread: Route = (inPool, onThread) =>
  hasDiskThreads() ? probePool(inPool, () => viaThread(inPool, onThread)) : inPool()

const onThread = async <T>(name: string, ...args: readonly unknown[]): Promise<T> =>
  (await callOnThread(name, args)).result as T

/** Calls a function of `node:fs` that takes a callback. */
const inPool = <T>(name: keyof typeof fs, ...args: readonly unknown[]): Promise<T> =>
  new Promise((resolve, reject) => {
    const call = fs[name] as (...all: unknown[]) => void
    call(...args, (error: Error | null, result: T) => (error ? reject(error) : resolve(result)))
  })

/** Calls a function of `node:fs/promises`. It must be a single task for the pool, which `readFile` and `rm` are not. */
const onPath = <T>(name: keyof typeof promises, ...args: readonly unknown[]): Promise<T> =>
  viaFreeThread(
    () => (promises[name] as (...all: unknown[]) => Promise<T>)(...args),
    () => onThread<T>(name, ...args),
  )

export type FileStats = Pick<Stats, 'dev' | 'ino' | 'mode' | 'uid' | 'size' | 'mtimeMs' | 'ctimeMs'>

const typeFlags = {
  file: fs.constants.S_IFREG,
  directory: fs.constants.S_IFDIR,
  symlink: fs.constants.S_IFLNK,
  socket: fs.constants.S_IFSOCK,
}

export const hasType = ({ mode }: FileStats, type: keyof typeof typeFlags): boolean =>
  (mode & fs.constants.S_IFMT) === typeFlags[type]

export const stat = (path: string): Promise<FileStats> => onPath('stat', path)
export const lstat = (path: string): Promise<FileStats> => onPath('lstat', path)
/** Returns the exact device and inode numbers, without following a symbolic link. */
export const inodeOf = (path: string): Promise<Pick<BigIntStats, 'dev' | 'ino'>> =>
  onPath('lstat', path, { bigint: true })
export const statfs = (path: string): Promise<StatsFs> => onPath('statfs', path)
export const readdir = (path: string): Promise<string[]> => onPath('readdir', path)
export const readlink = (path: string): Promise<string> => onPath('readlink', path)
export const realpath = (path: string): Promise<string> => onPath('realpath', path)
export const mkdir = (path: string, mode?: number): Promise<void> => onPath('mkdir', path, mode)
export const chmod = (path: string, mode: number): Promise<void> => onPath('chmod', path, mode)
export const link = (from: string, to: string): Promise<void> => onPath('link', from, to)
export const rename = (from: string, to: string): Promise<void> => onPath('rename', from, to)
export const unlink = (path: string): Promise<void> => onPath('unlink', path)

export function open(path: string, flags: string | number, mode?: number): Promise<DiskFile> {
  return viaFreeThread(
    async () => new DiskFile(await inPool<number>('open', path, flags, mode), undefined),
    async () => {
      const { result, thread } = await callOnThread('open', [path, flags, mode])
      return new DiskFile(result as number, thread)
    },
  )
}

/** Reads a small file. */
export async function readFile(path: string): Promise<Buffer> {
  await using file = await open(path, 'r')
  const pieces: Buffer[] = []
  for (;;) {
    const piece = Buffer.allocUnsafeSlow(0x4000)
    const bytes = await file.read(piece, null)
    pieces.push(piece.subarray(0, bytes))
    if (bytes < piece.length) return Buffer.concat(pieces)
  }
}

export class DiskFile implements AsyncDisposable {
  #fd: number | undefined
  /** The thread that opened the file, or undefined if the pool did. */
  readonly #opener: DiskThread | undefined

  constructor(fd: number, opener: DiskThread | undefined) {
    this.#fd = fd
    this.#opener = opener
  }

  /** The descriptor, or -1 once the file is closed, because its number may then belong to another file. */
  get fd(): number {
    return this.#opener?.isRunning === false ? -1 : (this.#fd ?? -1)
  }

  stat(): Promise<FileStats> {
    return this.#call(viaFreeThread, 'fstat')
  }

  /** Reads until `into` is full or the file ends, and returns the number of bytes. `null` is the current position. */
  async read(into: Uint8Array, position: number | null): Promise<number> {
    let filled = 0
    while (filled < into.length) {
      const bytes = await this.#readSome(into.subarray(filled), position === null ? null : position + filled)
      if (bytes === 0) break
      filled += bytes
    }
    return filled
  }

  /** Writes all parts contiguously, starting at `position`. */
  async write(parts: readonly Uint8Array[], position: number, route: Route = viaFreeThread): Promise<void> {
    let rest = parts
    let at = position
    // Loop because a write can be partial. For example, a nearly full disk accepts only some of the bytes, and reports
    // the error on the next call.
    while (rest.length > 0) {
      const written = await this.#writeSome(rest, at, route)
      at += written
      const left = skipBytes(rest, written)
      if (written === 0 && left.length > 0) throw new Error('write returned 0 bytes without an error')
      rest = left
    }
  }

  truncate(bytes: number): Promise<void> {
    return this.#call(viaFreeThread, 'ftruncate', bytes)
  }

  datasync(route: Route = viaFreeThread): Promise<void> {
    return this.#call(route, 'fdatasync')
  }

  sync(): Promise<void> {
    return this.#call(viaFreeThread, 'fsync')
  }

  /**
   * Closes the file on the side that opened it, and waits only if that is a free pool. No operation on the file may be
   * pending.
   */
  async close(): Promise<void> {
    const fd = this.#fd
    this.#fd = undefined
    if (fd === undefined) return
    if (this.#opener !== undefined) return this.#opener.close(fd)
    const close = (): Promise<void> => inPool('close', fd)
    // The end of a worker thread would cancel a close that is still queued, and leak the descriptor.
    const closeWithoutWaiting = async (): Promise<void> => (isMainThread ? close() : fs.closeSync(fd))
    await viaFreeThread(close, async () => void closeWithoutWaiting().catch(() => {}))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #call<T>(route: Route, name: keyof typeof fs, ...args: readonly unknown[]): Promise<T> {
    return route(
      () => inPool<T>(name, this.fd, ...args),
      () => onThread<T>(name, this.fd, ...args),
    )
  }

  #readSome(into: Uint8Array, position: number | null): Promise<number> {
    return viaFreeThread(
      () => inPool<number>('read', this.fd, into, 0, into.length, position),
      () =>
        withSharedBuffer(async (shared) => {
          const bytes = await onThread<number>('read', this.fd, shared, 0, Math.min(into.length, sharedBytes), position)
          into.set(shared.subarray(0, bytes))
          return bytes
        }),
    )
  }

  #writeSome(parts: readonly Uint8Array[], position: number, route: Route): Promise<number> {
    const [first] = parts
    return route(
      () =>
        parts.length === 1 && first !== undefined
          ? inPool<number>('write', this.fd, first, 0, first.length, position)
          : inPool<number>('writev', this.fd, parts, position),
      () => withSharedBuffer((shared) => onThread('write', this.fd, shared, 0, fill(shared, parts), position)),
    )
  }
}

const sharedBytes = 0x10_0000
const freeBuffers: Uint8Array[] = []

/**
 * Lends a buffer through which a disk thread reads or writes. Transferring an ordinary buffer would detach it, and the
 * first detached buffer makes V8 deoptimize all code that reads typed arrays. The buffers are reused, because shared
 * memory is freed only after both threads have collected their garbage.
 */
async function withSharedBuffer<T>(use: (shared: Uint8Array) => Promise<T>): Promise<T> {
  const shared = freeBuffers.pop() ?? new Uint8Array(new SharedArrayBuffer(sharedBytes))
  try {
    return await use(shared)
  } finally {
    freeBuffers.push(shared)
  }
}

/** Copies as much of `parts` as fits, and returns the number of bytes. */
function fill(buffer: Uint8Array, parts: readonly Uint8Array[]): number {
  let at = 0
  for (const part of parts) {
    const fitting = part.subarray(0, buffer.length - at)
    buffer.set(fitting, at)
    at += fitting.length
  }
  return at
}

/** Returns the buffers that remain to be written after a partial write of `written` bytes. */
export function skipBytes(parts: readonly Uint8Array[], written: number): readonly Uint8Array[] {
  let left = written
  for (const [index, part] of parts.entries()) {
    if (left < part.length) return [part.subarray(left), ...parts.slice(index + 1)]
    left -= part.length
  }
  return []
}
