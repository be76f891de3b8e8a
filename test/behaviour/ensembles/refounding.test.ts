/**
 * After a majority of in-memory members stops at once, a new ensemble is bootstrapped from the most up-to-date
 * survivor.
 */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { readBootstrapSnapshot } from '../../../lib/runtime/store/snapshot-file.ts'
import { type Machine, World } from '../../../lib/testing/world.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { warningsOf } from '../../support/coords.ts'
import { folderFor } from '../../support/temp-folder.ts'

const hasPendingFileIo = (): boolean =>
  process.getActiveResourcesInfo().some((name) => /^(?:FSReq|CloseReq)/.test(name))

/** Advances virtual time until the promise settles. The clock is paused while real file I/O is pending. */
async function until<T>(world: World, promise: Promise<T>): Promise<T> {
  let isSettled = false
  const note = (): void => {
    isSettled = true
  }
  promise.then(note, note)
  while (!isSettled) {
    await world.scheduler.advance(hasPendingFileIo() ? 0 : 20)
    await new Promise((resolve) => setImmediate(resolve))
  }
  return promise
}

describe('an ensemble whose majority has lost its data @slow', () => {
  const folder = folderFor('all')

  it('VO5: can be restored from the most up-to-date survivor, with a new cluster id and larger fencing tokens', async () => {
    const file = folder.at('best.snapshot')
    const world = new World({
      seed: 1,
      network: { delayMs: { min: 0, max: 0 } },
      syncMs: 0,
      clockDrift: 0,
      join: { voters: 3, joinTimeoutMs: 30_000, valueEncoding: 'utf8' },
    })
    const machines = ['a', 'b', 'c', 'd'].map((name) => world.addMachine(name, false))
    const [a, b, c, d] = machines as [Machine, Machine, Machine, Machine]
    const founders = [a, b, c].map(({ address }) => address)
    const startAll = (restoring: Machine | undefined): Promise<Coord<unknown>[]> =>
      until(
        world,
        Promise.all(
          machines.map((machine) =>
            world.start(machine, founders, {
              joinTimeoutMs: 600_000,
              ...(machine === restoring ? { restoreFrom: file } : {}),
            }),
          ),
        ),
      )
    const [onA, onB, , onD] = (await startAll(undefined)) as [
      Coord<string>,
      Coord<string>,
      Coord<string>,
      Coord<string>,
    ]
    await until(world, onB.create('/kept', 'data'))
    const lock = await until(world, onB.lock('/lock'))
    // Cut off the surviving founder, so that it misses writes that the observer receives.
    for (const one of [b, c, d]) world.network.block(one.name, a.name)
    await world.scheduler.advance(5000)
    await until(world, onB.create('/late'))
    await until(world, onD.sync())
    for (const machine of [b, c]) world.crash(machine)
    world.network.heal()
    const warnings = warningsOf(onD)
    const back = [b, c].map((machine) => world.start(machine, founders))
    for (const one of back) one.catch(() => {})
    for (const one of back) await rejectsWith('COORD_MAJORITY_LOST', until(world, one), /without their data/)
    assert.match(warnings.join(), /majority of the voters/)
    const { clusterId, lastZxid } = onD.member
    assert.ok(lastZxid > onA.member.lastZxid, 'which one is best, lastZxid says')
    await until(world, onD.exportSnapshot(file))
    for (const machine of machines) world.crash(machine)

    const coords = (await startAll(a)) as Coord<string>[]
    for (const coord of coords) {
      assert.notEqual(coord.member.clusterId, clusterId)
      assert.equal(coord.member.clusterId, coords[0]?.member.clusterId)
      const { data } = await until(world, coord.getData('/kept', { consistency: 'linearizable' }))
      assert.equal(data, 'data')
      assert.ok((await coord.exists('/late')) !== undefined)
      assert.ok(coord.member.lastZxid > lastZxid)
    }
    const next = await until(world, (coords[1] as Coord<string>).lock('/lock'))
    assert.ok(next.token > lock.token, 'the lock is free, and its token is larger')
    await until(world, Promise.all(coords.map((coord) => coord.close())))
  })
})

