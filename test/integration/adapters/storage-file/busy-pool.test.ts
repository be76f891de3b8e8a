/** Tests file operations while the application saturates libuv's thread pool. An operation that waits for it hangs. */
import assert from 'node:assert/strict'
import { createHook } from 'node:async_hooks'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { joinEnsemble } from 'embedded-coord'
import { fileDiscovery } from '../../../../adapters/discovery-file/index.ts'
import { LocalCredential, readLocalCredentials } from '../../../../adapters/http-shared/local-credential.ts'
import { NodeFiles } from '../../../../adapters/storage-file/files.ts'
import { HedgedWrites } from '../../../../adapters/storage-file/hedged-writes.ts'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import * as disk from '../../../../lib/system/disk.ts'
import { isPoolBusy, setProbing } from '../../../../lib/system/thread-pool.ts'
import { blockPool } from '../../../support/blocked-pool.ts'
import { built } from '../../../support/bundle.ts'
import { printedBy } from '../../../support/children.ts'
import { replaced } from '../../../support/system-faults.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'

const KiB = 1024

describe('with a busy libuv thread pool', () => {
  const folder = folderFor('each')
  const block = (): AsyncDisposable => blockPool(folder.at('pipe'))

  before(function () {
    if (process.platform === 'win32') this.skip()
  })

  describe('file operations', () => {
    it('read and write more than fits in one shared buffer, and leave the buffers attached', async () => {
      await using _ = block()
      const parts = [randomBytes(3), new Uint8Array(), randomBytes(2500 * KiB), randomBytes(5)]
      await using file = await disk.open(folder.at('file'), 'w+')
      await file.write(parts, 2)
      const read = Buffer.alloc(3000 * KiB)
      assert.equal(await file.read(read, 2), 2500 * KiB + 8)
      assert.ok(read.subarray(0, 2500 * KiB + 8).equals(Buffer.concat(parts)))
    })

    it('return the same results and errors as the pool', async () => {
      fs.writeFileSync(folder.at('file'), randomBytes(40 * KiB))
      const observe = async () => {
        const { dev, ino, mode, uid, size, mtimeMs, ctimeMs } = await disk.lstat(folder.at('file'))
        const { message, code, errno, syscall, path } = await disk.readdir(folder.at('none')).catch((error) => error)
        return [
          [dev, ino, mode, uid, size, mtimeMs, ctimeMs, (await disk.inodeOf(folder.path)).ino],
          [message, code, errno, syscall, path],
          [(await disk.statfs(folder.path)).type, await disk.realpath(folder.path)],
          await disk.readFile(folder.at('file')),
        ]
      }
      const expected = await observe()
      await using _ = block()
      assert.deepEqual(await observe(), expected)
    })

    it('do not wait behind a call that hangs', async () => {
      await using _ = block()
      execFileSync('mkfifo', [folder.at('hung')])
      const hung = disk.open(folder.at('hung'), 'r')
      await Promise.all([disk.mkdir(folder.at('a')), disk.mkdir(folder.at('b'))])
      const writer = fs.openSync(folder.at('hung'), 'r+')
      fs.rmdirSync(folder.at('a'))
      await (await hung).close()
      fs.closeSync(writer)
      await disk.stat(folder.path)
      assert.ok(!fs.existsSync(folder.at('a')), 'the first thread does not repeat the calls that have moved')
    })

    it('close a file at once in a worker, whose end would cancel a queued close', async () => {
      const program = `
        const { parentPort, workerData: [library, path] } = require('node:worker_threads')
        import(library).then(({ DiskFile }) => {
          const fd = require('node:fs').openSync(path, 'w')
          parentPort.on('message', () => new DiskFile(fd, undefined).close().then(() => parentPort.postMessage(fd)))
          parentPort.postMessage(fd)
        })`
      const workerData = [pathToFileURL(await built('lib/system/disk.ts')).href, folder.at('file')]
      const worker = new Worker(program, { eval: true, workerData, execArgv: [] })
      const [fd] = await once(worker, 'message')
      await using blocked = block()
      worker.postMessage('close')
      await once(worker, 'message')
      try {
        // A starting disk thread may already have reused the number.
        assert.notEqual(
          fs.statSync(`/dev/fd/${fd}`, { throwIfNoEntry: false })?.ino,
          fs.statSync(folder.at('file')).ino,
        )
      } finally {
        await Promise.all([worker.terminate(), blocked[Symbol.asyncDispose]()])
      }
    })

    it('close a file on the side that opened it, so that an exiting worker closes no other file', async () => {
      const module = pathToFileURL(await built('lib/system/disk.ts')).href
      const worker = new Worker(
        `const { parentPort: port } = require('node:worker_threads')
        const next = () => new Promise((resolve) => port.once('message', resolve))
        import('${module}').then(async ({ open }) => {
          const first = await open('/dev/null', 'r')
          port.postMessage([])
          await next()
          const second = await open('/dev/null', 'r')
          port.postMessage([first.fd, second.fd])
          await first.close()
          await next()
          await second.close()
          await next()
        })`,
        { eval: true, execArgv: [] },
      )
      await once(worker, 'message')
      await using blocked = block()
      worker.postMessage('open')
      const [numbers] = (await once(worker, 'message')) as [number[]]
      await blocked[Symbol.asyncDispose]()
      worker.postMessage('close')
      const isOpen = (fd: number): boolean => fs.existsSync(`/dev/fd/${fd}`)
      await until('both files are closed', () => !numbers.some(isOpen))
      const mine: number[] = []
      while (!numbers.every(isOpen)) mine.push(fs.openSync('/dev/null', 'r'))
      await worker.terminate()
      for (const fd of mine) fs.closeSync(fd)
    })

    for (const [failure, worker] of Object.entries({
      'cannot be created': 'class { constructor() { throw new Error() } }',
      'exits before its first call': 'class extends threads.Worker { constructor() { super("", { eval: true }) } }',
    }))
      it(`wait for the pool if a thread ${failure}`, async () => {
        const program = `
          const threads = require('node:worker_threads')
          threads.Worker = ${worker}
          require('node:fs').read = () => {}
          import('${pathToFileURL(await built('lib/system/disk.ts')).href}')
            .then(({ realpath }) => realpath('/')).then(console.log)`
        assert.equal(await printedBy(program, []), '/\n')
      })
  })

  describe('a log write', () => {
    it('is synced on the thread if the file needs that', async function () {
      if (process.platform !== 'linux') this.skip()
      await using _ = block()
      // This device accepts writes but no syncs.
      await using file = await disk.open('/dev/null', 'w')
      await assert.rejects(file.datasync(disk.viaThread), { code: 'EINVAL', syscall: 'fdatasync' })
    })

    it('is hedged, and its file stays open until the attempt in the pool has finished', async () => {
      fs.writeFileSync(folder.at('log'), '')
      const file = await new NodeFiles(folder.path).open('log', 'durable')
      await using blocked = block()
      await file.write([Buffer.from('one')], 0)
      await file.write([Buffer.from('two')], 8)
      const closing = file.close()
      assert.equal(await Promise.race([closing, sleep(50, 'open')]), 'open')
      await blocked[Symbol.asyncDispose]()
      await closing
      assert.equal(fs.readFileSync(folder.at('log'), 'latin1'), 'one\0\0\0\0\0two')
    })

    it('shares its timer with earlier writes, and is hedged although that timer has fired', async () => {
      const [writes, file] = [new HedgedWrites(), {}]
      await until('the pool counts as free', () => !isPoolBusy())
      let timers = 0
      const hook = createHook({ init: (_id, type) => (timers += Number(type === 'Timeout')) }).enable()
      for (let count = 0; count < 10; count += 1) await writes.write(file, async () => {})
      hook.disable()
      assert.equal(timers, 1)
      await sleep(50)
      await using _ = block()
      const routes: disk.Route[] = []
      await writes.write(file, (route) => (routes.push(route) === 1 ? new Promise(() => {}) : Promise.resolve()))
      assert.deepEqual(routes, [disk.viaPool, disk.viaThread])
    })

    it('fails if the late attempt of the previous write has failed', async () => {
      await using _ = block()
      const [writes, file] = [new HedgedWrites(), {}]
      let failInPool: (error: Error) => void = assert.fail
      await writes.write(file, (route) =>
        route(
          () => new Promise((_done, fail) => (failInPool = fail)),
          async () => {},
        ),
      )
      failInPool(new Error('late'))
      await Promise.all(writes.pendingFor(file))
      await assert.rejects(
        writes.write(file, async () => {}),
        /late/,
      )
    })
  })

  describe('FileStorage', () => {
    const create = (): FileStorage => new FileStorage(folder.at('store'), { segmentBytes: 64 * KiB })

    /** Appends entries of 20 KiB, each with a checkpoint, so that the log recycles its segments. */
    async function append(storage: FileStorage, from: bigint, to: bigint): Promise<void> {
      for (let zxid = from; zxid <= to; zxid++)
        await storage.commit({
          append: [{ first: zxid, last: zxid, bytes: randomBytes(20 * KiB) }],
          stage: { zxid, from: 0, chunks: [Uint8Array.of(1)] },
          checkpoint: { zxid, chunks: 1 },
          purgeThrough: zxid - 1n,
        })
    }

    /** Makes the next log write slow enough to be hedged, and returns the file that it will write to later. */
    async function hedgeOne(storage: FileStorage): Promise<AsyncDisposable & { readonly fd: number }> {
      await storage.reclaimSpace()
      let fd = -1
      using _ = replaced(fs, 'write', (write) => (...args) => {
        fd = args[0] as number
        return write(...args)
      })
      const blocked = block()
      await storage.commit({ values: new Map([['a', Uint8Array.of(1)]]) })
      return { ...blocked, fd }
    }

    const linksOf = (fd: number): number => fs.fstatSync(fd).nlink

    it('changes segments during a late write, and never recycles the segment that it goes to', async () => {
      const storage = create()
      await storage.open()
      await using late = await hedgeOne(storage)
      await append(storage, 1n, 12n)
      await storage.reclaimSpace()
      assert.equal(linksOf(late.fd), 0)
      await storage.close()
    })

    it('closes during a late write, and its next owner appends to a copy of the segment', async () => {
      const [first, second] = [create(), create()]
      await first.open()
      await using late = await hedgeOne(first)
      await first.close()
      assert.deepEqual([...(await second.open()).values.keys()], ['a'])
      assert.equal(linksOf(late.fd), 0)
      await second.close()
    })

    it('starts from a backup, writes and restarts', async () => {
      await using source = await joinEnsemble()
      await source.create('/a')
      await source.exportSnapshot(folder.at('backup'))
      await using _ = block()
      const first = await joinEnsemble({ storage: create(), restoreFrom: folder.at('backup') })
      await first.create('/b', new Uint8Array(200 * KiB))
      await first.close()
      await using second = await joinEnsemble({ storage: create() })
      assert.ok((await second.exists('/a')) && (await second.exists('/b')))
    })

    it('writes on a file system that caches attributes', async () => {
      await using _ = block()
      using _type = replaced(
        Worker.prototype,
        'postMessage',
        (post) =>
          function (this: Worker, message) {
            const { name } = message as { name: string }
            return post.call(this, name === 'statfs' ? { ...(message as object), args: ['/proc'] } : message)
          },
      )
      const storage = create()
      await storage.open()
      await append(storage, 1n, 2n)
      await storage.close()
    })
  })

  it('processes that share a member start and take over', async () => {
    await using _ = block()
    const options = { share: folder.at('coord'), sessionTimeoutMs: 60_000 }
    const host = await joinEnsemble(options)
    await using guest = await joinEnsemble(options)
    const lock = await guest.lock('/lock')
    await host.close()
    await guest.create('/after')
    assert.ok(lock.held)
  })

  it('peers and local credentials are read from their files', async () => {
    fs.writeFileSync(folder.at('peers'), 'ws://a:1\n')
    const credential = new LocalCredential(1, 'machine')
    try {
      await using _ = block()
      assert.deepEqual(await fileDiscovery(folder.at('peers')).find(new AbortController().signal), ['ws://a:1'])
      assert.ok((await readLocalCredentials(1)).includes(credential.secret))
    } finally {
      credential.withdraw()
    }
  })
})

describe('an idle libuv thread pool', () => {
  before(() => setProbing(true))
  after(() => setProbing(false))

  it('is used although the event loop is often blocked', async () => {
    // A loaded machine can make the pool look busy for a while.
    await until('the pool counts as free', async () => {
      const reading = disk.readdir('.')
      for (const end = performance.now() + 30; performance.now() < end; );
      await reading
      return !isPoolBusy()
    })
  })
})
