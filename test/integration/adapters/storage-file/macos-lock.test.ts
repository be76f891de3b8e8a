/** The store lock of macOS. On Linux, test/package/platforms/macos.test.ts runs these tests in a simulation. */
import assert from 'node:assert/strict'
import fs, { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import net from 'node:net'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { lock } from '../../../../adapters/storage-shared/lock.ts'
import { released } from '../../../released/build.ts'
import { copyInUse } from '../../../support/copy-in-use.ts'
import { failing, replaced, systemError } from '../../../support/system-faults.ts'
import { folderFor } from '../../../support/temp-folder.ts'

const locked = { code: 'COORD_STORE_LOCKED' }

describe('the store lock on macOS', () => {
  before(function () {
    if (process.platform !== 'darwin') this.skip()
  })
  const folder = folderFor('each')

  /** Locks the folder. Also returns the lock's socket files. */
  async function lockAndList() {
    const sockets: string[] = []
    using _ = replaced(
      net.Server.prototype,
      'listen',
      (listen) =>
        function (this: net.Server, ...args) {
          sockets.push((args[0] as { path: string }).path)
          return listen.apply(this, args)
        },
    )
    return { held: await lock(folder.path), sockets }
  }

  /** Leaves files in /tmp as a killed process does. A regular file refuses connections as a stale socket does. */
  async function leaveFiles(): Promise<Disposable> {
    const { held, sockets } = await lockAndList()
    await held.release()
    for (const path of sockets) writeFileSync(path, '')
    return {
      [Symbol.dispose]() {
        for (const path of sockets) rmSync(path, { force: true })
      },
    }
  }

  const failingConnections = (code: string): Disposable =>
    replaced(net, 'connect', () => () => new net.Socket().destroy(systemError(code)))

  it('stays exclusive after its files in /tmp are deleted', async () => {
    const { held, sockets } = await lockAndList()
    for (const path of sockets) rmSync(path)
    await assert.rejects(lock(folder.path), locked)
    await held.release()
    await (await lock(folder.path)).release()
  })

  it('lets other users test its files regardless of the umask, and deletes the files on release', async () => {
    const umask = process.umask(0o077)
    const { held, sockets } = await lockAndList().finally(() => process.umask(umask))
    assert.deepEqual(
      sockets.map((path) => statSync(path).mode & 0o007),
      [0o7, 0o7],
    )
    await held.release()
    assert.deepEqual(sockets.filter(existsSync), [])
  })

  it('goes to exactly one of several simultaneous starts after a crash', async () => {
    using _ = await leaveFiles()
    using _stale = failingConnections('ECONNREFUSED')
    const results = await Promise.allSettled(Array.from({ length: 8 }, () => lock(folder.path)))
    const held = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    for (const each of held) await each.release()
    assert.equal(held.length, 1)
  })

  it('is not blocked by the files of another user’s killed process', async () => {
    using _ = await leaveFiles()
    using _stale = failingConnections('ECONNREFUSED')
    using _sticky = failing(fs.promises, 'unlink', 'EPERM', '/tmp/embedded-coord-')
    const held = await lock(folder.path)
    await assert.rejects(lock(folder.path), locked)
    await held.release()
  })

  it('names the socket file if it cannot test whether another user’s 0.3.0 process is running', async () => {
    using _ = await leaveFiles()
    using _foreign = failingConnections('EACCES')
    await assert.rejects(lock(folder.path), { ...locked, message: /delete \/tmp\/embedded-coord-\w+\)$/ })
  })

  it('falls back to socket files on a file system without locks', async () => {
    using _ = replaced(fs, 'openSync', (open) => (path, flags, mode) => {
      if (path !== fs.realpathSync(folder.path) || flags === 'r') return open(path, flags, mode)
      throw systemError('UNKNOWN')
    })
    const held = await lock(folder.path)
    await assert.rejects(lock(folder.path), locked)
    await held.release()
  })

  it('works in a sandbox that forbids sockets in /tmp, and can be refreshed', async () => {
    using _ = replaced(
      net.Server.prototype,
      'listen',
      () =>
        function (this: net.Server) {
          process.nextTick(() => this.emit('error', systemError('EPERM')))
        },
    )
    const held = await lock(folder.path)
    await held.refresh?.()
    await assert.rejects(lock(folder.path), locked)
    await held.release()
  })

  it('rejects a copy of a store that is in use', async () => {
    const original = new FileStorage(folder.at('store'))
    await original.open()
    await copyInUse(folder.at('store'), folder.at('copy'))
    const copy = new FileStorage(folder.at('copy'))
    await assert.rejects(copy.open(), { ...locked, message: /it is a copy/ })
    await Promise.all([original.close(), copy.close()])
  })

  it('excludes release 0.3.0 in both directions, and fences it when the store changes hands', async () => {
    const old = await released('0.3.0')
    const reaches = new Set<string | undefined>()
    for (const [First, Second] of [
      [old.FileStorage, FileStorage],
      [FileStorage, old.FileStorage],
    ] as const) {
      const [first, second] = [new First(folder.path), new Second(folder.path)]
      await first.open()
      await assert.rejects(second.open(), locked)
      await first.close()
      await second.open()
      reaches.add(/@(\w+) /.exec(readFileSync(folder.at('owner'), 'utf8'))?.[1])
      await second.close()
    }
    assert.equal(reaches.size, 2)
  })
})
