/**
 * Provokes the errors of `joinEnsemble`, does what each message says, and checks that the join then succeeds.
 *
 * sockets/other-ensembles.test.ts does the same for an old copy of a store. `COORD_SNAPSHOT_UNKNOWN` is left out, because
 * no release reads a newer snapshot format.
 */
import assert from 'node:assert/strict'
import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { type Coord, type ErrorCode, type JoinOptions, setWarningHandler } from '../../../lib/index.ts'
import { lastRelease, released } from '../../released/build.ts'
import { fileLease } from '../../released/file-lease.ts'
import { freePorts } from '../../support/free-ports.ts'
import { rejectsWithCause } from '../../support/stalls.ts'
import { type TestWith, testWith } from '../../support/with-fixture.ts'
import { runCli } from '../adapters/run-cli.ts'
import { addressAt, rejectsWith, until, World } from '../sockets/fixture.ts'

/** Four machines, each of which keeps its port and its directory. The first three are the founders. */
class Machines extends World {
  readonly #root = this.folder()
  #ports: readonly number[] = []

  static async open(): Promise<Machines> {
    const machines = new Machines()
    machines.#ports = await freePorts(4)
    return machines
  }

  pathOf = (name: number | string): string => join(this.#root, `${name}`)
  portOf = (machine: number): number => this.#ports[machine] as number
  peersOf = (...machines: number[]): string[] => machines.map((machine) => addressAt(this.portOf(machine)))
  moveAside = (machine: number): void => renameSync(this.pathOf(machine), join(this.folder(), 'aside'))

  startAlone(machine: number, options?: JoinOptions): Promise<Coord> {
    return this.join({ name: `m${machine}`, storage: new FileStorage(this.pathOf(machine)), ...options })
  }

  start(machine: number, options?: JoinOptions): Promise<Coord> {
    return this.startAlone(machine, {
      listen: { port: this.portOf(machine) },
      peers: this.peersOf(0, 1, 2),
      ...options,
    })
  }

  startFounders(options?: JoinOptions): Promise<[Coord, Coord, Coord]> {
    return Promise.all([this.start(0, options), this.start(1, options), this.start(2, options)])
  }

  /** Starts the founders, and stops them all when the first has failed. Rejects with that error. */
  async failFounders(optionsOf: (machine: number) => JoinOptions): Promise<void> {
    const stop = new AbortController()
    const joins = [0, 1, 2].map((machine) => this.start(machine, { ...optionsOf(machine), signal: stop.signal }))
    try {
      await Promise.all(joins)
    } finally {
      stop.abort()
      await Promise.allSettled(joins.map(async (joining) => (await joining).close({ timeoutMs: 0 })))
    }
  }

  /** Asserts an error that a member reports only when its join times out. */
  async timesOut(code: ErrorCode, message: RegExp, machine: number, options?: JoinOptions): Promise<void> {
    await rejectsWithCause({ code, message }, (joinTimeoutMs) => this.start(machine, { ...options, joinTimeoutMs }))
  }

  /** Returns a snapshot file that contains the node `/name`. */
  async snapshotWith(name: string): Promise<string> {
    await using coord = await this.join()
    await coord.create(`/${name}`)
    await coord.exportSnapshot(this.pathOf(name))
    return this.pathOf(name)
  }
}

const test: TestWith<[Machines]> = testWith(() => Machines.open())
const closeAll = (coords: readonly Coord[]) => Promise.all(coords.map((coord) => coord.close()))
const assertOrders = async (coord: Coord) => assert.ok(await coord.exists('/orders', { consistency: 'linearizable' }))

describe('following the advice of', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const names of ['xxx', 'xxy', 'yxx'])
    for (const corrected of [{}, { name: undefined }])
      test(`COORD_NAME_IN_USE for the founders ${names}: ${'name' in corrected ? 'omit' : 'change'} the names`, async (machines) => {
        await rejectsWith(
          'COORD_NAME_IN_USE',
          machines.failFounders((at) => ({ name: names[at] })),
          /unique name, or omit/,
        )
        await machines.startFounders(corrected)
      })

  test('COORD_NAME_IN_USE for a later member', async (machines) => {
    await machines.startFounders()
    await rejectsWith('COORD_NAME_IN_USE', machines.start(3, { name: 'm0' }), /unique name.*new directory/)
    machines.moveAside(3)
    await machines.start(3)
  })

  test('COORD_TIMEOUT: start the missing processes', async (machines) => {
    await machines.timesOut('COORD_TIMEOUT', /start the missing processes/, 0)
    await machines.startFounders()
  })

  test('COORD_TIMEOUT: fix the list', async (machines) => {
    await machines.timesOut('COORD_TIMEOUT', /fix the list/, 0, { peers: machines.peersOf(0, 1, 3) })
    await machines.startFounders()
  })

  test('COORD_TIMEOUT: give the founders a static list, and keep listen and peers', async (machines) => {
    await machines.timesOut('COORD_TIMEOUT', /static list/, 0, { peers: async () => machines.peersOf(0, 1, 2) })
    await closeAll(await machines.startFounders())
    await rejectsWithCause({ message: /same listen and peers/ }, (joinTimeoutMs) =>
      machines.startAlone(0, { joinTimeoutMs }),
    )
    await machines.startFounders()
  })

