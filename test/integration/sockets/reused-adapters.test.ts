/** One options object, with its store and transport, is passed to several joins. */
import assert from 'node:assert/strict'
import { ClassicLevel } from 'classic-level'
import { MemoryLevel } from 'memory-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Level, levelStorage } from '../../../adapters/storage-level/index.ts'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import type { Storage, Transport } from '../../../lib/ports/index.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { addressAt, quick, refusesMisuse, rejectsWith, test } from './fixture.ts'

const inMemory = (): Level => new MemoryLevel() as unknown as Level

const wrapped = (storage: Storage): Storage => ({
  durable: true,
  open: () => storage.open(),
  commit: (change) => storage.commit(change),
  close: () => storage.close(),
})

const stores: Record<string, (directory: string) => JoinOptions['storage']> = {
  FileStorage: (directory) => new FileStorage(directory),
  'levelStorage on disk': (directory) => levelStorage(new ClassicLevel(directory)),
  'levelStorage in memory': () => levelStorage(inMemory(), { durable: true }),
  'a bare ClassicLevel': (directory) => new ClassicLevel(directory),
  'a sublevel': () => levelStorage(new MemoryLevel().sublevel('coord') as unknown as Level, { durable: true }),
  memoryStorage,
  'a wrapper of memoryStorage': () => wrapped(memoryStorage()),
}

/** Each function returns the addresses of two members, and creates a transport for an address or one that only dials. */
const networks: Record<string, () => Promise<{ peers: string[]; transportAt: (index?: number) => Transport }>> = {
  async webSocketTransport() {
    const ports = await freePorts(2)
    return {
      peers: ports.map(addressAt),
      transportAt: (index) => webSocketTransport(index === undefined ? {} : { listen: { port: ports[index] ?? 0 } }),
    }
  },
  async MemoryNetwork() {
    const [network, peers] = [new MemoryNetwork(), ['memory://a', 'memory://b']]
    return { peers, transportAt: (index) => network.transport(index === undefined ? undefined : peers[index]) }
  },
}

describe('an adapter that is passed to several joins', () => {
  let warnings: Disposable
  before(() => (warnings = capturedWarnings()))
  after(() => warnings[Symbol.dispose]())

  for (const [name, create] of Object.entries(stores))
    test(`${name} is rejected while in use, stays open, and works again after close()`, async (world) => {
      const options = { storage: create(world.folder()) }
      const first = await world.join(options)
      await rejectsWith('COORD_STORE_LOCKED', world.join(options), /another member/)
      await first.create('/a')
      await first.close()
      const second = await world.join(options)
      await first.close()
      await second.create('/a/b')
    })

  for (const [name, create] of Object.entries(networks)) {
    test(`${name} and a store work again after a timeout, and are rejected while in use`, async (world) => {
      const { peers, transportAt } = await create()
      const options = { peers, timing: quick, transport: transportAt(0), storage: new FileStorage(world.folder()) }
      await rejectsWith('COORD_TIMEOUT', world.join({ ...options, joinTimeoutMs: 100 }))
      const [first] = await Promise.all([world.join(options), world.join({ peers, transport: transportAt(1) })])
      const storage = new FileStorage(world.folder())
      await rejectsWith('COORD_ADDRESS_IN_USE', world.join({ ...options, storage }), /another member in this process/)
      await first.create('/a')
      await world.join({ storage })
    })

    test(`${name} without a listener stays open for its last member`, async (world) => {
      const { peers, transportAt } = await create()
      await world.join({ peers: peers.slice(0, 1), transport: transportAt(0), timing: quick })
      const transport = transportAt()
      const join = (name: string) =>
        world.join({
          name,
          advertise: `ws://${name}.invalid`,
          role: 'observer',
          peers: peers.slice(0, 1),
          transport,
          timing: quick,
        })
      const [first, second] = [await join('first'), await join('second')]
      await first.close()
      await second.create('/a')
    })
  }

  test('two stores on one database in memory exclude each other only if they write', async (world) => {
    const db = inMemory()
    await Promise.all([world.join({ storage: levelStorage(db) }), world.join({ storage: levelStorage(db) })])
    const first = await world.join({ storage: levelStorage(db, { durable: true }) })
    await rejectsWith('COORD_STORE_LOCKED', world.join({ storage: levelStorage(db, { durable: true }) }))
    await first.create('/a')
  })

  test('a subclass keeps its methods, and another store may use the directory in between', async (world) => {
    let opened = 0
    class Counting extends FileStorage {
      override open() {
        opened += 1
        return super.open()
      }
    }
    const directory = world.folder()
    const storage = new Counting(directory)
    for (const each of [storage, new FileStorage(directory), storage])
      await (await world.join({ storage: each })).close()
    assert.equal(opened, 2)
  })

  test('a store is free again after an invalid option', async (world) => {
    const storage = new FileStorage(world.folder())
    const authSchemes = [{ scheme: 'digest', authenticate: () => [] }] as never
    await refusesMisuse(/already exists/, world.join({ storage, authSchemes }))
    await world.join({ storage })
  })

  test('a join that is still starting after its timeout does not touch the store of its retry', async (world) => {
    const storage = new FileStorage(world.folder())
    let finishListening = (): void => {}
    const transport = new MemoryNetwork().transport('memory://a')
    const listening = new Promise<void>((called) => {
      transport.listen = () =>
        new Promise((resolve) => {
          finishListening = () => resolve(undefined)
          called()
        })
    })
    const abort = new AbortController()
    const joining = world.join({ storage, transport, peers: ['memory://a'], signal: abort.signal })
    await listening
    abort.abort()
    await assert.rejects(joining, { name: 'AbortError' })
    const retry = await world.join({ storage })
    finishListening()
    await retry.create('/a')
    await retry.create('/b')
  })

  test('a store is closed although closing the transport fails', async (world) => {
    const storage = new FileStorage(world.folder())
    const transport = new MemoryNetwork().transport('memory://a')
    transport.close = () => Promise.reject(new Error('broken'))
    const coord = await joinEnsemble({ storage, transport, peers: ['memory://a'] })
    await assert.rejects(coord.close(), /broken/)
    await world.join({ storage, transport: new MemoryNetwork().transport('memory://a'), peers: ['memory://a'] })
  })

  test('a custom store that members share gets one close() for each join, but none from a failed join', async (world) => {
    let [opens, closes] = [0, 0]
    const storage: Storage = {
      durable: false,
      async open() {
        if (++opens === 3) throw new Error('broken')
        return { values: new Map(), checkpoint: undefined, records: [] }
      },
      commit: async () => {},
      close: async () => void closes++,
    }
    const [first, second] = [await world.join({ storage }), await world.join({ storage })]
    await assert.rejects(world.join({ storage }), /broken/)
    assert.equal(closes, 0)
    await first.close()
    assert.equal(closes, 1)
    await second.close()
    assert.equal(closes, 3)
  })
})
