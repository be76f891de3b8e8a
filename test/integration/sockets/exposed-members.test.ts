/** A listener that other machines can reach needs strong credentials, and a running ensemble gets them without downtime. */
import assert from 'node:assert/strict'
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer } from 'node:net'
import type { Coord, JoinOptions } from 'embedded-coord'
import { MemoryNetwork } from 'embedded-coord/adapters/transport-memory'
import { serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn } from '../../support/loopback.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { memberTls } from '../adapters/certificates.ts'
import { runCli } from '../adapters/run-cli.ts'
import { addressAt, test, until, type World } from './fixture.ts'

const strong = 'Zk0Jx0m1cQ4t9yVb7n2LwE5hR8sU3aDf'
const advertise = 'ws://orders.invalid:7400'

/** Returns the address of a proxy to `port` that marks its requests as forwarded. */
async function proxyTo(world: World, port: number): Promise<string> {
  const proxy = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', (request) => {
        const member = connect(port, '127.0.0.1').on('error', () => socket.destroy())
        member.write(String(request).replace('\r\n', '\r\nX-Forwarded-For: 203.0.113.7\r\n'))
        socket
          .on('close', () => member.destroy())
          .pipe(member)
          .pipe(socket)
      }),
  )
  world.defer(() => proxy.close())
  return addressAt(await listenOn(proxy))
}

describe('a member that other machines can reach', () => {
  const exposures: Record<string, () => JoinOptions> = {
    'all interfaces': () => ({ listen: { port: 0, host: '0.0.0.0' } }),
    "the application's server": () => ({ listen: { server: createHttpServer() } }),
    'an advertised proxy': () => ({ listen: { port: 0 }, advertise }),
  }
  for (const [name, exposure] of Object.entries(exposures))
    test(`needs a secret of 32 characters on ${name}`, async (world) => {
      await assert.rejects(world.join(exposure()), /set secret/)
      for (const secret of [strong.slice(1), `${strong.slice(1)}\r\n`, ['short', 'other'], [null, 'short']])
        await assert.rejects(world.join({ ...exposure(), secret }), { name: 'TypeError', message: /at least 32/ })
      await assert.rejects(world.join({ ...exposure(), secret: [null] }), /secret\[0\] must be/)
    })

  test('may list null only where it could run without a secret before', async (world) => {
    const isAdvised = ({ message }: Error): boolean => message.includes('[null, next]')
    await assert.rejects(world.join({ listen: { port: 0 }, advertise }), isAdvised)
    const transport = Object.assign(new MemoryNetwork().transport('a'), { exposed: true })
    const places = [{ listen: { port: 0, host: '0.0.0.0' } }, { listen: { server: createHttpServer() } }, { transport }]
    for (const place of places) {
      const options = { ...place, waitFor: 'start' } as const
      await assert.rejects(world.join({ ...options, secret: [null, strong] }), /null in secret would admit/)
      await assert.rejects(world.join(options), (error: Error) => !isAdvised(error))
    }
  })

  test('is checked in a process that only shares it', async (world) => {
    const [port = 0] = await freePorts(1)
    const options = { share: world.folder(), listen: { port }, advertise: addressAt(port), secret: 'short' }
    await world.join(options)
    await assert.rejects(world.join({ ...options, advertise }), /at least 32/)
  })

  test('needs no long secret behind mutual TLS, or on a name of loopback', async (world) => {
    const waitFor = 'start'
    await world.join({ listen: { port: 0 }, advertise: 'wss://orders.invalid', tls: memberTls, secret: 'a', waitFor })
    for (const host of ['localhost', '127.0.0.2', '[::1]'])
      await world.join({ listen: { port: 0 }, advertise: `ws://${host}:7400`, waitFor })
  })

  test('warns until a rotation has ended', async (world) => {
    using warnings = capturedWarnings()
    const count = (): number => warnings.messages.filter((text) => text.includes('short secret')).length
    const options = { listen: { port: 0 }, advertise, waitFor: 'start' } as const
    await world.join({ ...options, secret: strong })
    assert.equal(count(), 0)
    await world.join({ ...options, secret: ['short', strong] })
    await world.join({ ...options, secret: [null, strong] })
    assert.equal(count(), 2)
    // A proxy that `advertise` does not name is admitted too.
    await world.join({ listen: { port: 0 }, secret: [null, strong] })
    assert.equal(count(), 3)
  })

  test('rejects a forwarded request unless it has a secret', async (world) => {
    for (const secret of [undefined, strong]) {
      const [port = 0] = await freePorts(1)
      await world.join({ listen: { port }, secret })
      const said = await runCli(['ls', '/'], { COORD_PEERS: await proxyTo(world, port), COORD_SECRET: secret })
      if (secret === undefined) assert.match(said.error, /admits no request that a proxy has forwarded/)
      else assert.equal(said.code, 0, said.error)
    }
  })

  for (const current of [null, 'short'])
    for (const isProxied of [false, true])
      test(`replaces the secret ${current} member by member${isProxied ? ', behind proxies' : ''}`, async (world) => {
        const ports = await freePorts(3)
        const peers = await Promise.all(ports.map(async (port) => (isProxied ? proxyTo(world, port) : addressAt(port))))
        const places = ports.map((port, index) => ({
          listen: { port },
          advertise: peers[index],
          storage: world.folder(),
        }))
        const start = (index: number, secret: JoinOptions['secret']) => world.join({ ...places[index], peers, secret })
        const { joinEnsemble } = await released(lastRelease)
        const first = { peers, secret: current ?? undefined }
        const coords = await Promise.all(places.map((place) => joinEnsemble({ ...place, ...first })))
        world.defer(() => coords.map((coord) => coord.close()))
        let count = 0
        for (const secret of [[current, strong], strong])
          for (const index of [0, 1, 2]) {
            await until('all vote', () => coords.every(({ member }) => /leader|follower/.test(member.role)))
            await coords[index]?.close()
            coords[index] = await start(index, secret)
            for (const coord of coords) {
              await coord.ready()
              count += 1
              assert.equal(await (coord as Coord).counter('/writes').add(), count)
            }
          }
      })
})

describe('a gateway without credentials', () => {
  test('may advertise only loopback', async (world) => {
    const coord = await world.join()
    await assert.rejects(serveZooKeeper(coord, { port: 0, advertise: '10.9.0.1:2181' }), /without credentials/)
    await serveZooKeeper(coord, { port: 0, advertise: 'localhost:2181' })
  })

  test('rejects a forwarded request to its admin endpoint', async (world) => {
    const { adminPort } = await serveZooKeeper(await world.join(), { port: 0, admin: { port: 0 } })
    const statusWith = async (headers: Record<string, string>): Promise<number> =>
      (await fetch(`http://127.0.0.1:${adminPort}/commands/ruok`, { headers })).status
    assert.deepEqual([await statusWith({}), await statusWith({ 'x-forwarded-for': '203.0.113.7' })], [200, 403])
    assert.equal(await statusWith({ 'x-forwarded-proto': 'https' }), 403)
  })
})
