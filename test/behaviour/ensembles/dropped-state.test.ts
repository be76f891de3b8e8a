/** A member whose memory has room for only one tree restarts and catches up. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { GuardedStorage } from '../../../adapters/storage-shared/guarded-storage.ts'
import type { Coord, WatchEvent } from '../../../lib/index.ts'
import type { StoredState } from '../../../lib/ports/storage.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { warningsOf } from '../../support/coords.ts'
import { Replicas } from '../../support/replicas.ts'
import { replaced } from '../../support/system-faults.ts'

const MiB = 2 ** 20
/** The default budget is 10 MiB, and two trees fit only if each takes at most 5 MiB. */
const memoryLimits = { heap: Infinity, memory: 40 * MiB }
const value = new Uint8Array(100_000)
const nodeCount = 70

async function isFreed(reference: WeakRef<object>): Promise<boolean> {
  setFlagsFromString('--expose-gc')
  await sleep(1).then(() => runInNewContext('gc')())
  return reference.deref() === undefined
}

const onOpen = (listener: (stored: StoredState) => void): Disposable =>
  replaced(
    GuardedStorage.prototype,
    'open',
    (open) =>
      async function (this: GuardedStorage, take) {
        const stored = (await open.call(this, take)) as StoredState
        listener(stored)
        return stored
      },
  )

/** Starts three members with 7 MB of data. `late` is a follower. */
async function start(durable: boolean, memory = memoryLimits.memory) {
  const tail = { entries: 3, bytes: MiB }
  const ensemble = await TestEnsemble.create<3, unknown>(
    { size: 3, durable, networkDelayMs: 5, sessionTimeoutMs: 60_000 },
    { memoryLimits: { ...memoryLimits, memory }, limits: { tail } },
  )
  const leader = ensemble.coords.find(({ member }) => member.role === 'leader') as Coord
  const [late, other] = ensemble.coords.filter((coord) => coord !== leader) as [Coord, Coord]
  const member = ensemble.members().find(({ self }) => self.id === late.member.id) as Member
  const [warnings] = [late, leader, other].map(warningsOf) as [string[]]
  for (let node = 0; node < nodeCount; node++) await ensemble.until(other.create(`/${node}`, value))
  await ensemble.until(late.sync())

  /** Lets `late` miss `change` and more than the log's tail, and resolves once it is receiving a snapshot. */
  async function fallBehind(change: () => Promise<unknown> = async () => {}): Promise<void> {
    ensemble.partition([late], [leader, other])
    await ensemble.advance(6000)
    await ensemble.until(change())
    for (let write = 0; write < 20; write++) await ensemble.until(other.setData('/', undefined))
    ensemble.heal()
    for (let ms = 0; (member.peer?.zab.reception?.chunks ?? 0) === 0; ms += 2) {
      assert.ok(ms < 20_000, 'no snapshot was sent')
      await ensemble.advance(2)
    }
  }

  async function assertWhole(coord: Coord): Promise<void> {
    await ensemble.until(coord.ready().then(() => coord.sync()))
    for (let node = 0; node < nodeCount; node++)
      assert.deepEqual((await ensemble.until(coord.getData(`/${node}`))).stat.dataLength, value.length)
  }

  const dispose = () => ensemble[Symbol.asyncDispose]()
  return { ensemble, leader, late, other, member, warnings, fallBehind, assertWhole, [Symbol.asyncDispose]: dispose }
}

describe('a member that needs a snapshot @slow', () => {
  for (const hasRoom of [true, false])
    it(`${hasRoom ? 'keeps' : 'frees'} its tree if two ${hasRoom ? 'fit' : 'do not fit'}, and keeps its locks and watches`, async () => {
      await using members = await start(true, hasRoom ? 1024 * MiB : undefined)
      const { ensemble, late, other, member } = members
      const events: string[] = []
      const watch = (label: string) => (event: WatchEvent) => void events.push(`${label}: ${event.type} ${event.path}`)
      const [lock, blocker] = await ensemble.until(Promise.all([late.lock('/held'), other.lock('/wanted')]))
      const waiting = late.lock('/wanted')
      for (const path of ['/1', '/2', '/new']) await ensemble.until(late.exists(path, { watch: watch('once') }))
      await ensemble.until(late.addWatch('/', 'persistent-recursive', watch('all')))
      const tree = new WeakRef(member.state.tree)
      await members.fallBehind(() => Promise.all([other.setData('/1', value), other.create('/new'), blocker.release()]))
      assert.equal(await isFreed(tree), !hasRoom)
      await members.assertWhole(late)
      await ensemble.until(waiting)
      assert.equal(lock.held, true)
      assert.deepEqual(events.filter((line) => line.startsWith('once')).sort(), [
        'once: changed /1',
        'once: created /new',
      ])
      assert.ok(events.includes('all: gap /'), events.join())
    })

  for (const durable of [true, false])
    it(`catches up ${durable ? 'from its store' : 'in memory'} if the next leader offers only the missing entries`, async () => {
      await using members = await start(durable)
      const { ensemble, leader, late, other, member } = members
      const next = ensemble.members().find(({ self }) => self.id === other.member.id)?.peer?.zab.log
      using _longTail = replaced(next as NonNullable<typeof next>, 'trim', () => () => false)
      const lock = await ensemble.until(late.lock('/held'))
      await members.fallBehind()
      assert.equal(member.peer?.zab.machine.isDropped, true)
      ensemble.crash(leader)
      await members.assertWhole(late)
      await ensemble.until(late.create('/later'))
      assert.equal(lock.held, true)
      assert.equal(/reading its store again/.test(members.warnings.join()), durable)
    })

  it("estimates the size of the snapshot's jobs as the leader does", async () => {
    await using members = await start(true)
    const { ensemble, leader, late, other } = members
    const submit = () => other.jobs('mails').submit(new Uint8Array(600))
    await members.fallBehind(() => Promise.all(Array.from({ length: 500 }, submit)))
    await members.assertWhole(late)
    await ensemble.until(leader.sync())
    const [ofLate, ofLeader] = [late, leader].map((coord) => coord.measurements.read().memory?.usedBytes ?? 0)
    assert.ok(Math.abs((ofLate as number) - (ofLeader as number)) < 10_000, `${ofLate} and ${ofLeader} bytes`)
  })

  it('exports no empty state if it is cut off during the transfer, and restarts with its data', async () => {
    await using members = await start(true)
    const { ensemble, leader, late, other } = members
    await members.fallBehind()
    ensemble.partition([late], [leader, other])
    await assert.rejects(ensemble.until(late.exportSnapshot('/nonexistent/backup')), { code: 'COORD_NO_QUORUM' })
    await ensemble.until(late.close(), 120_000)
    ensemble.heal()
    await members.assertWhole(await ensemble.until(ensemble.restart(late)))
  })
})

