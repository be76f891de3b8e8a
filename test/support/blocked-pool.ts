/** Occupies libuv's thread pool, as a burst of password hashes does, but without using a core. */
import { execFileSync } from 'node:child_process'
import { closeSync, constants, open, openSync } from 'node:fs'
import { setProbing } from '../../lib/system/thread-pool.ts'

/** Blocks every thread of the pool on a new FIFO at `path`, until the result is disposed. */
export function blockPool(path: string): AsyncDisposable {
  execFileSync('mkfifo', [path])
  setProbing(true)
  const opened = Array.from(
    { length: Number(process.env['UV_THREADPOOL_SIZE'] ?? 4) },
    () => new Promise<void>((resolve) => open(path, 'r', (_error, fd) => resolve(closeSync(fd)))),
  )
  let released: Promise<void> | undefined
  async function release(): Promise<void> {
    const writer = openSync(path, constants.O_RDWR)
    await Promise.all(opened)
    closeSync(writer)
    setProbing(false)
  }
  return { [Symbol.asyncDispose]: () => (released ??= release()) }
}
