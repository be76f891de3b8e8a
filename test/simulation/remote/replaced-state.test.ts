/**
 * Members lose their state, or restart from an older state, while clients and workers hold a lock. The lock must never
 * have two holders, and its fencing tokens must increase.
 *
 * The seed schedules the faults: all members are killed, possibly again during the grace period, and restart with an
 * empty disk or a backup; one of three members is killed and its clients fail over; holders stall, resume or die.
 * `SEEDS=500` runs more seeds.
 */
import assert from 'node:assert/strict'
import { Random } from '../../../lib/testing/random.ts'
import type { DiskImage } from '../../../lib/testing/virtual-disk.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { Contenders, type Locking } from '../../unit/remote/contenders.ts'
import { VirtualFleet } from '../../unit/remote/fleet.ts'

const timeoutMs = 4000
const seeds = seedsToRun(2)

describe('a member that restarts with an empty or outdated store', () => {
  for (const seed of seeds) {
    it(`never allows two lock holders: seed ${seed}`, async () => {
      const random = new Random(seed, 'replaced')
      const members = random.pick([1, 1, 3])
      const durable = members === 1 && random.chance(0.6)
      const join = { sessionTimeoutMs: timeoutMs }
      await using fleet = await VirtualFleet.start({
        members,
        seed,
        durable,
        join,
        delayMs: { min: 0, max: 5 },
        clockDrift: 0.001,
      })
      const { world, machines } = fleet
      const contenders = new Contenders(fleet, random)
      const clients = [1, 2, 3].map(() => fleet.connect({ sessionTimeoutMs: timeoutMs }))
      for (const { client, process } of clients) void contenders.contend(client as unknown as Locking, process)
      const worker = world.addMachine('worker', false)
      const founders = machines.map(({ address }) => address)
      const coord = await fleet.until(world.start(worker, founders, join))
      void contenders.contend(coord as unknown as Locking, worker.process)
      const backups: DiskImage[] = []
      const restart = async (machine: Machine): Promise<void> => {
        await fleet.startMember(machine).catch(() => {})
      }
      for (let step = 0; step < 12; step += 1) {
        for (let waited = 0; waited < 60; waited += 1) {
          await fleet.advance(random.between(1, 100))
          assert.ok(contenders.holders.length <= 1, `${contenders.holders.join()} hold the lock at ${fleet.now} ms`)
        }
        const [first] = machines as [Machine]
        if (durable && random.chance(0.5)) backups.push(first.disk.image())
        const paused = random.pick([...clients.map(({ process }) => process), worker.process])
        if (random.chance(0.5)) paused.pause(random.between(100, timeoutMs))
        if (random.chance(0.3)) continue
        if (members === 3 && random.chance(0.4)) {
          const one = random.pick(machines)
          fleet.crash(one)
          await fleet.advance(random.between(0, 300))
          void restart(one)
          continue
        }
        for (const machine of machines) fleet.crash(machine)
        const backup = random.chance(0.6) ? random.pick(backups.length > 0 ? backups : [undefined]) : undefined
        if (backup !== undefined) first.disk.restore(backup)
        await fleet.advance(random.between(0, 300))
        for (const machine of machines) void restart(machine)
      }
      assert.ok(contenders.taken > 2, 'the lock is taken again and again')
      assert.deepEqual(contenders.late, [])
    })
  }

  it('issues increasing fencing tokens even if all three members are restored from backups', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, durable: true })
    const { machines } = fleet
    const restart = async (): Promise<void> => {
      for (const machine of machines) fleet.crash(machine)
      await fleet.advance(2000)
      await fleet.until(Promise.all(machines.map((machine) => fleet.startMember(machine))))
    }
    const token = async (): Promise<bigint> => {
      const { coord } = machines[0] as { readonly coord: Locking }
      const lock = await fleet.until(coord.lock('/lock'))
      await fleet.until(lock.release())
      return lock.token
    }
    const backups = machines.map(({ disk }) => disk.image())
    for (let count = 0; count < 3; count += 1) await restart()
    const last = await token()
    for (const [index, { disk }] of machines.entries()) disk.restore(backups[index] as DiskImage)
    await restart()
    const next = await token()
    assert.ok(next > last, `${next >> 32n} after ${last >> 32n}, at ${fleet.now} ms`)
  })
})
