/**
 * Tests the grace period: a member restarts with a different state while a lock from its previous state is still held.
 */
import assert from 'node:assert/strict'
import type { JoinOptions } from '../../../lib/api/options/join-options.ts'
import { zxidZero } from '../../../lib/base/zxid.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import type { SessionId } from '../../../lib/core/tree/session-id.ts'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import type { Endpoint } from '../../../lib/system/endpoint.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from './fleet.ts'

const timeoutMs = 4000
/** Options with which the member accepts clients before it is serving. */
const early = { sessionTimeoutMs: timeoutMs, requestTimeoutMs: 20_000, waitFor: 'start' } as const
const options = { sessionTimeoutMs: timeoutMs, requestTimeoutMs: 20_000 }

async function restarted(fleet: VirtualFleet): Promise<Coord<unknown>> {
  for (const machine of fleet.machines) fleet.crash(machine)
  const [coord] = await fleet.until(Promise.all(fleet.machines.map((machine) => fleet.startMember(machine))))
  return coord as Coord<unknown>
}

/** Connects two clients and acquires the lock with the first. */
async function locked(fleet: VirtualFleet) {
  const [first, second] = [fleet.connect(options), fleet.connect(options)]
  return { first, second, lock: await fleet.until(first.client.lock('/x')) }
}

/** Acquires the lock with `next`, checks that the previous holder has lost it by then, and returns the elapsed time. */
async function passes(fleet: VirtualFleet, lock: Lock, next: { lock(path: string): Promise<Lock> }): Promise<number> {
  const begun = fleet.now
  await fleet.until(next.lock('/x'))
  assert.equal(lock.held, false, 'the lock has two holders')
  return fleet.now - begun
}

const at = (name: string): Endpoint => ({ name, isOpen: () => true })

/** Restarts the member at a different endpoint. */
function restartedElsewhere(fleet: VirtualFleet): Promise<Coord<unknown>> {
  fleet.machine.location = [at('another')]
  return restarted(fleet)
}

const test = testWith(() => VirtualFleet.start({ members: 1, join: options }))

