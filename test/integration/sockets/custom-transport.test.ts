/** A member on a custom transport has the guarantees of one on the built-in transport. */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import { checkMergedOptions } from '../../../lib/api/options/join-option-checks.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import type { Endpoint } from '../../../lib/ports/index.ts'
import { SystemHolderFiles } from '../../../lib/runtime/grace/system-holder-files.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'
import { warningsOf } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { type Wrapping, wrappedTransport } from '../adapters/custom-adapters.ts'
import { refusesMisuse, test, until, type World } from './fixture.ts'

const secret = 'a secret that is only for this test'
const newPlace = (): Endpoint => ({ name: `test ${randomUUID()}`, isOpen: () => true })

const hasHolderFile = ({ member }: Coord): boolean =>
  new SystemHolderFiles().find().some((file) => file.member === member.id)

/** Starts a sole voter on a new network, and lets an observer on that network hold `/ledger`. */
async function withHolder(world: World, address: string, wrapping: Wrapping) {
  const network = new MemoryNetwork()
  const common = { peers: [address], secret }
  const voter = await world.join({ ...common, transport: wrappedTransport(network.transport(address), wrapping) })
  const transport = network.transport('observer')
  const observer = await world.join({ ...common, transport, role: 'observer', sessionTimeoutMs: 3000 })
  for (const coord of [voter, observer]) warningsOf(coord)
  return { voter, lock: await observer.lock('/ledger') }
}

describe('the restart grace period on a custom transport', () => {
  const protectedCases: Record<string, () => Wrapping> = {
    'that is exposed': () => ({ exposed: true }),
    'whose listener has a place': () => ({ place: newPlace() }),
  }
  for (const [which, wrappingOf] of Object.entries(protectedCases))
    test(`protects the lock of an unreachable member, on a transport ${which}`, async (world) => {
      const [address, wrapping] = [randomUUID(), wrappingOf()]
      const { voter, lock } = await withHolder(world, address, wrapping)
      await voter.close({ timeoutMs: 0 })
      const transport = wrappedTransport(new MemoryNetwork().transport(address), wrapping)
      const next = await world.join({ peers: [address], secret, transport, onWaiting() {} })
      await next.lock('/ledger')
      assert.equal(lock.held, false)
    })

  test('keeps recording holders after the listener has lost its place', async (world) => {
    const [network, address] = [new MemoryNetwork(), randomUUID()]
    const inner = wrappedTransport(network.transport(address), { place: newPlace() })
    let listener: object | undefined
    const listen: typeof inner.listen = async (...args) => (listener = await inner.listen(...args))
    const voter = await world.join({ peers: [address], transport: { ...inner, listen } })
    Object.assign(listener ?? {}, { place: undefined })
    const observer = await world.join({ peers: [address], transport: network.transport('b'), role: 'observer' })
    const lock = await observer.lock('/ledger')
    assert.ok(hasHolderFile(voter))
    await lock.release()
  })

  test('warns of a malformed place, and identifies an exposed member by its address', async (world) => {
    using warnings = capturedWarnings()
    const address = randomUUID()
    const { lock } = await withHolder(world, address, { exposed: true, place: 'port 7400' as never })
    assert.ok(warnings.messages.some((message) => message.includes('must be { name, isOpen }')))
    assert.ok(new SystemHolderFiles().find().some(({ places }) => places.includes(`address ${address}`)))
    await lock.release()
  })

  test('writes no file for a transport that is not exposed and has no place', async (world) => {
    const { voter } = await withHolder(world, 'a', {})
    assert.equal(hasHolderFile(voter), false)
  })

  test('does not delay the next test on a MemoryNetwork, even on the same client port', async (world) => {
    const [port] = await freePorts(1)
    const start = async (): Promise<Coord> => {
      const coord = await world.join({ peers: ['a'], transport: new MemoryNetwork().transport('a') })
      await serveClients(coord, { port: port as number })
      return coord
    }
    const first = await start()
    const client = await connect(`ws://127.0.0.1:${port}`, { sessionTimeoutMs: 600_000 })
    await client.lock('/ledger')
    await first.close({ timeoutMs: 0 })
    await client.close({ timeoutMs: 0 }).catch(() => {})
    assert.ok(await (await start()).tryLock('/ledger'))
  })

  for (const exposed of [false, true])
    test(`lets two ensembles use one address at once, with exposed: ${exposed}`, async (world) => {
      const address = randomUUID()
      const start = (): Promise<Coord> =>
        world.join({
          peers: [address],
          secret,
          transport: wrappedTransport(new MemoryNetwork().transport(address), { exposed }),
        })
      const first = await (await start()).lock('/ledger')
      const second = await (await start()).lock('/ledger')
      assert.deepEqual([first.held, second.held], [true, true])
    })

  for (const [which, wrappingOf] of Object.entries({ ...protectedCases, 'without one': () => ({}) }))
    test(`lets the feature level rise, on a transport ${which}`, async (world) => {
      const [address, wrapping, storage] = [randomUUID(), wrappingOf(), memoryStorage()]
      const start = (more: JoinOptions): Promise<Coord> => {
        const transport = wrappedTransport(new MemoryNetwork().transport(address), wrapping)
        return world.join({ peers: [address], secret, storage, transport, ...more })
      }
      await (await start({ compatibleWith: '0.14.0' })).close()
      const coord = await start({})
      await until('the level rises', () => coord.session.level === featureLevel)
    })
})

