/**
 * Worker threads that make blocking file system calls while libuv's thread pool is busy (disk.ts). A thread costs about
 * 10 MB, so it starts with its first call and exits when it is idle.
 *
 * One thread normally makes all calls. If a call is slow, such as a sync or any call to a disk that hangs, the calls
 * behind it move to another thread. A call that has started is never repeated and never times out.
 */
import { Worker } from 'node:worker_threads'
import { clearTimeout, monotonicNow, setTimeout } from './ambient.ts'
import { hasPermissionModel, threadsShareFileDescriptors } from './platform.ts'

const threadsMax = 4
const slowCallMs = 50
const idleMs = 5000
/** How long the pool is used after a thread has failed to start, for example for lack of file descriptors. */
const retryMs = 60_000

/**
 * The worker's source code, inlined as a string so that bundlers need no additional entry point. The thread claims each
 * call by advancing `claimed` to its id, and skips the calls that its parent has claimed first.
 */
const program = `
const { parentPort, workerData: claimed } = require('node:worker_threads')
const fs = require('node:fs')
function perform(name, args) {
  const result = name === 'realpath' ? fs.realpathSync.native(...args) : fs[name + 'Sync'](...args)
  if (!name.includes('stat')) return result
  const fields = {}
  for (const key in result) if (['number', 'bigint'].includes(typeof result[key])) fields[key] = result[key]
  return fields
}
parentPort.on('message', ({ id, name, args }) => {
  if (Atomics.compareExchange(claimed, 0, id - 1n, id) !== id - 1n && name !== 'close') return
  try {
    parentPort.postMessage({ id, result: perform(name, args) })
  } catch ({ message, code, errno, syscall, path }) {
    parentPort.postMessage({ id, error: { message, code, errno, syscall, path } })
  }
})
`

/** The rejection of a call that no thread could start. The caller must use the pool instead. */
export class NoThreadError extends Error {}

interface ThreadResult {
  /** The result of the synchronous function of `node:fs`. Stats have only their numeric fields. */
  readonly result: unknown
  readonly thread: DiskThread
}

interface Call {
  readonly name: string
  readonly args: readonly unknown[]
  readonly resolve: (result: ThreadResult) => void
  readonly reject: (error: Error) => void
}

interface Reply {
  readonly id: bigint
  readonly result?: unknown
  readonly error?: { readonly message: string }
}

const threads: DiskThread[] = []
let unavailableUntil = 0

/** Whether disk threads may be used. A thread would escape Node's permission model, because it inherits no flags. */
export const hasDiskThreads = (): boolean =>
  threadsShareFileDescriptors() && !hasPermissionModel() && monotonicNow() >= unavailableUntil

/** Calls the synchronous variant of the function `name` of `node:fs` on a disk thread. */
export function callOnThread(name: string, args: readonly unknown[]): Promise<ThreadResult> {
  return new Promise((resolve, reject) => {
    const thread = responsiveThread() ?? threads[0]
    if (thread === undefined) reject(new NoThreadError())
    else thread.post({ name, args, resolve, reject })
  })
}

function responsiveThread(): DiskThread | undefined {
  const running = threads.find(({ isIdle }) => isIdle) ?? threads.find(({ isSlow }) => !isSlow)
  if (running !== undefined || threads.length === threadsMax || !hasDiskThreads()) return running
  try {
    threads.push(new DiskThread())
    return threads.at(-1)
  } catch {
    unavailableUntil = monotonicNow() + retryMs
    return undefined
  }
}

export class DiskThread {
  /** Whether the current call has been running for `slowCallMs`. */
  isSlow = false
  readonly #worker: Worker
  /** The id of the last call that the thread has started, or that has moved to another thread. */
  readonly #claimed = new BigInt64Array(new SharedArrayBuffer(8))
  readonly #calls = new Map<bigint, Call>()
  #lastId = 0n
  #openFiles = 0
  /** Detects a slow call while calls are pending, and otherwise ends the thread. */
  #timer: NodeJS.Timeout | undefined

  constructor() {
    const options = { eval: true, execArgv: [], env: {}, name: 'embedded-coord: disk', workerData: this.#claimed }
    this.#worker = new Worker(program, options)
    this.#worker.on('message', (reply: Reply) => this.#onReply(reply))
    // Ignore the error. Only the 'exit' event that follows proves that the thread has stopped writing.
    this.#worker.on('error', () => {})
    this.#worker.on('exit', () => this.#onExit())
    this.#rest()
  }

  get isIdle(): boolean {
    return this.#calls.size === 0
  }

  /** False once the thread has exited, which closes the files that it has opened. */
  get isRunning(): boolean {
    return threads.includes(this)
  }

  post(call: Call): void {
    const id = this.#lastId + 1n
    this.#worker.postMessage({ id, name: call.name, args: call.args })
    this.#lastId = id
    this.#calls.set(id, call)
    if (this.#calls.size > 1) return
    // Keep the process alive only while calls are pending.
    this.#worker.ref()
    this.#watch()
  }

  /**
   * Closes a file that this thread has opened, without waiting. No other thread may close it: a worker closes its files
   * when it exits, and by then the number could belong to another file.
   */
  close(fd: number): void {
    if (this.isRunning) this.post({ name: 'close', args: [fd], resolve: () => {}, reject: () => {} })
  }

  #watch(): void {
    const claimed = Atomics.load(this.#claimed, 0)
    this.#setTimer(slowCallMs, () => {
      const ids = [...this.#calls.keys()]
      this.isSlow = Atomics.load(this.#claimed, 0) === claimed && ids.some((id) => id <= claimed)
      if (this.isSlow && claimed < this.#lastId) this.#moveCallsAfter(claimed)
      this.#watch()
    })
  }

  #moveCallsAfter(claimed: bigint): void {
    const other = responsiveThread()
    if (other === undefined || Atomics.compareExchange(this.#claimed, 0, claimed, this.#lastId) !== claimed) return
    for (const [id, call] of this.#calls) {
      if (id <= claimed || call.name === 'close') continue
      this.#calls.delete(id)
      other.post(call)
    }
  }

  #onReply({ id, result, error }: Reply): void {
    const call = this.#calls.get(id) as Call
    this.#calls.delete(id)
    this.isSlow = false
    if (call.name === 'close') this.#openFiles -= 1
    if (call.name === 'open' && error === undefined) this.#openFiles += 1
    if (this.isIdle) this.#rest()
    if (error === undefined) call.resolve({ result, thread: this })
    else call.reject(Object.assign(new Error(error.message), error))
  }

  #rest(): void {
    this.#worker.unref()
    this.#setTimer(idleMs, () => {
      if (this.#openFiles > 0) return
      threads.splice(threads.indexOf(this), 1)
      void this.#worker.terminate()
    })
  }

  #onExit(): void {
    if (!this.isRunning) return
    threads.splice(threads.indexOf(this), 1)
    clearTimeout(this.#timer)
    unavailableUntil = monotonicNow() + retryMs
    const claimed = Atomics.load(this.#claimed, 0)
    for (const [id, { reject }] of this.#calls)
      reject(id > claimed ? new NoThreadError() : new Error('the disk thread exited during an operation'))
  }

  #setTimer(ms: number, callback: () => void): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(callback, ms).unref()
  }
}
