/** Without credentials, a listener admits only its own account, and other machines cannot reach it. */
import assert from 'node:assert/strict'
import { createHook } from 'node:async_hooks'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { connect as connectSocket, createServer, type Socket } from 'node:net'
import { serveClients } from 'embedded-coord/adapters/clients'
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { webSocketTransport } from 'embedded-coord/adapters/transport-websocket'
import { connectZooKeeper, type ServeZooKeeperOptions, serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { peerAccountOf } from '../../../adapters/http-shared/own-account.ts'
import { type Coord, digestId, joinEnsemble } from '../../../lib/index.ts'
import { Children } from '../../support/children.ts'
import { listenOn, rawSocket } from '../../support/loopback.ts'
import { skipOrFail } from '../../support/requirements.ts'
import { capturedWarnings, failing, replaced } from '../../support/system-faults.ts'

const portIn = (address: string): number => Number(new URL(address).port)

describe('the account of a peer', () => {
  /** Returns both ends of `count` connections to a server on `host`. */
  async function connections(host: string, dialed: string, count: number) {
    const accepted: Socket[] = []
    const server = createServer({ allowHalfOpen: true }, (socket) => accepted.push(socket))
    await once(server.listen(0, host), 'listening')
    const { port } = server.address() as { port: number }
    const dialers = Array.from({ length: count }, () => connectSocket({ host: dialed, port }))
    await Promise.all(dialers.map((socket) => once(socket, 'connect')))
    while (accepted.length < count) await once(server, 'connection')
    const dispose = (): void => {
      for (const socket of [...accepted, ...dialers]) socket.destroy()
      server.close()
    }
    return { accepted, dialers, [Symbol.dispose]: dispose }
  }

  for (const [host, dialed] of [
    ['127.0.0.1', '127.0.0.1'],
    ['127.0.0.2', '127.0.0.2'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
    ['::1', '::1'],
  ] as const)
    it(`is found at both ends of a connection to ${dialed}`, async () => {
      using pair = await connections(host, dialed, 1)
      assert.deepEqual(await Promise.all([...pair.accepted, ...pair.dialers].map(peerAccountOf)), ['own', 'own'])
    })

  it('is gone once the peer has closed its socket, which the kernel then lists as that of root', async () => {
    using pair = await connections('127.0.0.1', '127.0.0.1', 1)
    const [accepted, dialer] = [pair.accepted[0] as Socket, pair.dialers[0] as Socket]
    await once(dialer.destroy(), 'close')
    assert.equal(await peerAccountOf(accepted), 'gone')
  })

  it('takes one scan for 300 connections that arrive together', async () => {
    using pairs = await connections('127.0.0.1', '127.0.0.1', 300)
    let scans = 0
    using _ = replaced(fs, 'openSync', (original) => (...args) => {
      if (args[0] === '/proc/self/net/tcp') scans += 1
      return original(...args)
    })
    assert.deepEqual(new Set(await Promise.all(pairs.accepted.map(peerAccountOf))), new Set(['own']))
    // The sockets of other tests can make the kernel skip a row, which costs another scan.
    assert.ok(scans >= 1 && scans <= 3, `${scans} scans`)
  })

  it('does not pause for the length of a stall during a scan', async () => {
    using pairs = await connections('127.0.0.1', '127.0.0.1', 1)
    const unlisted = { remoteAddress: '127.0.0.1', remotePort: 1, localAddress: '127.0.0.1', localPort: 1 } as Socket
    let stallMs = 400
    using _ = replaced(fs, 'openSync', (original) => (...args) => {
      if (args[0] !== '/proc/self/net/tcp') return original(...args)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, stallMs)
      stallMs = 0
      return original(...args)
    })
    const delays: number[] = []
    const hook = createHook({
      init: (_id, type, _trigger, timer) => type === 'Timeout' && delays.push(Reflect.get(timer, '_idleTimeout')),
    }).enable()
    const accounts = await Promise.all([...pairs.accepted, unlisted].map(peerAccountOf)).finally(() => hook.disable())
    assert.deepEqual(accounts, ['own', 'unknown'])
    // The hook also sees the timers that earlier tests of this process have left running.
    assert.ok(delays.includes(250), `the timers had ${delays.join(', ')} ms`)
  })
})

describe('a listener without credentials', () => {
  let coord: Coord
  let children: Children

  beforeEach(async () => {
    coord = await joinEnsemble()
    children = new Children()
  })

  afterEach(async () => {
    await children[Symbol.asyncDispose]()
    await coord.close()
  })

  describe('and another account', () => {
    before(function () {
      if (process.getuid?.() !== 0) skipOrFail(this, 'this user may not start a process of another account')
    })

    /** Returns the port of a TCP relay to `port`, which runs as `nobody`. */
    async function viaOtherAccount(port: number): Promise<number> {
      const relay = `const server = net.createServer((socket) => stream.pipeline(socket, net.connect(${port}, '127.0.0.1'), socket, () => {}))
        server.listen(0, '127.0.0.1', () => console.log(server.address().port))`
      const child = children.add(
        spawn(process.execPath, ['--eval', relay], { uid: 65534, gid: 65534, env: {}, cwd: '/' }),
      )
      return Number(String(await once(child.stdout, 'data')))
    }

    it('serveClients rejects it on a dedicated port, unless it has authenticate', async () => {
      const { address } = await serveClients(coord, { port: 0 })
      await (await connect(address)).close()
      await assert.rejects(connect(`ws://127.0.0.1:${await viaOtherAccount(portIn(address))}`), {
        code: 'COORD_AUTH_FAILED',
        message: /the client runs under another account/,
      })
      const open = await serveClients(coord, { port: 0, authenticate: () => ({}) })
      await (await connect(`ws://127.0.0.1:${await viaOtherAccount(portIn(open.address))}`)).close()
    })

    it("serveClients rejects it on the application's server, although it can read the local credential", async () => {
      const server = createHttpServer()
      const port = await listenOn(server)
      try {
        await serveClients(coord, { server })
        const relayed = await viaOtherAccount(port)
        const [name] = fs.readdirSync('/dev/shm').filter((file) => file.startsWith(`embedded-coord-local-${port}-`))
        const copy = `/dev/shm/embedded-coord-local-${relayed}-${process.pid}-copy`
        fs.copyFileSync(`/dev/shm/${name}`, copy)
        await assert.rejects(
          connect(`ws://127.0.0.1:${relayed}`).finally(() => fs.rmSync(copy)),
          /the client runs under another account/,
        )
      } finally {
        server.close()
      }
    })

    const reports = { scheme: 'digest', id: digestId('reports', 'a password') }
    for (const [options, isServed] of [
      [{}, false],
      [{ requireAuth: ['digest'] }, false],
      [{ requireAuth: [reports] }, true],
      [{ allowAnyone: true }, true],
    ] as const)
      it(`the gateway ${isServed ? 'serves' : 'rejects'} it with ${JSON.stringify(options)}`, async () => {
        using warnings = capturedWarnings()
        const { port } = await serveZooKeeper(coord, { port: 0, ...options })
        const ask = async (at: number): Promise<string> =>
          (
            await (
              await rawSocket(at)
            )
              .end('ruok')
              .toArray()
              .catch(() => [])
          ).join('')
        assert.equal(await ask(port), 'imok')
        const relayed = await viaOtherAccount(port)
        for (const _ of [1, 2]) {
          const socket = await rawSocket(relayed)
          socket.write('ruok')
          assert.equal((await socket.toArray().catch(() => [])).join(''), isServed ? 'imok' : '')
        }
        assert.equal(warnings.messages.filter((text) => text.includes('another account')).length, isServed ? 0 : 1)
      })

    it('the admin endpoint rejects it, unless it has its own allowAnyone', async () => {
      for (const allowAnyone of [undefined, true]) {
        const { adminPort = 0 } = await serveZooKeeper(coord, {
          port: 0,
          allowAnyone: true,
          admin: { port: 0, allowAnyone },
        })
        const statusAt = async (port: number): Promise<number> =>
          (await fetch(`http://127.0.0.1:${port}/commands`)).status
        assert.equal(await statusAt(adminPort), 200)
        assert.equal(await statusAt(await viaOtherAccount(adminPort)), allowAnyone ? 200 : 403)
      }
    })

    for (const [what, network] of [
      ['listen', () => ({ listen: { port: 0 } })],
      [
        'a transport that the application has created',
        () => ({ transport: webSocketTransport({ listen: { port: 0 } }) }),
      ],
    ] as const)
      it(`a member with ${what} rejects it, and both ends say how to add a secret`, async () => {
        using warnings = capturedWarnings()
        await using founder = await joinEnsemble({ storage: 'memory', listen: { port: 0 } })
        const peers = [`ws://127.0.0.1:${await viaOtherAccount(portIn(founder.member.address))}`]
        const joining = joinEnsemble({ ...network(), storage: 'memory', peers, joinTimeoutMs: 2000 })
        await assert.rejects(joining, /admits only its own account: .*give all members a secret/)
        assert.match(warnings.messages.join(), /runs under another account: .*give all members a secret/)
      })

    it('a member does not join the listener of that account', async () => {
      await using listener = await joinEnsemble({ storage: 'memory', listen: { port: 0 }, secret: 'a secret' })
      const peers = [`ws://127.0.0.1:${await viaOtherAccount(portIn(listener.member.address))}`]
      const options = { storage: 'memory', listen: { port: 0 }, role: 'observer', peers } as const
      await assert.rejects(joinEnsemble({ ...options, joinTimeoutMs: 2000 }), /runs under another account/)
      await (await joinEnsemble({ ...options, secret: 'a secret' })).close()
    })
  })

  it("keeps the dashboard's secret path in a private file", async () => {
    const { port, url } = await serveOperatorPage(coord, { port: 0 })
    const file = (await (await fetch(`http://127.0.0.1:${port}/`)).text()).trim().split(' ').at(-1) as string
    assert.ok(url.includes(fs.readFileSync(file, 'utf8')))
    assert.equal(fs.statSync(file).mode & 0o777, 0o400)
  })

  it('names the flag that Deno needs to check accounts', async () => {
    Reflect.set(globalThis, 'Deno', { permissions: { querySync: () => ({ state: 'prompt' }) } })
    using _ = { [Symbol.dispose]: () => void Reflect.deleteProperty(globalThis, 'Deno') }
    await assert.rejects(serveClients(coord, { port: 0 }), { message: /run Deno with --allow-all, or pass/ })
  })

  it('fails at its start if it cannot check accounts', async () => {
    await using founder = await joinEnsemble({ storage: 'memory', listen: { port: 0 } })
    const peers = [founder.member.address]
    using _ = failing(fs, 'openSync', 'ERR_ACCESS_DENIED', '/proc/self/net/tcp')
    for (const start of [
      () => serveClients(coord, { port: 0 }),
      () => serveZooKeeper(coord, { port: 0 }),
      () => serveZooKeeper(coord, { port: 0, allowAnyone: true, admin: { port: 0 } }),
      () => joinEnsemble({ storage: 'memory', listen: { port: 0 } }),
      () => joinEnsemble({ transport: webSocketTransport({}), role: 'observer', peers, joinTimeoutMs: 2000 }),
    ])
      await assert.rejects(start(), { code: 'COORD_SYSTEM_ERROR', message: /cannot read \/proc\/self\/net\/tcp/ })
    const { port } = await serveZooKeeper(coord, { port: 0, allowAnyone: true })
    await (await connectZooKeeper(`127.0.0.1:${port}`)).close()
  })

  it('cannot be a gateway that other machines reach', async () => {
    const unprotected: readonly Partial<ServeZooKeeperOptions>[] = [
      {},
      { requireAuth: ['digest'] },
      { requireAuth: [{ scheme: 'digest', id: digestId('reports', 'a password') }, 'scrypt'] },
      { tls: { requestCert: true } },
      { allowAnyone: 'false' as never },
      { host: '127.0.0.1', allowAnyone: true, admin: { port: 0, host: '0.0.0.0' } },
    ]
    for (const options of unprotected)
      await assert.rejects(serveZooKeeper(coord, { port: 0, host: '0.0.0.0', ...options }), /TypeError: .*allowAnyone/)
  })
})
