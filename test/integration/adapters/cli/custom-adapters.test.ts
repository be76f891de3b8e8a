/** The CLI with an application's own transport and store. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type CliAdapters, runCli as runAsScript } from '../../../../adapters/cli/index.ts'
import { MemoryNetwork } from '../../../../adapters/transport-memory/index.ts'
import { webSocketTransport } from '../../../../adapters/transport-websocket/index.ts'
import type { JoinOptions } from '../../../../lib/index.ts'
import type { Connection, ConnectionHandlers, Transport } from '../../../../lib/ports/index.ts'
import { warningsOf } from '../../../support/coords.ts'
import { refusesMisuse, test, until, type World } from '../../sockets/fixture.ts'
import { Database, type Wrapping, wrappedTransport } from '../custom-adapters.ts'
import { runCli, type Said } from '../run-cli.ts'

const secret = 'a secret that is only for this test'
const program = ['node', '/my app/coord.mjs']
const timeout = ['--timeout', '50']

const runWith = (adapters: CliAdapters, words: readonly string[], COORD_SECRET = secret): Promise<Said> =>
  runCli(words, { COORD_SECRET }, false, { adapters, program })

/** Starts a sole member, and returns it with a function that runs a command against it. */
async function start(world: World, wrap: (inner: Transport) => Transport = wrappedTransport, more: JoinOptions = {}) {
  const network = new MemoryNetwork()
  const coord = await world.join({ name: 'a', peers: ['a'], secret, transport: wrap(network.transport('a')), ...more })
  warningsOf(coord)
  const cli = (words: readonly string[], given = secret): Promise<Said> =>
    runWith({ transport: network.transport() }, [...words, '--peers', 'a', ...timeout], given)
  return { coord, cli, network }
}

const wrapping = (options: Wrapping) => (inner: Transport) => wrappedTransport(inner, options)

/** Accepts a connection only when its first frame has arrived, and delivers that frame inside `open`. */
const acceptingLate = (inner: Transport): Transport => ({
  ...wrappedTransport(inner),
  listen: (accept, limits) =>
    inner.listen((connection) => {
      let handlers: ConnectionHandlers | undefined
      const viewWith = (first: Uint8Array): Connection => ({
        remoteAddress: connection.remoteAddress,
        bufferedBytes: 0,
        open(given) {
          handlers = given
          given.frame(first)
        },
        send: (frame) => connection.send(frame),
        close: (reason) => connection.close(reason),
      })
      connection.open({
        frame: (bytes) => (handlers === undefined ? accept(viewWith(bytes)) : handlers.frame(bytes)),
        closed: (reason) => handlers?.closed(reason),
      })
    }, limits),
})