describe('bootstrapping from a backup with restoreFrom @slow', () => {
  const folder = folderFor('all')
  let file: string
  before(async () => {
    file = folder.at('tree.snapshot')
    await using coord = await joinEnsemble()
    for (let index = 0; index < 3000; index += 1) void coord.create(`/kept-${index}`)
    await coord.create('/lock', undefined, { mode: 'ephemeral' })
    await coord.exportSnapshot(file)
  })

  const worldOf = (names: readonly string[], marks: Set<string>): World => {
    const world = new World({
      seed: 1,
      network: { delayMs: { min: 0, max: 0 } },
      syncMs: 1,
      clockDrift: 0,
      join: { joinTimeoutMs: 600_000, restoreFrom: file },
      inner: { mark: (name) => marks.add(name) },
    })
    for (const name of names) world.addMachine(name, true)
    return world
  }

  it('reports a gap to a watch stream that resumes from a zxid newer than the backup @slow', async () => {
    const { zxid } = await readBootstrapSnapshot(file)
    const world = worldOf(['a'], new Set())
    const [a] = world.machines as [Machine]
    const coord = await until(world, world.start(a, [a.address]))
    await until(world, coord.create('/new'))
    const firstEvent = async (from: bigint): Promise<unknown> =>
      (await until(world, coord.watch('/new', { from }).next())).value?.type
    assert.ok(zxid + 1n < coord.member.lastZxid)
    assert.deepEqual([await firstEvent(zxid), await firstEvent(zxid + 1n)], ['created', 'gap'])
    await world.end()
  })

  it("fires a surviving member's watches on a node that the restore reverts to an older state @slow", async () => {
    const backup = folder.at('config.snapshot')
    // Virtual time keeps advancing while the backup is read in real time, so joining must not time out.
    const join = { joinTimeoutMs: 2 ** 31 - 1 }
    const world = new World({ seed: 1, network: { delayMs: { min: 0, max: 0 } }, syncMs: 0, clockDrift: 0, join })
    const [a, b] = ['a', 'b'].map((name) => world.addMachine(name, false)) as [Machine, Machine]
    const founder = await until(world, world.start(a, [a.address], { voters: 1 }))
    const watcher = await until(world, world.start(b, [a.address]))
    watcher.member.on('warning', () => {})
    await until(world, founder.create('/config'))
    await until(world, founder.exportSnapshot(backup))
    await until(world, watcher.setData('/config', Uint8Array.of(1)))
    await until(world, watcher.create('/config/child'))
    const events: string[] = []
    await until(world, watcher.getData('/config', { watch: ({ type }) => events.push(type) }))
    await until(world, watcher.getChildren('/config', { watch: ({ type }) => events.push(type) }))
    world.crash(a)
    await world.scheduler.advance(2000)
    const restored = await until(world, world.start(a, [a.address], { restoreFrom: backup, voters: 1 }))
    await world.scheduler.advance(10_000)
    assert.equal(watcher.member.clusterId, restored.member.clusterId)
    assert.deepEqual(events, ['changed', 'children'])
    await world.end()
  })

  it('builds the tree while streaming the backup file instead of buffering its records', async () => {
    const { records, begun } = await readBootstrapSnapshot(file)
    assert.equal(records.length, 0)
    assert.equal(begun?.isGone, false)
  })

  it('still restores the complete tree after a store failure at any step of the bootstrap @slow', async () => {
    for (let failing = 1; ; failing += 1) {
      const marks = new Set<string>()
      const world = worldOf(['a'], marks)
      const [a] = world.machines as [Machine]
      let steps = 0
      a.disk.onStep = (step) => {
        if (step !== 'written') return
        steps += 1
        if (steps === failing && world.machines[0]?.coord === undefined) a.disk.failNextCommit()
      }
      const coord = await until(world, world.start(a, [a.address]))
      const { children } = await until(world, coord.getChildren('/'))
      assert.equal(children.filter((name) => name.startsWith('kept')).length, 3000, `failure ${failing}`)
      assert.equal(children.includes('lock'), false)
      await until(world, world.end())
      if (!marks.has('store.failed')) {
        assert.ok(failing > 3, `${failing}`)
        return
      }
    }
  })

  it("releases each member's temporary in-memory copy of the backup once the ensemble is serving", async () => {
    const world = worldOf(['a', 'b', 'c'], new Set())
    const peers = world.machines.map(({ address }) => address)
    await until(world, Promise.all(world.machines.map((machine) => world.start(machine, peers))))
    for (const { member } of world.machines) assert.notEqual(member?.peer?.zab.restoration?.begun?.isGone, false)
    await until(world, world.end())
  })
})