describe('a restarted member that may have lost its lock state @slow', () => {
  it('waits for a stalled lock holder to time out after all three members of an in-memory ensemble restart', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, join: options })
    const worker = fleet.world.addMachine('worker', false)
    const founders = fleet.machines.map(({ address }) => address)
    const coord = await fleet.until(fleet.world.start(worker, founders, options))
    const lock = await fleet.until(coord.lock('/x'))
    worker.process.pause(timeoutMs * 0.7)
    await passes(fleet, lock, await restarted(fleet))
  })

  it('waits for a previous lock holder to time out even if only one of three members has a record of that holder', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, join: options })
    const { client, process } = fleet.connect(options)
    const lock = await fleet.until(client.lock('/x'))
    process.pause(timeoutMs * 0.7)
    for (const { holderFiles } of fleet.machines.slice(0, 2)) {
      holderFiles.begin()
      for (const holderFile of holderFiles.find()) holderFile.remove()
    }
    await passes(fleet, lock, await restarted(fleet))
  })

  it('waits for crashDelayMs after a lock holder dies, so that its in-flight external writes can finish', async () => {
    const crashDelayMs = 1500
    await using fleet = await VirtualFleet.start({ members: 3, join: { ...options, crashDelayMs }, sharesHost: true })
    const worker = fleet.world.addMachine('worker', false)
    const founders = fleet.machines.map(({ address }) => address)
    const coord = await fleet.until(fleet.world.start(worker, founders))
    await fleet.until(coord.lock('/x'))
    fleet.crash(worker)
    const begun = fleet.now
    const next = await restarted(fleet)
    await fleet.until(next.lock('/x'))
    const tookMs = fleet.now - begun
    assert.ok(tookMs >= crashDelayMs && tookMs < timeoutMs, `${tookMs} ms`)
  })

  it('records every session that holds a lock, even if log entries are applied long after they are written', async () => {
    await using fleet = await VirtualFleet.start({
      members: 3,
      join: { sessionTimeoutMs: 20_000 },
      delayMs: { min: 300, max: 300 },
    })
    const { client } = fleet.connect({ sessionTimeoutMs: 20_000 })
    const sessions = await fleet.until(Promise.all(Array.from({ length: 20 }, () => client.openSession())))
    const created = sessions.map(async (session, index) => {
      await fleet.sleep(index * 130)
      await session.create(`/n${index}`, undefined, { mode: 'ephemeral' })
    })
    await fleet.until(Promise.all(created))
    await fleet.advance(1000)
    for (const { holderFiles, address } of fleet.machines) {
      holderFiles.begin()
      const known = new Set(holderFiles.find().flatMap(({ holders }) => holders.map(({ session }) => session)))
      for (const { id } of sessions) assert.ok(known.has(`${id}`), `${address} has forgotten ${id}`)
    }
  })

  test('grants no lock while the records of previous lock holders are unreadable, and then waits for those holders', async (fleet) => {
    const { first, lock } = await locked(fleet)
    const { holderFiles } = fleet.machine
    const find = holderFiles.find.bind(holderFiles)
    const readableAt = fleet.now + timeoutMs / 4
    holderFiles.find = () => {
      if (fleet.now < readableAt) throw new Error('EMFILE')
      return find()
    }
    first.process.pause(timeoutMs * 0.7)
    fleet.crash(fleet.machine)
    const coord = await fleet.until(fleet.world.start(fleet.machine, [], early))
    assert.match(coord.explain().reason, /lock holder records to become readable \(EMFILE\)/)
    await passes(fleet, lock, coord)
  })

  test('waits for a stalled client that still holds a lock', async (fleet) => {
    const { first, second, lock } = await locked(fleet)
    first.process.pause(timeoutMs * 0.7)
    await restarted(fleet)
    await passes(fleet, lock, second.client)
  })

  test('waits for a stalled consumer whose only ephemeral nodes come from a claim operation', async (fleet) => {
    const [first, second] = [fleet.connect(options), fleet.connect(options)]
    await fleet.until(second.client.queue('/q').put(Uint8Array.of(1)))
    const item = await fleet.until(first.client.queue('/q').take())
    first.process.pause(timeoutMs * 0.7)
    await restarted(fleet)
    await passes(fleet, item, second.client)
  })

  test('does not regrant a lock that a stalled client acquired just before the crash', async (fleet) => {
    const first = fleet.connect({ ...options, sessionTimeoutMs: 500 })
    const [second, last] = [fleet.connect(options), fleet.connect(options)]
    for (const { client } of [first, second]) await fleet.until(client.exists('/x'))
    await fleet.until(first.client.lock('/a'))
    const lock = await fleet.until(second.client.lock('/x'))
    for (const { process } of [first, second]) process.pause(timeoutMs * 0.7)
    await restarted(fleet)
    await passes(fleet, lock, last.client)
  })

  test('waits for a client whose session was renewed after the lock holders were last recorded', async (fleet) => {
    let heardAt = 0
    let isHeard = false
    const misread = (frame: ItemFrame): ItemFrame => {
      const { vouchedAt = 0 } = frame
      isHeard ||= vouchedAt > heardAt
      heardAt = Math.max(heardAt, vouchedAt)
      return frame
    }
    const { client, process } = fleet.connect({ ...options, misread })
    const lock = await fleet.until(client.lock('/x'))
    const write = async (): Promise<void> => {
      for (; ; await fleet.sleep(3)) await client.setData('/x', undefined)
    }
    write().catch(() => {})
    const { holderFiles } = fleet.machine
    // Begin a new holder file, so that the old member's file can now be found.
    holderFiles.begin()
    do {
      isHeard = false
      await fleet.advance(1)
    } while (!isHeard || (holderFiles.find()[0]?.ageMs ?? 0) < 30)
    process.pause(2 * timeoutMs)
    await passes(fleet, lock, await restarted(fleet))
  })

  test('waits for previous lock holders if it reuses any of its client ports, even if its own address has changed', async (fleet) => {
    const serveAt = (...places: string[]): void => {
      for (const name of places) fleet.machine.coord?.hosting.serveAt(at(name))
    }
    serveAt('port 1', 'port 2')
    const { first, second, lock } = await locked(fleet)
    first.process.pause(timeoutMs * 0.7)
    await restartedElsewhere(fleet)
    serveAt('port 3', 'port 2')
    await passes(fleet, lock, second.client)
  })

  const shared = (name: string | undefined): Machine['location'] => (name === undefined ? undefined : [at(name)])

  for (const [from, to] of [
    ['/one', '/two'],
    ['/one', undefined],
    [undefined, '/two'],
  ]) {
    const of = (name: string | undefined): string =>
      name === undefined ? 'an unshared member' : `the member in ${name}`
    test(`waits for previous lock holders when ${of(to)} takes over the client port of ${of(from)}`, async (fleet) => {
      fleet.machine.location = shared(from)
      ;(await restarted(fleet)).hosting.serveAt(at('port 1'))
      const { first, second, lock } = await locked(fleet)
      first.process.pause(timeoutMs * 0.7)
      fleet.machine.location = shared(to)
      ;(await restarted(fleet)).hosting.serveAt(at('port 1'))
      await passes(fleet, lock, second.client)
    })
  }

  it('skips the grace period if the store is unchanged, even if the previous process was killed before its server started', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, durable: true, join: options })
    fleet.machine.location = shared('/one')
    ;(await restarted(fleet)).hosting.serveAt(at('port 1'))
    const lock = await fleet.until(fleet.connect(options).client.lock('/x'))
    await restarted(fleet)
    const begun = fleet.now
    ;(await restarted(fleet)).hosting.serveAt(at('port 1'))
    await fleet.until(fleet.connect(options).client.create('/a'))
    assert.ok(fleet.now - begun < 1000, `${fleet.now - begun} ms`)
    await fleet.advance(timeoutMs)
    assert.equal(lock.held, true)
  })

  it('detects that it was restored from a backup, even if it accepted new writes before its server started', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, durable: true, join: options })
    fleet.machine.location = shared('/one')
    ;(await restarted(fleet)).hosting.serveAt(at('port 1'))
    const [first, second] = [fleet.connect(options), fleet.connect(options)]
    await fleet.until(first.client.create('/a'))
    const backup = fleet.machine.disk.image()
    const lock = await fleet.until(first.client.lock('/x'))
    first.process.pause(timeoutMs * 0.7)
    fleet.crash(fleet.machine)
    fleet.machine.disk.restore(backup)
    fleet.machine.location = shared('/two')
    await fleet.until(fleet.startMember(fleet.machine))
    await fleet.until(second.client.create('/b'))
    ;(await restarted(fleet)).hosting.serveAt(at('port 1'))
    await passes(fleet, lock, second.client)
  })

  test('waits for previous lock holders if it reuses a port that the previous process opened after granting the locks', async (fleet) => {
    const { first, second, lock } = await locked(fleet)
    fleet.machine.coord?.hosting.serveAt(at('port 2'))
    await fleet.advance(100)
    first.process.pause(timeoutMs * 0.7)
    await restartedElsewhere(fleet)
    fleet.machine.coord?.hosting.serveAt(at('port 2'))
    await passes(fleet, lock, second.client)
  })

  test("waits for a lock holder's original session timeout, even if other clients reattached to the session with a shorter timeout", async (fleet) => {
    const [first, last] = [fleet.connect(options), fleet.connect(options)]
    const lock = await fleet.until(first.client.lock('/x'))
    const others = [fleet.connect(options), fleet.connect(options)]
    for (const { client } of others) await fleet.until(client.exists('/x'))
    // Let the member refresh its list of holders.
    await fleet.advance(1500)
    const { id, password } = first.client.session
    first.process.pause(timeoutMs * 0.8)
    for (const { client, process } of others) {
      client.openSession({ attach: { id, password }, timeoutMs: 500 }).catch(() => {})
      await fleet.advance(200)
      process.pause(60_000)
    }
    await restarted(fleet)
    await passes(fleet, lock, last.client)
  })

  it('starts granting locks early once all previous holders have acknowledged the loss of their sessions', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join: early })
    const { second, lock } = await locked(fleet)
    await restarted(fleet)
    assert.ok((await passes(fleet, lock, second.client)) < timeoutMs / 2)
  })

  it('starts granting locks early once the previous holders have acknowledged their session loss to any bootstrap member', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, join: early })
    const { second } = await locked(fleet)
    await restarted(fleet)
    const begun = fleet.now
    await fleet.until(second.client.lock('/x'))
    assert.ok(fleet.now - begun < timeoutMs / 2, `${fleet.now - begun} ms`)
  })

  it('keeps waiting for a lock holder that was sent a session loss notification but has not acknowledged it', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join: early })
    const { first, second, lock } = await locked(fleet)
    fleet.world.network.delay(fleet.machine.name, first.process.name, { min: 1000, max: 1000 })
    await restarted(fleet)
    await passes(fleet, lock, second.client)
  })

  it('keeps waiting for a lock holder when another process tries to resume its session, with or without the password', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join: early })
    const { first, second, lock } = await locked(fleet)
    const { id, password } = first.client.session
    const owner = fleet.machines[0]?.member?.state.sessions.get(id as SessionId)?.owner?.id
    first.process.pause(timeoutMs * 0.7)
    const { hosting } = await restarted(fleet)
    hosting.lostBy({ attach: { id, password }, owner: 'another' })?.()
    hosting.lostBy({ attach: { id, password: new Uint8Array(16) }, owner })?.()
    await passes(fleet, lock, second.client)
  })

  it('does not resurrect a lock that was held in the backup and has since been released', async () => {
    for (const holdsMore of [false, true]) {
      await using fleet = await VirtualFleet.start({ members: 1, durable: true, join: options })
      const { first, second, lock } = await locked(fleet)
      const backup = fleet.machine.disk.image()
      await fleet.until(lock.release())
      if (holdsMore) await fleet.until(first.client.lock('/y'))
      await fleet.advance(timeoutMs)
      fleet.crash(fleet.machine)
      fleet.machine.disk.restore(backup)
      await fleet.until(fleet.startMember(fleet.machine))
      await fleet.until(second.client.lock('/x', { timeoutMs: 4 * timeoutMs }))
    }
  })

  it("preserves the locks of its own clients while it waits for another process's lock holders to time out", async () => {
    await using fleet = await VirtualFleet.start({ members: 1, durable: true, join: options })
    const { first, second, lock } = await locked(fleet)
    const holders = [{ session: '1', timeoutMs: 500 }]
    fleet.machine.holderFiles.begin().write({ places: ['port 2'], cluster: 'another', zxid: zxidZero, holders })
    first.process.pause(timeoutMs * 0.7)
    ;(await restarted(fleet)).hosting.serveAt(at('port 2'))
    await fleet.advance(2 * timeoutMs)
    assert.equal(await fleet.until(second.client.tryLock('/x')), undefined)
    assert.equal(lock.held, true)
  })

  it('also waits for a lock holder that the previous process recorded just before it exited', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join: early })
    const { holderFiles } = fleet.machine
    const before = holderFiles.begin()
    const hold = (session: string): void =>
      before.write({ places: ['port 1'], cluster: 'another', zxid: zxidZero, holders: [{ session, timeoutMs }] })
    hold('1')
    holderFiles.claim = () => ({ waiting: fleet.sleep(200), isContended: false, release: () => {} })
    const coord = await restarted(fleet)
    coord.hosting.serveAt(at('port 1'))
    await fleet.advance(100)
    hold('2')
    const begun = fleet.now
    await fleet.until(coord.lock('/x'))
    assert.ok(fleet.now - begun >= timeoutMs, `${fleet.now - begun} ms`)
  })

  it('calls the `serve` hook once, after reaching a quorum, if there are no previous lock holders to wait for', async () => {
    const states: string[] = []
    const serve: JoinOptions['serve'] = (coord) => void states.push(coord.state)
    await using fleet = await VirtualFleet.start({ members: 3, join: { ...options, serve } })
    assert.deepEqual(states, Array(fleet.machines.length).fill('connected'))
  })

  it('restarts the lock grace period if it is killed during that period', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, durable: true, join: options })
    const [first, second] = [fleet.connect(options), fleet.connect(options)]
    await fleet.until(first.client.create('/a'))
    const backup = fleet.machine.disk.image()
    const lock = await fleet.until(first.client.lock('/x'))
    first.process.pause(timeoutMs * 0.7)
    fleet.crash(fleet.machine)
    fleet.machine.disk.restore(backup)
    void fleet.startMember(fleet.machine)
    await fleet.advance(200)
    await restarted(fleet)
    await passes(fleet, lock, second.client)
  })

  it('grants locks immediately on a first start, after a crash with the same store, or if no locks were held', async () => {
    for (const durable of [true, false]) {
      await using fleet = await VirtualFleet.start({ members: 1, durable, join: options })
      assert.ok(fleet.now < 100)
      const { client } = fleet.connect(options)
      const lock = await fleet.until(client.lock('/x'))
      if (!durable) {
        await fleet.until(lock.release())
        await fleet.advance(timeoutMs)
      }
      const begun = fleet.now
      await restarted(fleet)
      assert.ok(fleet.now - begun < 100, `${fleet.now - begun} ms`)
      assert.equal(lock.held, durable)
    }
  })
})