describe('the CLI with a custom transport', () => {
  test('runs commands with the secret, and is denied without it', async (world) => {
    const { coord, cli } = await start(world)
    assert.equal(JSON.parse((await cli(['status', '--json'])).out).leader, 'a')
    assert.equal((await cli(['create', '/a'])).code, 0)
    assert.ok(await coord.exists('/a'))
    assert.equal((await cli(['status'], 'another')).code, 5)
  })

  for (const [which, wrap] of Object.entries({ 'in a later turn': wrappedTransport, 'inside open': acceptingLate }))
    test(`reaches a member whose store fails, if the first frame arrives ${which}`, async (world) => {
      const inner = new Database().storage()
      let isFailing = false
      const commit: typeof inner.commit = (change) =>
        isFailing ? Promise.reject(new Error('the disk is gone')) : inner.commit(change)
      const { coord, cli } = await start(world, wrap, { storage: { ...inner, commit } })
      assert.equal((await cli(['status'])).code, 0)
      isFailing = true
      coord.create('/a').catch(() => {})
      await until('the store fails', () => coord.state !== 'connected')
      assert.match((await cli(['why'])).text, /the disk is gone/)
    })

  test('reaches a WebSocket member through a wrapper around the WebSocket transport', async (world) => {
    const { member } = await world.join({ listen: { port: 0 }, secret })
    const transport = wrappedTransport(webSocketTransport())
    const { code, error } = await runWith({ transport }, ['ls', '/', '--peers', member.address, ...timeout])
    assert.equal(code, 0, error)
  })

  test('is kept out by forOperators: false', async (world) => {
    const { cli } = await start(world, wrapping({ connection: () => ({ forOperators: false }) }))
    const { code, error } = await cli(['ls', '/'])
    assert.equal(code, 2)
    assert.match(error, /does not admit operator tools/)
  })

  test('is kept out by verifyNames, unless its connection has a certificate', async (world) => {
    const certificate = { names: 'tool', isFor: () => false }
    const refused = await start(world, wrappedTransport, { verifyNames: true })
    assert.match((await refused.cli(['ls', '/'])).error, /no certificate was presented/)
    const admitted = await start(world, wrapping({ connection: () => ({ certificate }) }), { verifyNames: true })
    assert.equal((await admitted.cli(['ls', '/'])).code, 0)
  })

  test('does not take a member at the address "operator" for a tool', async (world) => {
    const { coord, network } = await start(world)
    await world.join({ name: 'ask', peers: async () => ['a'], secret, transport: network.transport('operator') })
    await until('both are members', () => coord.member.members.length === 2)
  })

  test('asks a member whose address only resembles that of a member without a network', async (world) => {
    const { coord, cli, network } = await start(world)
    const transport = network.transport('local:orders')
    warningsOf(await world.join({ name: 'b', peers: async () => ['a'], secret, transport }))
    await until('both are members', () => coord.member.members.length === 2)
    const { members } = JSON.parse((await cli(['status', '--json'])).out)
    assert.equal(members.find(({ name }: { name: string }) => name === 'b').answered, true)
  })

  it('needs addresses, refuses certificate flags, and closes the transport after any command', async () => {
    let closes = 0
    const transport = { ...wrappedTransport(new MemoryNetwork().transport()), close: async () => void closes++ }
    for (const command of ['status', 'ls']) {
      const { code, error } = await runWith({ transport }, [command])
      assert.equal(code, 64)
      assert.match(error, /set --peers or COORD_PEERS/)
    }
    const tls = ['--ca', 'a', '--cert', 'b', '--key', 'c']
    assert.match((await runWith({ transport }, ['status', '--peers', 'a', ...tls])).error, /do not apply/)
    await runWith({ transport }, ['--version'])
    assert.equal(closes, 4)
  })

  it('rejects invalid adapters', async () => {
    await refusesMisuse(/unknown option 'store'/, runAsScript([], { store: () => {} } as never))
    await refusesMisuse(/transport must be an object/, runAsScript([], { transport: MemoryNetwork as never }))
    await refusesMisuse(/must be a function/, runAsScript([], { storage: new Database().storage() as never }))
  })
})

describe('the CLI with a custom store', () => {
  test('saves a snapshot that a new member restores', async (world) => {
    const [database, file] = [new Database(), join(world.folder(), 'snapshot')]
    const coord = await world.join({ storage: database.storage() })
    await coord.create('/kept')
    await coord.close()
    const storage = (location: string) => (location === 'orders' ? database : new Database()).storage()
    assert.match((await runWith({ storage }, ['snapshot', file, '--store', 'other'])).error, /holds no data/)
    assert.equal((await runWith({ storage }, ['snapshot', file, '--store', 'orders', '--sublevel', 'a'])).code, 64)
    assert.equal((await runWith({ storage }, ['snapshot', file, '--store', 'orders'])).code, 0)
    assert.ok(await (await world.join({ restoreFrom: file })).exists('/kept'))
  })
})

describe('suggested command lines', () => {
  test("start with the application's script", async (world) => {
    const { network } = await start(world)
    const { error } = await runWith({ transport: network.transport() }, ['can-stop', '--peers', 'a,b', ...timeout])
    assert.match(error, /: node '\/my app\/coord.mjs' can-stop MEMBER --peers a,b\n$/)
  })

  it('are followed by what to replace, if they name embedded-coord', async () => {
    for (const words of [['help'], ['get']])
      assert.match((await runWith({}, words)).error, /replace embedded-coord with: node '\/my app\/coord.mjs'\n$/)
    assert.equal((await runCli(['help'], {})).error, '')
  })

  test('say what to replace if the plain tool meets a custom address or store', async (world) => {
    const file = join(world.folder(), 'orders.db')
    writeFileSync(file, '')
    assert.match((await runCli(['status', '--peers', 'tcp://127.0.0.1:1'], {})).error, /custom transport.*runCli/)
    assert.match((await runCli(['snapshot', `${file}.snapshot`, '--store', file], {})).error, /custom store.*runCli/)
  })
})
