/**
 * The restart grace period with copied stores, servers that listen late, and more holders or requests than an internal
 * limit.
 */
import assert from 'node:assert/strict'
import { zxidZero } from '../../../lib/base/zxid.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { listedHoldersMax } from '../../../lib/runtime/grace/client-holders.ts'
import { tipWritersMax } from '../../../lib/runtime/grace/lineage.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from './fleet.ts'
import { endpoint, lockAndIsolate, options, restart, runCopyElsewhere, takeOver, timeoutMs } from './restarts.ts'

describe('the grace period during which a restarted durable member grants no locks', () => {
  const test = testWith(() => VirtualFleet.start({ members: 1, durable: true, join: options }))

  test('still applies if a member restored from a backup appends log entries and then restarts again', async (fleet) => {
    const { machine } = fleet
    for (let count = 0; count < 10; count += 1)
      await fleet.until(
        machine.coord?.create(`/n${count}`, undefined, { mode: 'persistent-ttl', ttlMs: 200 }) ?? assert.fail(),
      )
    const backup = machine.disk.image()
    const lock = await lockAndIsolate(fleet)
    const granted = machine.member?.state.lastZxid ?? assert.fail()
    fleet.crash(machine)
    machine.disk.restore(backup)
    void fleet.startMember(machine)
    await fleet.advance(1000)
    assert.ok((machine.member?.state.lastZxid ?? 0n) > granted, 'the backup has overtaken the holder file')
    await takeOver(fleet, lock, await restart(fleet))
  })

  test("applies when the store is replaced by a diverged copy in which the lock holder's session has expired", async (fleet) => {
    const remote = fleet.connect(options)
    const lock = await fleet.until(remote.client.lock('/x'))
    const copy = await runCopyElsewhere(fleet, 2 * timeoutMs)
    assert.equal(lock.held, true)
    fleet.isolate(remote)
    fleet.crash(fleet.machine)
    fleet.machine.disk.restore(copy)
    await takeOver(fleet, lock, await restart(fleet))
  })

  test("applies after restoring a backup that contains a client's first lock but not its second", async (fleet) => {
    const remote = fleet.connect(options)
    await fleet.until(remote.client.create('/x'))
    await fleet.until(remote.client.lock('/first'))
    await fleet.advance(200)
    const backup = fleet.machine.disk.image()
    const lock = await fleet.until(remote.client.lock('/x'))
    fleet.isolate(remote)
    fleet.crash(fleet.machine)
    fleet.machine.disk.restore(backup)
    await takeOver(fleet, lock, await restart(fleet))
  })

  test('still applies if the member crashed during an earlier restart, before its server started listening', async (fleet) => {
    fleet.machine.coord?.hosting.serveAt(endpoint('port 1'))
    const lock = await lockAndIsolate(fleet)
    await restart(fleet)
    fleet.crash(fleet.machine)
    fleet.machine.disk.restore(new Map())
    fleet.machine.location = [endpoint('directory new')]
    const coord = await restart(fleet)
    coord.hosting.serveAt(endpoint('port 1'))
    await takeOver(fleet, lock, coord)
  })

  test("applies while another process of the same ensemble is still listening on the member's address", async (fleet) => {
    const { holderFiles, coord = assert.fail(), member } = fleet.machine
    holderFiles.claim = (_endpoint, handlers) => {
      void fleet.sleep(10).then(() => handlers.held(member?.status?.cluster ?? ''))
      return { waiting: fleet.sleep(2100), isContended: false, release: () => {} }
    }
    const startedAt = fleet.now
    coord.hosting.serveAt(endpoint('port 1'))
    await fleet.until(coord.lock('/x'))
    assert.ok(fleet.now - startedAt >= 2000)
  })

  test('applies if another process updates its record of lock holders after this member has opened the store', async (fleet) => {
    const { holderFiles } = fleet.machine
    const lock = await lockAndIsolate(fleet)
    holderFiles.begin()
    const [file = assert.fail()] = holderFiles.find()
    const original = holderFiles.begin()
    const coord = await restart(fleet)
    original.write({ ...file, places: ['port 1'] })
    coord.hosting.serveAt(endpoint('port 1'))
    assert.match(coord.explain().reason, /old locks may still be held/)
    await takeOver(fleet, lock, coord)
  })

  test('lets a restored session keep its lock until it times out, even if another process has recorded different lock holders', async (fleet) => {
    const { holderFiles, member } = fleet.machine
    const lock = await lockAndIsolate(fleet)
    const holders = [{ session: '1', timeoutMs: 500 }]
    const cluster = member?.status?.cluster ?? assert.fail()
    holderFiles.begin().write({ places: [], cluster, zxid: zxidZero, writer: 'x', member: 'observer', holders })
    await takeOver(fleet, lock, await restart(fleet))
  })

  test('is skipped if the store is unchanged, even after more restarts than the store can record @slow', async (fleet) => {
    const lock = await fleet.until(fleet.connect(options).client.lock('/x'))
    const startedAt = fleet.now
    for (let count = 0; count <= tipWritersMax; count += 1) await restart(fleet)
    assert.ok(fleet.now - startedAt < timeoutMs / 2)
    await fleet.advance(2 * timeoutMs)
    assert.equal(lock.held, true)
  })
})

