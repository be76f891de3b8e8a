/** A new ensemble finds no holder file, although a process on another machine holds a lock of its predecessor. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/coord/coord.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { readBootstrapSnapshot } from '../../../lib/runtime/store/snapshot-file.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { type FleetOptions, VirtualFleet } from './fleet.ts'

const timeoutMs = 4000
const join = { sessionTimeoutMs: timeoutMs }

const coordOf = ({ coord }: Machine): Coord<unknown> => coord ?? assert.fail('the member has not started')

/** Starts the members, and returns how long it takes until the first of them has a lock. */
async function msUntilLock(fleet: VirtualFleet, machines = fleet.machines, path = '/x'): Promise<number> {
  const begun = fleet.now
  await fleet.until(Promise.all(machines.map((machine) => fleet.startMember(machine))))
  await fleet.until(coordOf(machines[0] ?? assert.fail()).lock(path))
  return fleet.now - begun
}

async function msUntilLockInNewContainers(options: FleetOptions): Promise<number> {
  await using fleet = await VirtualFleet.start(options)
  for (const machine of fleet.machines) fleet.replace(machine)
  return await msUntilLock(fleet)
}

for (const reachedBy of ['members', 'clients'] as const)
  describe(`an ensemble that ${reachedBy} on other machines can reach @slow`, () => {
    for (const members of [1, 3])
      for (const durable of [false, true])
        it(`waits for a lost holder if ${members} of its members restart ${durable ? 'on empty stores' : 'in memory'}`, async () => {
          await using fleet = await VirtualFleet.start({ members, durable, join, reachedBy })
          const holder = fleet.connect(join)
          const lock = await fleet.until(holder.client.lock('/x'))
          fleet.isolate(holder)
          for (const machine of fleet.machines) fleet.replace(machine)
          const ms = await msUntilLock(fleet)
          assert.equal(lock.held, false, 'the lock has two holders')
          assert.ok(ms < timeoutMs + 1000, `${ms} ms`)
        })

    it('waits at most 10 s, however long its session timeout is', async () => {
      const ms = await msUntilLockInNewContainers({ join: { sessionTimeoutMs: 600_000 }, reachedBy })
      assert.ok(ms >= 10_000 && ms < 11_000, `${ms} ms`)
    })

    it('starts although its joinTimeoutMs is shorter than the wait', async () => {
      const ms = await msUntilLockInNewContainers({ join: { joinTimeoutMs: 5000 }, reachedBy })
      assert.ok(ms >= 10_000 && ms < 11_000, `${ms} ms`)
    })

    it('does not wait after a restart on its stores', async () => {
      await using fleet = await VirtualFleet.start({ durable: true, join, reachedBy })
      await fleet.advance(1000)
      for (const machine of fleet.machines) fleet.crash(machine)
      assert.ok((await msUntilLock(fleet)) < 1000)
    })

    it('does not wait in a rolling restart in memory', async () => {
      await using fleet = await VirtualFleet.start({ join, reachedBy })
      for (const machine of fleet.machines) {
        await fleet.advance(5000)
        await fleet.until(coordOf(machine).close())
        fleet.replace(machine)
        assert.ok((await msUntilLock(fleet, [machine], `/${machine.name}`)) < timeoutMs / 2)
      }
    })

    it('waits again if it crashes during its wait', async () => {
      await using fleet = await VirtualFleet.start({ members: 1, durable: true, join, reachedBy })
      const holder = fleet.connect(join)
      const lock = await fleet.until(holder.client.lock('/x'))
      fleet.isolate(holder)
      fleet.replace(fleet.machine)
      fleet.startMember(fleet.machine).catch(() => {})
      await fleet.advance(500)
      fleet.crash(fleet.machine)
      await msUntilLock(fleet)
      assert.equal(lock.held, false, 'the lock has two holders')
    })

    it('limits the timeout of clients only on an in-memory founder', async () => {
      const limitsOf = async (durable: boolean): Promise<unknown[]> => {
        await using fleet = await VirtualFleet.start({ members: 1, durable, join, reachedBy })
        const observer = fleet.world.addMachine('observer', false)
        await fleet.until(fleet.world.start(observer, [fleet.machine.address]))
        await fleet.until(coordOf(observer).hosting.admitOtherMachines?.() ?? assert.fail())
        return [fleet.machine, observer].map((machine) => coordOf(machine).hosting.clientTimeoutMaxMs)
      }
      assert.deepEqual(await limitsOf(false), [timeoutMs, undefined])
      assert.deepEqual(await limitsOf(true), [undefined, undefined])
    })
  })

describe('a new ensemble @slow', () => {
  it('does not wait if only its own machine can reach it', async () => {
    assert.ok((await msUntilLockInNewContainers({ join })) < 1000)
  })

  it('times out after joinTimeoutMs if a founder is missing', async () => {
    await using fleet = await VirtualFleet.start({ reachedBy: 'members' })
    const founders = fleet.machines.map(({ address }) => address)
    for (const machine of fleet.machines) fleet.replace(machine)
    const joining = fleet.world.start(fleet.machine, founders, { joinTimeoutMs: 5000 })
    await assert.rejects(fleet.until(joining, 5100), { code: 'COORD_TIMEOUT' })
  })

  it('names the wait in the error of a call that times out', async () => {
    const early = { ...join, requestTimeoutMs: 1000, waitFor: 'start' } as const
    await using fleet = await VirtualFleet.start({ members: 1, join: early, reachedBy: 'members' })
    const message = /waiting up to .* for any lock holders on other machines/
    await assert.rejects(fleet.until(coordOf(fleet.machine).create('/a')), { code: 'COORD_NO_QUORUM', message })
  })

  it('waits for other machines after a restore', async () => {
    using folder = new TempFolder()
    await using source = await joinEnsemble()
    await source.create('/invoice')
    await source.exportSnapshot(folder.at('backup'))
    const snapshot = await readBootstrapSnapshot(folder.at('backup'), {})
    await using fleet = await VirtualFleet.start({
      durable: true,
      join,
      reachedBy: 'members',
      restoration: async () => snapshot,
    })
    assert.ok(fleet.now >= timeoutMs, `${fleet.now} ms`)
    assert.ok(await fleet.until(coordOf(fleet.machine).exists('/invoice')))
  })

  it('keeps serving other calls after its first server for other machines has started, until a lock is requested', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join })
    const coord = coordOf(fleet.machine)
    const states: string[] = []
    coord.on('state', (state) => states.push(state))
    const admitted = coordOf(fleet.machine).hosting.admitOtherMachines?.() ?? assert.fail()
    await fleet.until(coord.create('/a'), 100)
    assert.deepEqual(states, [])
    const locking = coord.lock('/x')
    await fleet.advance(100)
    assert.match(coord.explain().reason, /waiting up to 3\.\d s for any lock holders on other machines/)
    await fleet.until(admitted)
    assert.ok(fleet.now >= timeoutMs, `${fleet.now} ms`)
    await fleet.until(locking, 100)
    assert.deepEqual(states, ['suspended', 'connected'])
  })

  it('ends the wait of its server when it closes', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join })
    const admitted = coordOf(fleet.machine).hosting.admitOtherMachines?.() ?? assert.fail()
    await fleet.until(Promise.all([coordOf(fleet.machine).close(), admitted]), 1000)
  })
})