  test('COORD_ACCESS_DENIED', async (machines) => {
    await machines.startFounders({ secret: 'right' })
    await machines.timesOut('COORD_ACCESS_DENIED', /set the same secret/, 3, { secret: 'wrong' })
    await machines.start(3, { secret: 'right' })
  })

  test('COORD_FOUNDERS_DIFFER for different lists', async (machines) => {
    const failing = machines.failFounders((at) => (at === 2 ? { peers: machines.peersOf(0, 2) } : {}))
    await rejectsWith('COORD_FOUNDERS_DIFFER', failing, /every founder.* the same/)
    await machines.startFounders()
  })

  test('COORD_FOUNDERS_DIFFER for lists that omit their own founder', async (machines) => {
    const failing = machines.failFounders((at) => ({ peers: machines.peersOf((at + 1) % 3, (at + 2) % 3) }))
    const { message } = await rejectsWith('COORD_FOUNDERS_DIFFER', failing, /this list of peers: /)
    await machines.startFounders({ peers: message.replace(/.*this list of peers: /, '').split(', ') })
  })

  test('COORD_FOUNDERS_DIFFER for different snapshots', async (machines) => {
    const [orders, other] = [await machines.snapshotWith('orders'), await machines.snapshotWith('other')]
    const failing = machines.failFounders((at) => ({ restoreFrom: at === 2 ? orders : other }))
    await rejectsWith('COORD_FOUNDERS_DIFFER', failing, /the same file/)
    await assertOrders((await machines.startFounders({ restoreFrom: orders }))[0])
  })

  test('COORD_FOUNDERS_DIFFER for peers that have a bootstrap lease', async (machines) => {
    const startReplica = (machine: number) =>
      machines.join({
        listen: { port: machines.portOf(machine) },
        bootstrap: fileLease(machines.pathOf('lease')),
        storage: 'memory',
        replaceAfterMs: 4000,
      })
    await (await startReplica(0)).create('/orders')
    await rejectsWith('COORD_FOUNDERS_DIFFER', machines.start(3), /same bootstrap, archive and storage options/)
    await assertOrders(await startReplica(3))
  })

  test('COORD_STORE_FOREIGN for a shared member', async (machines) => {
    const share = machines.folder()
    const options = { share, listen: { port: machines.portOf(0) }, peers: machines.peersOf(0, 1, 2) }
    const [shared] = await Promise.all([machines.join(options), machines.start(1), machines.start(2)])
    await shared.close()
    await rejectsWith('COORD_STORE_FOREIGN', machines.join({ share }), /same listen and peers/)
    await machines.join(options)
  })

  test('COORD_CLUSTER_DIFFERS', async (machines) => {
    await machines.startFounders()
    await (await machines.startAlone(3)).close()
    await rejectsWith('COORD_CLUSTER_DIFFERS', machines.start(3), /correct the peers.*directories aside/)
    await (await machines.start(3, { peers: machines.peersOf(3) })).close()
    machines.moveAside(3)
    await machines.start(3)
  })

  for (const remedy of ['bring them back', 'restoreFrom'])
    test(`COORD_MAJORITY_LOST: ${remedy}`, async (machines) => {
      const founders = await machines.startFounders()
      await founders[0].create('/orders')
      await closeAll(founders)
      const empty = await Promise.all(
        [1, 2].map((at) => machines.start(at, { storage: new FileStorage(machines.folder()), waitFor: 'start' })),
      )
      await machines.timesOut('COORD_MAJORITY_LOST', new RegExp(remedy), 0)
      const restoreFrom = machines.pathOf('saved')
      const saved = await runCli(['snapshot', restoreFrom, '--store', machines.pathOf(0)], {})
      assert.equal(saved.code, 0, saved.text)
      await closeAll(empty)
      if (remedy === 'restoreFrom') for (const at of [0, 1, 2]) machines.moveAside(at)
      await assertOrders((await machines.startFounders(remedy === 'restoreFrom' ? { restoreFrom } : {}))[1])
    })

  for (const machine of [2, 3])
    test(`COORD_REMOVED for ${machine === 2 ? 'a founder' : 'an observer'}`, async (machines) => {
      const coords = [...(await machines.startFounders()), await machines.start(3)] as const
      await coords[0].reconfigure({ remove: [`m${machine}`] })
      await until('the member stops', () => coords[machine]?.state === 'closed')
      await coords[machine]?.close()
      await rejectsWith('COORD_REMOVED', machines.start(machine), /empty store/)
      machines.moveAside(machine)
      await machines.start(machine)
    })

  for (const place of ['an ensemble', 'a store'])
    test(`COORD_PROTOCOL for ${place} at a higher feature level: deploy a newer version`, async (machines) => {
      const [first, second] = await machines.startFounders()
      await first.create('/orders')
      const machine = place === 'a store' ? 0 : 3
      if (machine === 0) await first.close()
      const earlier = await released(lastRelease)
      const joining = earlier.joinEnsemble({
        name: `m${machine}`,
        listen: { port: machines.portOf(machine) },
        peers: machines.peersOf(0, 1, 2),
        storage: new earlier.FileStorage(machines.pathOf(machine)),
      })
      await assert.rejects(joining, { code: 'COORD_PROTOCOL', message: /deploy a newer version/ })
      await assertOrders(await machines.start(machine))
      await assertOrders(second)
    })

