/** Tests the host's socket: idle connections and liveness probes. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { promises } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { SharedDirectory } from '../../../../lib/modes/share/directory.ts'
import { HostSocket } from '../../../../lib/modes/share/host-socket.ts'
import { Children } from '../../../support/children.ts'
import { failing } from '../../../support/system-faults.ts'
import { TempFolder } from '../../../support/temp-folder.ts'

describe('the socket of the process that runs a shared member', () => {
  before(function () {
    if (process.platform !== 'linux') this.skip()
  })

  it('limits idle new connections to 1,000 without closing active connections @slow', async () => {
    using folder = new TempFolder()
    await using directory = await SharedDirectory.open(folder.at('coord'))
    const socket = new HostSocket(directory)
    try {
      assert.equal(await socket.take(1), true)
      socket.handle((connection) => connection.once('data', () => socket.admit(connection)))
      const connected = async (): Promise<Socket> => {
        const one = connect(directory.at('host-1')).on('error', () => {})
        await once(one, 'connect')
        return one
      }
      const talking = await connected()
      talking.write('x')
      const silent: Socket[] = []
      let ended = 0
      for (let count = 0; count < 1_010; count += 1) {
        const one = await connected()
        one.resume().once('close', () => (ended += 1))
        silent.push(one)
      }
      while (ended < 10) await new Promise(setImmediate)
      assert.deepEqual([ended, silent[10]?.destroyed, talking.destroyed], [10, false, false])
      for (const one of [talking, ...silent]) one.destroy()
    } finally {
      await socket[Symbol.asyncDispose]()
    }
  })

  it('gives an inconclusive liveness probe result if lstat fails on the socket file', async () => {
    using folder = new TempFolder()
    await using directory = await SharedDirectory.open(folder.at('coord'))
    await using socket = new HostSocket(directory)
    await socket.take(1)
    using _ = failing(promises, 'lstat', 'EIO', 'host-1')
    assert.deepEqual(await socket.probe(1), { type: 'unsure', reason: 'cannot determine the owner of host-1: EIO' })
  })

  it('is not reported as dead when its listen backlog is full', async () => {
    using folder = new TempFolder()
    await using directory = await SharedDirectory.open(folder.at('coord'))
    const path = directory.at('host-1')
    // A suspended process accepts no connections, so its backlog fills up.
    const listen = `require('node:net').createServer().listen({ path: 'host-1', backlog: 1 }, () => console.log('listens'))`
    await using children = new Children()
    const host = children.add(
      spawn(process.execPath, ['-e', listen], { cwd: directory.path, stdio: ['ignore', 'pipe', 'inherit'] }),
    )
    await once(host.stdout, 'data')
    host.kill('SIGSTOP')
    const codes: (string | undefined)[] = []
    const waiting = Array.from({ length: 5 }, () =>
      connect({ path }).on('error', ({ code }: NodeJS.ErrnoException) => codes.push(code)),
    )
    const found = await new HostSocket(directory).probe(1)
    assert.equal(found.type, 'unsure')
    assert.ok(codes.includes('EAGAIN'), codes.join())
    for (const one of waiting) one.destroy()
    host.kill('SIGKILL')
  })
})