describe('an in-memory member that records its lock holders for the next restart', () => {
  const test = testWith(() => VirtualFleet.start({ members: 1, join: options }))

  test('grants no lock while the record cannot be written', async (fleet) => {
    const { holderFiles } = fleet.machine
    const begin = holderFiles.begin.bind(holderFiles)
    let isFull = true
    holderFiles.begin = () => {
      const own = begin()
      return { ...own, write: (contents) => (isFull ? assert.fail('ENOSPC') : own.write(contents)) }
    }
    const warnings: string[] = []
    ;(await restart(fleet)).member.on('warning', (warning) => warnings.push(`${warning}`))
    const remote = fleet.connect(options)
    const locking = remote.client.lock('/x')
    assert.equal(await fleet.until(Promise.race([locking, fleet.sleep(1000)])), undefined)
    assert.match(warnings.join(), /^[^,]*lock holder records[^(]*\(ENOSPC\)$/)
    isFull = false
    const lock = await fleet.until(locking)
    fleet.isolate(remote)
    await takeOver(fleet, lock, await restart(fleet))
  })

  test('warns only once if the records of lock holders remain unreadable', async (fleet) => {
    const { holderFiles, coord = assert.fail() } = fleet.machine
    const warnings: string[] = []
    coord.member.on('warning', (warning) => warnings.push(`${warning}`))
    holderFiles.find = () => assert.fail('ESTALE /mnt/tmp')
    coord.hosting.serveAt(endpoint('port 1'))
    await fleet.advance(12_000)
    assert.equal(warnings.filter((warning) => warning.includes('ESTALE /mnt/tmp')).length, 1)
  })

  test('does not grant a held lock again after the restart, even if there were too many holders to list individually @slow', async (fleet) => {
    const { client } = fleet.connect(options)
    const hold = async (index: number): Promise<void> => {
      const session = await client.openSession({ timeoutMs: 500 })
      await session.create(`/n${index}`, undefined, { mode: 'ephemeral' })
    }
    await fleet.until(Promise.all(Array.from({ length: listedHoldersMax }, (_, index) => hold(index))))
    const lock = await lockAndIsolate(fleet)
    await takeOver(fleet, lock, await restart(fleet))
  })
})

describe('a restarted member whose server is not listening yet', () => {
  const test = testWith(() => VirtualFleet.start({ members: 1, join: options }))

  /** The previous process served a lock holder at port 1. The new member shares no endpoint with it so far. */
  async function restartUnbound(fleet: VirtualFleet) {
    fleet.machine.coord?.hosting.serveAt(endpoint('port 1'))
    const lock = await lockAndIsolate(fleet)
    fleet.machine.location = []
    const coord = await restart(fleet)
    return { lock, coord, endpointKnown: expectEndpoint(coord) }
  }

  const expectEndpoint = ({ hosting }: Coord<unknown>): (() => void) => hosting.expectEndpoint?.() ?? assert.fail()

  test('grants no lock until the clients of the previous process have lost their locks', async (fleet) => {
    const { lock, coord } = await restartUnbound(fleet)
    await takeOver(fleet, lock, coord)
  })

  test('delays a lock request even if it is queued behind more than one batch of other requests', async (fleet) => {
    const { lock, coord } = await restartUnbound(fleet)
    const session = await fleet.until(coord.openSession())
    const early = Array.from({ length: 2100 }, (_, index) =>
      coord.create(`/n${index}`, undefined, { mode: 'ephemeral' }),
    )
    await fleet.until(session.create('/last', undefined, { mode: 'ephemeral' }))
    assert.equal(lock.held, false)
    assert.equal(new Set(await fleet.until(Promise.all(early))).size, early.length)
  })

  test('serves reads and creates persistent nodes while it waits for previous lock holders', async (fleet) => {
    const { lock, coord } = await restartUnbound(fleet)
    await fleet.until(coord.create('/settings'))
    await fleet.until(coord.getData('/settings'))
    assert.deepEqual([lock.held, coord.state], [true, 'connected'])
  })

  test('keeps waiting for previous lock holders if the server binds to the same port as before the restart', async (fleet) => {
    const { lock, coord, endpointKnown } = await restartUnbound(fleet)
    void fleet.sleep(100).then(() => {
      coord.hosting.serveAt(endpoint('port 1'))
      endpointKnown()
    })
    await takeOver(fleet, lock, coord)
  })

  test('stops waiting for previous lock holders, but keeps their records, if the server binds to a different port', async (fleet) => {
    const { lock, coord, endpointKnown } = await restartUnbound(fleet)
    const locking = coord.lock('/x')
    await fleet.advance(100)
    coord.hosting.serveAt(endpoint('port 2'))
    endpointKnown()
    await fleet.until(locking)
    assert.equal(lock.held, true)
    assert.equal(fleet.machine.holderFiles.find().length, 1)
  })

  for (const action of ['renews', 'deletes'] as const)
    test(`stops waiting for another member's lock holders once that member ${action} the file that lists them`, async (fleet) => {
      const other = fleet.machine.holderFiles.begin()
      const file = { places: ['port 9'], cluster: 'another', zxid: zxidZero, holders: [{ session: '1', timeoutMs }] }
      other.write(file)
      const coord = await restart(fleet)
      expectEndpoint(coord)
      void fleet.sleep(100).then(() => (action === 'renews' ? other.write(file) : other.remove()))
      const startedAt = fleet.now
      await fleet.until(coord.lock('/x'))
      assert.ok(fleet.now - startedAt >= 100 && fleet.now - startedAt < timeoutMs / 2, `${fleet.now - startedAt} ms`)
    })

  test('stops granting locks for one session timeout if another server on the machine stops while its clients hold locks', async (fleet) => {
    const other = fleet.machine.holderFiles.begin()
    const coord = await restart(fleet)
    expectEndpoint(coord)
    await fleet.until(coord.lock('/first'))
    await fleet.advance(1000)
    other.write({ places: ['port 9'], cluster: 'another', zxid: zxidZero, holders: [{ session: '1', timeoutMs }] })
    const startedAt = fleet.now
    await fleet.until(coord.lock('/second'))
    assert.ok(fleet.now - startedAt >= timeoutMs)
  })

  test("warns if it has already granted a lock by the time the server binds to the previous process's port", async (fleet) => {
    const { coord, endpointKnown } = await restartUnbound(fleet)
    const warnings: string[] = []
    coord.member.on('warning', (warning) => warnings.push(`${warning}`))
    endpointKnown()
    await fleet.until(coord.lock('/x'))
    coord.hosting.serveAt(endpoint('port 2'))
    coord.hosting.serveAt(endpoint('port 1'))
    await fleet.advance(10)
    assert.equal(warnings.length, 1)
    assert.match(warnings.join(), /before it served clients at port 1/)
  })
})