describe('an exposed custom transport without a secret', () => {
  const tls = { key: 'key', cert: 'cert', ca: 'ca' }
  const certified = { connection: () => ({ certificate: { names: 'a, b', isFor: () => true } }) }

  function joinTwo(world: World, wrapping: Wrapping, options: JoinOptions): Promise<unknown>[] {
    const network = new MemoryNetwork()
    const peers = [randomUUID(), randomUUID()]
    return peers.map((name) => {
      const transport = wrappedTransport(network.transport(name), { exposed: true, ...wrapping })
      return world.join({ name, peers, transport, storage: 'memory', ...options })
    })
  }

  it('is refused with an error that does not recommend tls', async () => {
    const transport = wrappedTransport(new MemoryNetwork().transport('a'), { exposed: true })
    await refusesMisuse(/^(?!.*tls).*set secret/, joinEnsemble({ peers: ['a'], transport, storage: 'memory' }))
  })

  test('closes a connection without a certificate, although tls is set', async (world) => {
    const joins = joinTwo(world, {}, { tls, joinTimeoutMs: 1000 })
    await Promise.all(joins.map((joining) => assert.rejects(joining, /the connection has no certificate/)))
  })

  test('joins if it reports certificates', async (world) => {
    assert.equal((await Promise.all(joinTwo(world, certified, { tls }))).length, 2)
  })

  it('includes one that does not say whether it is exposed', async () => {
    const transport = { ...wrappedTransport(new MemoryNetwork().transport('a')), exposed: undefined as never }
    await refusesMisuse(/set secret.*exposed: false/, joinEnsemble({ peers: ['a'], transport, storage: 'memory' }))
  })
})

describe('the module of the thread option', () => {
  test('may export the transport that peers and verifyNames need, which then has a grace period', async (world) => {
    const [port] = await freePorts(1)
    const [file, address] = [join(world.folder(), 'member.mjs'), randomUUID()]
    writeFileSync(
      file,
      `import { MemoryNetwork } from '${pathToFileURL('adapters/transport-memory/index.ts').href}'
      import { serveClients } from '${pathToFileURL('adapters/clients/index.ts').href}'
      export default {
        transport: Object.assign(new MemoryNetwork().transport('${address}'), { exposed: true }),
        serve: (coord) => serveClients(coord, { port: ${port} }),
      }`,
    )
    const thread = pathToFileURL(file)
    await world.join({ name: 'a', peers: [address], verifyNames: true, secret, thread })
    const client = await connect(`ws://127.0.0.1:${port}`)
    await client.lock('/ledger')
    const files = new SystemHolderFiles().find()
    await client.close()
    assert.ok(files.some(({ places }) => places.includes(`address ${address}`)))
  })

  it('may export verifyNames for a member without a network', () => {
    assert.doesNotThrow(() => checkMergedOptions({ name: 'a' }, { name: 'a', verifyNames: true }))
  })

  it('is refused if it lacks the network that the passed options need, or exports an invalid transport', () => {
    const [withPeers, verifying] = [{ peers: ['a'] }, { name: 'a', verifyNames: true }]
    assert.throws(() => checkMergedOptions(withPeers, withPeers), /peers option requires the listen option/)
    assert.throws(() => checkMergedOptions(verifying, verifying), /verifyNames requires the tls option/)
    assert.throws(() => checkMergedOptions({}, { transport: MemoryNetwork as never }), /transport must be an object/)
  })
})
