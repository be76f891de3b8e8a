/** Incidents, each with the alerts that must fire, and scenarios of normal operation in which no alert may fire. */
import type { Coord } from '../../../lib/coord/coord.ts'
import { Operator } from '../../../lib/operator/index.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import type { FleetOptions } from '../../behaviour/remote-clients/fleet.ts'
import type { Recording } from './recording.ts'

export interface Scene {
  readonly name: string
  readonly alerts: readonly string[]
  readonly options?: FleetOptions
  readonly happens: (recording: Recording) => Promise<void>
}

async function writeMuch({ fleet, leader }: Recording, count: number): Promise<void> {
  const write = async (): Promise<unknown> =>
    leader.coord?.create('/imported-', undefined, { mode: 'persistent-sequential' })
  await fleet.until(Promise.all(Array.from({ length: count }, write)))
}

function cutOff({ fleet, machines }: Recording, one: Machine): void {
  for (const other of machines) {
    if (other === one) continue
    fleet.world.network.block(one.name, other.name)
    fleet.world.network.block(other.name, one.name)
  }
}

export const incidents: readonly Scene[] = [
  {
    name: 'a member is cut off from the others',
    alerts: ['CoordNoLeader', 'CoordSessionsLost', 'CoordVoterMissing'],
    happens: async (recording) => {
      await recording.pass(2)
      cutOff(recording, recording.follower)
      await recording.pass(8)
    },
  },
  {
    name: 'two of three voters are gone',
    alerts: ['CoordNoLeader', 'CoordSessionsLost'],
    happens: async (recording) => {
      await recording.pass(2)
      for (const machine of recording.machines.slice(1)) recording.fleet.crash(machine)
      await recording.pass(5)
    },
  },
  {
    name: 'all members are gone',
    alerts: ['CoordMembersGone'],
    happens: async (recording) => {
      await recording.pass(2)
      for (const machine of recording.machines) recording.fleet.crash(machine)
      await recording.pass(5)
    },
  },
  {
    name: 'a voter does not come back after a crash',
    alerts: ['CoordVoterMissing'],
    happens: async (recording) => {
      await recording.pass(2)
      recording.fleet.crash(recording.follower)
      await recording.pass(8)
    },
  },
  {
    name: 'the leader changes every few minutes',
    alerts: ['CoordLeaderChangesOften'],
    happens: async (recording) => {
      for (let time = 0; time < 8; time += 1) {
        recording.leader.process.pause(2500)
        await recording.pass(3)
      }
    },
  },
  {
    name: 'the disk of a member is too slow for the writes',
    alerts: ['CoordMemberBehind'],
    options: { durable: true },
    happens: async (recording) => {
      recording.follower.disk.syncMs = () => 5000
      let isOver = false
      const write = async (): Promise<void> => {
        while (!isOver) await Promise.all([writeMuch(recording, 250), recording.fleet.sleep(1000)])
      }
      const writing = write()
      await recording.pass(6)
      isOver = true
      await recording.fleet.until(writing)
    },
  },
  {
    name: 'the disk of a member hangs on a single write',
    alerts: ['CoordStoreStalled'],
    options: { durable: true },
    happens: async (recording) => {
      recording.follower.disk.syncMs = () => 1e10
      await recording.fleet.until(writeMuch(recording, 1))
      await recording.pass(6)
    },
  },
  {
    name: 'all disks are slow',
    alerts: ['CoordCommitsSlow', 'CoordStoreSlow'],
    options: { durable: true },
    happens: async (recording) => {
      for (const { disk } of recording.machines) disk.syncMs = () => 700
      await recording.pass(12, () => writeMuch(recording, 1))
    },
  },
  {
    name: 'the disk of one follower is slow',
    alerts: ['CoordStoreSlow'],
    options: { durable: true },
    happens: async (recording) => {
      recording.follower.disk.syncMs = () => 300
      await recording.pass(12, () => writeMuch(recording, 1))
    },
  },
  {
    name: 'a voter crashes every two minutes',
    alerts: ['CoordMemberRestartsOften'],
    options: { durable: true },
    happens: async (recording) => {
      const { follower } = recording
      for (let crash = 0; crash < 6; crash += 1) {
        await recording.pass(2, () => writeMuch(recording, 1))
        recording.fleet.crash(follower)
        await recording.start(follower)
      }
      await recording.pass(1)
    },
  },
  {
    name: 'the workers of a job queue are gone',
    alerts: ['CoordJobsWithoutWorkers'],
    happens: async (recording) => {
      const { fleet, leader } = recording
      const mails = (leader.coord as Coord<unknown>).jobs('mails')
      const worker = await fleet.until(mails.work(() => {}))
      await recording.pass(20)
      await fleet.until(worker.close())
      await fleet.until(mails.submit(new Uint8Array(1)))
      await recording.pass(8)
    },
  },
  {
    name: 'an application blocks its event loop again and again',
    alerts: ['CoordProcessStalls'],
    happens: async (recording) => {
      const { follower } = recording
      await recording.pass(12, () => follower.process.pause(2800))
    },
  },
  {
    name: 'an application blocks its event loop for long, and loses its locks',
    alerts: ['CoordSessionsLost'],
    happens: async (recording) => {
      await recording.pass(2)
      recording.follower.process.pause(14_000)
      await recording.pass(6)
    },
  },
  {
    name: 'a majority restarts without its data',
    alerts: ['CoordNoLeader', 'CoordSessionsLost'],
    happens: async (recording) => {
      await recording.pass(2)
      for (const machine of recording.machines.slice(1)) {
        recording.fleet.crash(machine)
        void recording.fleet.startMember(machine).catch(() => {})
      }
      await recording.pass(6)
    },
  },
  {
    name: 'the disk of a member is full',
    alerts: ['CoordNoLeader', 'CoordSessionsLost', 'CoordVoterMissing'],
    options: { durable: true },
    happens: async (recording) => {
      await recording.pass(2)
      recording.follower.disk.isFull = true
      await recording.pass(8, () => writeMuch(recording, 1))
    },
  },
  {
    name: 'nobody takes the items of a queue any more',
    alerts: ['CoordWorkWaits'],
    happens: async (recording) => {
      const { fleet, leader } = recording
      await fleet.until((leader.coord as Coord<unknown>).queue('/mails').put(new Uint8Array(1)))
      await recording.pass(67)
    },
  },
  {
    name: 'a partition fails permanently',
    alerts: ['CoordTasksFailed'],
    happens: async (recording) => {
      const { fleet, leader } = recording
      const shards = (leader.coord as Coord<unknown>).workers('/shards')
      const worker = await fleet.until(shards.work(() => Promise.reject(new Error('no database'))))
      worker.on('failed', () => {})
      await fleet.until(shards.partition({ a: new Uint8Array(1) }))
      await recording.pass(4)
    },
  },
  {
    name: 'jobs fail for good',
    alerts: ['CoordJobsGivenUp'],
    happens: async (recording) => {
      const { fleet, leader } = recording
      const mails = (leader.coord as Coord<unknown>).jobs('mails')
      const work = mails.work(() => Promise.reject(new Error('no mail server')), { attempts: 2 })
      const worker = await fleet.until(work)
      worker.on('failed', () => {})
      await recording.pass(2)
      await fleet.until(mails.submit(new Uint8Array(1)))
      await recording.pass(3)
    },
  },
  {
    name: 'a schedule keeps failing',
    alerts: ['CoordRecipeInTrouble'],
    happens: async (recording) => {
      const report = (): Promise<void> => Promise.reject(new Error('no database'))
      recording.leader.coord?.schedule('report', { everyMs: 60_000 }, report).on('failed', () => {})
      await recording.pass(8)
    },
  },
  {
    name: 'sessions are opened and never closed',
    alerts: ['CoordSessionsLeak'],
    happens: async (recording) => {
      const { fleet, follower } = recording
      const request = (): unknown => follower.coord?.openSession()
      await recording.pass(12, () => fleet.until(Promise.all(Array.from({ length: 5 }, request))))
    },
  },
  {
    name: 'an operator has changed a value',
    alerts: ['CoordValueChanged'],
    happens: async (recording) => {
      const { fleet, leader, follower } = recording
      await fleet.until((leader.coord as Coord<unknown>).create('/limit', new Uint8Array(1)))
      await recording.pass(2)
      await fleet.until(new Operator(follower.coord as Coord<unknown>).setData('/limit', new Uint8Array(2)))
      await recording.pass(2)
    },
  },
  {
    name: 'the clock of one host is a minute behind',
    alerts: ['CoordClocksDiffer'],
    happens: async (recording) => {
      await recording.pass(2)
      recording.follower.process.jumpWallClock(-60_000)
      await recording.pass(8)
    },
  },
]