  test('COORD_PROTOCOL for a shared member with an old host: upgrade it first', async (machines) => {
    const share = machines.folder()
    await using host = await (await released('0.5.0')).joinEnsemble({ share })
    await host.create('/orders')
    await rejectsWith('COORD_PROTOCOL', machines.join({ share }), /first run all members/)
    await host.close()
    await assertOrders(await machines.join({ share }))
  })

  test('COORD_ADDRESS_IN_USE and COORD_STORE_LOCKED', async (machines) => {
    const listen = { port: machines.portOf(0) }
    const first = await machines.startAlone(0, { listen })
    await rejectsWith('COORD_ADDRESS_IN_USE', machines.startAlone(1, { listen }), /another port/)
    await machines.startAlone(1, { listen: { port: machines.portOf(1) } })
    await rejectsWith('COORD_STORE_LOCKED', machines.startAlone(0), /uses the store/)
    await first.close()
    await machines.startAlone(0)
  })

  test('COORD_STORE_FOREIGN for a single member', async (machines) => {
    const first = await machines.startAlone(0)
    await first.create('/orders')
    await first.close()
    await rejectsWith('COORD_STORE_FOREIGN', machines.startAlone(0, { name: 'm1' }), /'m0' again.*with restoreFrom/)
    const restoreFrom = machines.pathOf('saved')
    await (await machines.startAlone(0)).exportSnapshot(restoreFrom)
    await assertOrders(await machines.startAlone(1, { restoreFrom }))
  })

  test('COORD_STORE_FOREIGN for a founder', async (machines) => {
    const [first] = await machines.startFounders()
    await first.create('/orders')
    await first.close()
    await rejectsWith('COORD_STORE_FOREIGN', machines.start(0, { name: 'new' }), /after leave\(\)/)
    await (await machines.start(0)).leave()
    machines.moveAside(0)
    await assertOrders(await machines.start(0, { name: 'new' }))
  })

  test('COORD_NOT_RESTORED for a store with data', async (machines) => {
    const restoreFrom = await machines.snapshotWith('orders')
    await (await machines.startAlone(0)).close()
    await rejectsWith(
      'COORD_NOT_RESTORED',
      machines.startAlone(0, { restoreFrom }),
      /remove the restoreFrom option.*snapshot FILE.*directories aside/,
    )
    await (await machines.startAlone(0)).close()
    machines.moveAside(0)
    await assertOrders(await machines.startAlone(0, { restoreFrom }))
  })

  test('COORD_NOT_RESTORED for a founder whose peers still run', async (machines) => {
    const restoreFrom = await machines.snapshotWith('orders')
    const [first, ...others] = await machines.startFounders()
    await first.close()
    const { message } = await rejectsWith('COORD_NOT_RESTORED', machines.start(0, { restoreFrom }))
    assert.match(message, /stop all members/)
    machines.moveAside(0)
    await rejectsWith(
      'COORD_NOT_RESTORED',
      machines.start(0, { restoreFrom }),
      /remove the restoreFrom option.*stop all members/,
    )
    await closeAll([await machines.start(0), ...others])
    for (const at of [0, 1, 2]) machines.moveAside(at)
    await assertOrders((await machines.startFounders({ restoreFrom }))[0])
  })

  test('COORD_SNAPSHOT_FAILED and COORD_SNAPSHOT_DAMAGED', async (machines) => {
    const restoreFrom = machines.pathOf('wrong')
    await rejectsWith(
      'COORD_SNAPSHOT_FAILED',
      machines.startAlone(0, { restoreFrom }),
      /no such file.*remove the restoreFrom option/,
    )
    writeFileSync(restoreFrom, 'this file is not a snapshot')
    await rejectsWith('COORD_SNAPSHOT_DAMAGED', machines.startAlone(0, { restoreFrom }))
    await assertOrders(await machines.startAlone(0, { restoreFrom: await machines.snapshotWith('orders') }))
  })

  test('COORD_STORE_FAILED and COORD_STORE_DAMAGED', async (machines) => {
    const store = machines.pathOf(0)
    writeFileSync(store, '')
    await rejectsWith('COORD_STORE_FAILED', machines.startAlone(0), /not a directory/)
    rmSync(store)
    const first = await machines.startAlone(0)
    await first.create('/orders')
    await first.close()
    cpSync(store, machines.pathOf('copy'), { recursive: true })
    for (const file of readdirSync(store, { withFileTypes: true }))
      if (file.isFile()) writeFileSync(join(store, file.name), 'x'.repeat(10_000))
    await rejectsWith('COORD_STORE_DAMAGED', machines.startAlone(0))
    machines.moveAside(0)
    renameSync(machines.pathOf('copy'), store)
    await assertOrders(await machines.startAlone(0))
  })
})
