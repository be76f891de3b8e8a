/**
 * Members lose their state, or restart from an older state, while clients and workers hold a lock. The lock must never
 * have two holders, and its fencing tokens must increase.
 *
 * The seed schedules the faults: all members are killed, possibly again during the grace period, and restart with an
 * empty disk or a backup; one of three members is killed and its clients fail over; holders stall, resume or die.
 * In new containers, the members also lose their holder files, and the lock must be granted again within a bound.
 * `SEEDS=500` runs more seeds.
 */
import assert from 'node:assert/strict'
import { Random } from '../../../lib/testing/random.ts'
import type { DiskImage } from '../../../lib/testing/virtual-disk.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { Contenders, type Locking } from '../../behaviour/remote-clients/contenders.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { seedsToRun } from '../../support/seeds.ts'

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

  for (const seed of seeds)
    for (const reachedBy of ['members', 'clients'] as const)
      it(`waits for ${reachedBy} on other machines if it has no holder file, and then grants locks: seed ${seed}`, async () => {
        const random = new Random(seed, `new containers, ${reachedBy}`)
        const join = { sessionTimeoutMs: timeoutMs }
        const [members, durable] = [random.pick([1, 3]), random.chance(0.5)]
        const delayMs = { min: 0, max: 5 }
        await using fleet = await VirtualFleet.start({
          members,
          seed,
          durable,
          join,
          delayMs,
          clockDrift: 0.001,
          reachedBy,
        })
        const { world, machines } = fleet
        const contenders = new Contenders(fleet, random)
        const processes = [1, 2, 3].map(() => {
          const { client, process } = fleet.connect(join)
          void contenders.contend(client as unknown as Locking, process)
          return process
        })
        if (reachedBy === 'members') {
          const worker = world.addMachine('worker', false)
          const founders = machines.map(({ address }) => address)
          const coord = await fleet.until(world.start(worker, founders, { role: 'observer' }))
          void contenders.contend(coord as unknown as Locking, worker.process)
          processes.push(worker.process)
        }
        const runFor = async (ms: number, isDone = (): boolean => false): Promise<void> => {
          for (const end = fleet.now + ms; fleet.now < end && !isDone(); ) {
            await fleet.advance(random.between(1, 50))
            assert.ok(contenders.holders.length <= 1, `${contenders.holders.join()} hold the lock at ${fleet.now} ms`)
          }
        }
        const replace = async (replaced: readonly Machine[]): Promise<void> => {
          for (const machine of replaced) fleet.replace(machine)
          for (const machine of replaced) {
            await runFor(random.between(0, 200))
            void fleet.startMember(machine).catch(() => {})
          }
        }
        for (let step = 0; step < 8; step += 1) {
          await runFor(random.between(0, 2000))
          // A holder that is cut off does not learn that its session is lost.
          for (const process of processes)
            if (contenders.holders.includes(process.name) || random.chance(0.2)) fleet.separate(process)
          await replace(members === 3 && random.chance(0.3) ? [random.pick(machines)] : machines)
          await runFor(random.between(0, timeoutMs))
          if (random.chance(0.3)) await replace(machines)
          await runFor(random.between(0, timeoutMs))
          world.network.heal()
          // The wait, a session of the same ensemble that must expire, a holder's turn, and the clients' backoff.
          const before = contenders.taken
          await runFor(2 * timeoutMs + 3000 + 5000, () => contenders.taken > before)
          assert.ok(contenders.taken > before, `no lock was granted until ${fleet.now} ms`)
        }
        assert.deepEqual(contenders.late, [])
      })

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