export const ordinaryDays: readonly Scene[] = [
  { name: 'hardly anything is written', alerts: [], happens: (recording) => recording.pass(15) },
  {
    name: 'a release is deployed, and soon after its fix',
    alerts: [],
    options: { durable: true },
    happens: async (recording) => {
      await recording.pass(5)
      await recording.deploy()
      await recording.pass(7)
      await recording.deploy()
      await recording.pass(7)
    },
  },
  {
    name: 'three deploys of five members in memory within half an hour',
    alerts: [],
    options: { members: 5 },
    happens: async (recording) => {
      for (let time = 0; time < 3; time += 1) {
        await recording.deploy()
        await recording.pass(3)
      }
    },
  },
  {
    name: 'a service grows for the noon, and shrinks again',
    alerts: [],
    happens: async (recording) => {
      const { world } = recording.fleet
      const more = ['x', 'y', 'z', 'v'].map((name) => world.addMachine(name, false))
      await recording.pass(2)
      for (const machine of more) await recording.start(machine)
      await recording.pass(6)
      for (const machine of more) await recording.stop(machine, 'leave')
      await recording.pass(8)
    },
  },
  {
    name: 'a worker runs every quarter of an hour',
    alerts: [],
    happens: async (recording) => {
      const { fleet, leader } = recording
      const mails = (leader.coord as Coord<unknown>).jobs('mails')
      for (let time = 0; time < 3; time += 1) {
        await fleet.until(mails.submit(new Uint8Array(1)))
        await recording.pass(14)
        const worker = await fleet.until(mails.work(() => {}))
        await recording.pass(1)
        await fleet.until(worker.close())
      }
    },
  },
  {
    name: 'visitors close their tabs',
    alerts: [],
    happens: async (recording) => {
      for (let time = 0; time < 8; time += 1) {
        const page = recording.fleet.connect()
        await recording.fleet.until(page.client.create(`/tab-${time}`, undefined, { mode: 'ephemeral' }))
        await recording.pass(0.5)
        recording.fleet.kill(page)
        await recording.pass(1)
      }
    },
  },
  {
    name: 'laptops with an open page sleep, and wake up',
    alerts: [],
    happens: async (recording) => {
      const pages = [1, 2, 3].map(() => recording.fleet.connect())
      await recording.fleet.until(Promise.all(pages.map(({ client }) => client.sync())))
      for (const { process } of pages) process.suspendHost(5 * 60_000)
      await recording.pass(8)
      for (const { process } of pages) process.suspendHost(3 * 60_000)
      await recording.pass(6)
    },
  },
  {
    name: 'the leader crashes, and is started again',
    alerts: [],
    options: { durable: true },
    happens: async (recording) => {
      await recording.pass(3)
      const { leader } = recording
      recording.fleet.crash(leader)
      await recording.pass(1)
      await recording.start(leader)
      await recording.pass(8)
    },
  },
  {
    name: 'much data is imported at once',
    alerts: [],
    options: { durable: true },
    happens: async (recording) => {
      await recording.pass(1)
      await recording.pass(4, () => writeMuch(recording, 2000))
      await recording.pass(6)
    },
  },
  {
    name: 'the garbage collector and a backup stop processes for a moment',
    alerts: [],
    happens: async (recording) => {
      for (const machine of recording.machines) {
        machine.process.pause(1700)
        await recording.pass(4)
      }
    },
  },
  {
    name: 'a switch restarts, and all connections break',
    alerts: [],
    happens: async (recording) => {
      await recording.pass(3)
      const { world, machines } = recording.fleet
      for (const a of machines) for (const b of machines) if (a !== b) world.network.reset(a.process, b.process)
      await recording.pass(8)
    },
  },
]