describe('a full member @slow', () => {
  it('frees its tree while it reads its store again, and keeps its locks', async () => {
    await using members = await start(true)
    const { ensemble, late, other, member } = members
    const lock = await ensemble.until(late.lock('/held'))
    const tree = new WeakRef(member.state.tree)
    let isReading = false
    late.member.on('progress', ({ phase }) => {
      isReading ||= phase === 'recovery'
    })
    const { peer } = member
    ensemble.failNextCommit(late)
    void other.create('/later')
    for (let ms = 0; !isReading; ms++) {
      assert.ok(ms < 20_000, 'the store was not read')
      await ensemble.advance(1)
    }
    // The stopped core would keep the tree until the store has been read.
    assert.deepEqual([await isFreed(tree), peer?.zab.machine.isDropped], [true, true])
    await members.assertWhole(late)
    assert.equal(lock.held, true)
  })

  it('keeps its log short enough to be read at a restart, and its store does not keep that log', async () => {
    await using members = await start(true)
    const { ensemble, late } = members
    for (let write = 0; write < 300; write++) await ensemble.until(late.setData('/0', value))
    const logs: { bytes: number; records: WeakRef<object> }[] = []
    using _open = onOpen(({ records }) =>
      logs.push({ bytes: records.reduce((sum, { bytes }) => sum + bytes.length, 0), records: new WeakRef(records) }),
    )
    ensemble.crash(late)
    await members.assertWhole(await ensemble.until(ensemble.restart(late)))
    const { bytes, records } = logs[0] ?? assert.fail('the store was not opened')
    assert.ok(bytes < 6 * MiB, `${bytes} bytes`)
    assert.equal(await isFreed(records), true)
  })

  it('checkpoints before its heap is too small to replay a log of many small writes', async () => {
    await using ensemble = await TestEnsemble.create<1, unknown>(
      { size: 1, durable: true },
      { memoryLimits: { heap: 2 * MiB, memory: Infinity } },
    )
    const [coord] = ensemble.coords
    for (let write = 0; write < 2000; write++) await ensemble.until(coord.setData('/', undefined))
    let records = Infinity
    using _open = onOpen((stored) => {
      records = stored.records.length
    })
    ensemble.crash(coord)
    await ensemble.until(ensemble.restart(coord))
    assert.ok(records < 800, `${records} records`)
  })

  it('replaces a failed ensemble with its own tree, and the other survivor frees its copy', async () => {
    await using replicas = new Replicas({ join: { voters: 1, valueEncoding: 'view' }, inner: { memoryLimits } })
    const [leader, ...survivors] = [await replicas.join(), await replicas.join(), await replicas.join()]
    for (let node = 0; node < nodeCount; node++) await replicas.until(leader.coord.create(`/${node}`, value))
    await replicas.advance(1000)
    const { clusterId } = leader.coord.member
    const trees = survivors.map(({ machine }) => new WeakRef(machine.member?.state.tree as object))
    replicas.crash(leader)
    const receiver = () => survivors.findIndex(({ machine }) => (machine.member?.peer?.zab.reception?.chunks ?? 0) > 0)
    for (let ms = 0; receiver() < 0; ms++) {
      assert.ok(ms < 60_000, 'no snapshot was sent')
      await replicas.advance(1)
    }
    assert.equal(await isFreed(trees[receiver()] as WeakRef<object>), true)
    for (const { coord } of survivors) {
      await replicas.until(coord.ready().then(() => coord.sync()))
      assert.notEqual(coord.member.clusterId, clusterId)
      assert.equal((await replicas.until(coord.getData(`/${nodeCount - 1}`))).stat.dataLength, value.length)
    }
  })
})
