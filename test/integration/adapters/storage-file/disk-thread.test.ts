/** Tests durable writes while the application saturates libuv's thread pool. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { pbkdf2 } from 'node:crypto'
import { closeSync, open, openSync } from 'node:fs'
import { access, readFile } from 'node:fs/promises'
import { Worker } from 'node:worker_threads'
import { DiskThread } from '../../../../adapters/storage-file/disk-thread.ts'
import { NodeFiles } from '../../../../adapters/storage-file/files.ts'
import { folderFor } from '../../../support/temp-folder.ts'

/** Keeps the pool busy with hashes, and counts them, until `stop` is called. */
function hashAllTheTime(): { readonly count: () => number; readonly stop: () => Promise<unknown> } {
  let count = 0
  let isOn = true
  const hashing = Array.from({ length: 12 }, async () => {
    while (isOn) {
      await new Promise((resolve) => pbkdf2('password', 'salt', 60_000, 64, 'sha512', resolve))
      count += 1
    }
  })
  return {
    count: () => count,
    stop: () => {
      isOn = false
      return Promise.all(hashing)
    },
  }
}

/** Blocks all pool threads on a FIFO that has no writer. Returns a function that unblocks them. */
function blockPool(pipe: string): () => void {
  execFileSync('mkfifo', [pipe])
  const threads = Number(process.env['UV_THREADPOOL_SIZE'] ?? 4)
  for (let count = 0; count < threads; count += 1) open(pipe, 'r', (_error, fd) => closeSync(fd))
  return () => closeSync(openSync(pipe, 'w'))
}

describe('the durable file writer with a busy libuv thread pool', () => {
  const directory = folderFor('all')

  it('completes writes at the correct offsets without waiting for queued pbkdf2 calls', async () => {
    const files = new NodeFiles(directory.path)
    await (await files.open('log', 'new')).close()
    const file = await files.open('log', 'durable')
    const { count, stop } = hashAllTheTime()
    const waited: number[] = []
    for (let index = 0; index < 30; index += 1) {
      const before = count()
      await file.write([Buffer.from(`${index} `.padStart(4)), Buffer.from('.'.repeat(index))], index * 40)
      waited.push(count() - before)
    }
    await stop()
    await file.close()
    // In the pool, each write would wait behind eight hashes.
    const median = waited.sort((a, b) => a - b)[15] as number
    assert.ok(median < 6, `while one write waits, ${median} hashes end`)
    const text = (await readFile(directory.at('log'))).toString()
    for (let index = 0; index < 30; index += 1)
      assert.equal(text.slice(index * 40, index * 40 + 4 + index), `${index} `.padStart(4) + '.'.repeat(index))
  })

  it('syncs a write on the worker thread if the file needs that', async function () {
    if (process.platform !== 'linux') this.skip()
    // This device accepts writes but no syncs.
    const fd = openSync('/dev/null', 'w')
    const release = blockPool(directory.at('sync-pipe'))
    const write = { fd, parts: [Buffer.from('one')], position: 0, syncs: true, inPool: () => access('/dev/null') }
    const thread = new DiskThread()
    try {
      await assert.rejects(thread.write(write), { code: 'EINVAL', syscall: 'fdatasync' })
    } finally {
      release()
      await thread.settled()
      closeSync(fd)
    }
  })

  it('falls back to a worker thread for writes, and delays close() until the write that is stuck in the pool finishes', async function () {
    if (process.platform === 'win32') this.skip()
    const files = new NodeFiles(directory.path)
    await (await files.open('first', 'new')).close()
    const file = await files.open('first', 'durable')
    const release = blockPool(directory.at('pipe'))
    await file.write([Buffer.from('one')], 0)
    await file.write([Buffer.from('two')], 8)
    let isClosed = false
    const closing = file.close().then(() => {
      isClosed = true
    })
    await new Promise((done) => setTimeout(done, 50))
    assert.equal(isClosed, false, 'the first write is still waiting in the pool')
    release()
    await closing
    assert.equal((await readFile(directory.at('first'))).toString(), 'one\0\0\0\0\0two')
  })

  it('does not detach the buffers that it sends to the worker thread', async function () {
    if (process.platform === 'win32') this.skip()
    const postMessage = Reflect.get(Worker.prototype, 'postMessage') as (...given: unknown[]) => void
    const left: number[] = []
    Worker.prototype.postMessage = function (message, ...rest): void {
      postMessage.call(this, message, ...rest)
      left.push(message.bytes.length)
    }
    const files = new NodeFiles(directory.path)
    await (await files.open('kept', 'new')).close()
    const file = await files.open('kept', 'durable')
    const release = blockPool(directory.at('third pipe'))
    try {
      await file.write([Buffer.from('one'), Buffer.from('two')], 0)
      assert.deepEqual(left, [6])
    } finally {
      Worker.prototype.postMessage = postMessage
      release()
      await file.close()
    }
  })

  it('reports write errors from both the pool and the worker thread', async function () {
    if (process.platform === 'win32') this.skip()
    const thread = new DiskThread()
    const release = blockPool(directory.at('other pipe'))
    const closed = 1_000_000
    const write = (inPool: () => Promise<void>): Promise<void> =>
      thread.write({ fd: closed, parts: [Buffer.from('x')], position: 0, syncs: true, inPool })
    let failInPool: (error: Error) => void = assert.fail
    const inPool = new Promise<void>((_done, fail) => {
      failInPool = fail
    })
    try {
      await assert.rejects(
        write(() => inPool),
        { code: 'EBADF', syscall: 'write' },
      )
      failInPool(new Error('the pool could not write it, either'))
      await thread.settled()
      await assert.rejects(write(async () => {}))
    } finally {
      release()
    }
  })

  it('does not mistake a blocked event loop for a saturated thread pool', async () => {
    const stayed: boolean[] = []
    for (let index = 0; index < 5; index += 1) {
      const thread = new DiskThread()
      const inPool = (): Promise<void> => new Promise((done) => setTimeout(done, 25))
      await thread.write({ fd: 1, parts: [Buffer.from('x')], position: 0, syncs: true, inPool })
      for (const end = performance.now() + 10; performance.now() < end; );
      await new Promise((done) => setTimeout(done, 20))
      stayed.push(!thread.isPreferred)
    }
    // A loaded machine can trigger the switch too, so one success is enough.
    assert.ok(stayed.includes(true))
  })
})