describe('a member whose server address is requested by another process', () => {
  for (const [title, members, waitsMs, code] of [
    ['stops if it is the only member', 1, 60_000, 'COORD_STORE_LOCKED'],
    ['keeps running as the only member if the other process exits first', 1, 1000, undefined],
    ['releases the endpoint if its ensemble has other members', 3, 60_000, undefined],
  ] as const) {
    it(title, async () => {
      await using fleet = await VirtualFleet.start({ members, join: options })
      const [{ holderFiles, coord }, other] = fleet.machines as [Machine, Machine | undefined]
      assert.ok(coord !== undefined)
      const claim = {
        waiting: undefined,
        isContended: true,
        release: () => void Object.assign(claim, { isContended: false }),
      }
      let ask = (): unknown => assert.fail('it claims its place')
      holderFiles.claim = (_endpoint, handlers) => {
        ask = () => handlers.contended()
        return claim
      }
      coord.hosting.serveAt(at('port 1'))
      const lock = await fleet.until(coord.lock('/x'))
      // Locks at other members are no reason to keep the endpoint.
      if (other?.coord !== undefined) await fleet.until(other.coord.lock('/y'))
      ask()
      await fleet.advance(waitsMs)
      assert.equal(lock.held, code === undefined)
      if (members === 1) claim.release()
      await fleet.until(lock.release())
      await fleet.advance(1000)
      assert.equal(claim.isContended, false)
      if (other !== undefined) fleet.crash(other)
      await fleet.advance(20_000)
      assert.equal(coord.failure?.code, code)
    })
  }
})
