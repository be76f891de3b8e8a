/**
 * Measures failover time as the longest gap between two acknowledged writes of an open-loop writer at a follower. A
 * killed leader's connections close. A stopped leader's (SIGSTOP) stay open but silent, as after a host failure.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { EmbeddedEnsemble } from '../contenders/embedded.ts'
import { EtcdServers, startEtcdLoad } from '../contenders/etcd.ts'
import { startZooKeeperLoad, ZooKeeperServers } from '../contenders/zookeeper.ts'
import { endProcess, sharedClockMs } from '../processes.ts'
import { median } from '../statistics.ts'
import { hasPeer, type Row, type Settings, type Workload } from '../workload.ts'

const everyMs = 5
const settledMs = 1000

type Loss = 'killed' | 'stopped'

/** A system that can lose its leader repeatedly. */
interface Victim {
  readonly name: string
  /** How long to observe after each kind of loss. Must exceed the outage. */
  readonly waitMs: Readonly<Record<Loss, number>>
  /** Kills or stops the leader, waits for recovery, and returns the longest write gap in milliseconds. */
  lose(loss: Loss, waitMs: number): Promise<number>
  stop(): Promise<void>
}

const signals = { killed: 'SIGKILL', stopped: 'SIGSTOP' } as const

/** Uses a new ensemble for each run, because a killed member without storage would rejoin as a new member anyway. */
const embeddedVictim: Victim = {
  name: 'embedded-coord',
  waitMs: { killed: 2000, stopped: 8000 },
  async lose(loss, waitMs) {
    const ensemble = await EmbeddedEnsemble.start('memory')
    const leader = await ensemble.leader()
    const writer = await ensemble.follower()
    await writer.ask('beginWriting', { everyMs })
    await sleep(settledMs)
    leader.child.kill(signals[loss])
    await sleep(waitMs)
    const endedAt = sharedClockMs()
    const acknowledgedAt = await writer.ask<number[]>('endWriting')
    await ensemble.stop()
    return longestGap(acknowledgedAt, endedAt)
  },
  stop: async () => {},
}

async function zookeeperVictim(): Promise<Victim> {
  const servers = await ZooKeeperServers.start('memory')
  const load = await startZooKeeperLoad()
  await load.ask('sessions', 1, servers.hosts)
  return {
    name: 'ZooKeeper',
    waitMs: { killed: 5000, stopped: 25_000 },
    async lose(loss, waitMs) {
      const leader = await servers.leader()
      // As for the other systems, the client does not connect to the leader.
      const hosts = servers.hosts.split(',').filter((_, index) => index !== leader)
      await load.ask('open', everyMs, hosts.join(','))
      await sleep(settledMs)
      servers.process(leader).kill(signals[loss])
      await sleep(waitMs)
      const endedAt = sharedClockMs()
      const acknowledgedAt = (await load.ask('end')).split(' ').map(Number)
      await endProcess(servers.process(leader))
      servers.restart(leader)
      await servers.ready()
      return longestGap(acknowledgedAt, endedAt)
    },
    async stop() {
      await load.stop()
      await servers.stop()
    },
  }
}

async function etcdVictim(): Promise<Victim> {
  const servers = await EtcdServers.start('memory')
  return {
    name: 'etcd',
    waitMs: { killed: 5000, stopped: 5000 },
    async lose(loss, waitMs) {
      const leader = await servers.leader()
      const load = startEtcdLoad()
      // The client does not connect to the leader, so the gap covers only the election.
      const ports = servers.ports.filter((_, index) => index !== leader)
      await load.ask('connect', { ports })
      await load.ask('beginWriting', { everyMs, ports })
      await sleep(settledMs)
      servers.process(leader).kill(signals[loss])
      await sleep(waitMs)
      const endedAt = sharedClockMs()
      const acknowledgedAt = await load.ask<number[]>('endWriting')
      await load.kill()
      await endProcess(servers.process(leader))
      servers.restart(leader)
      await servers.ready()
      return longestGap(acknowledgedAt, endedAt)
    },
    stop: () => servers.stop(),
  }
}

/** Returns the longest gap between acknowledgements. The final gap ends at `endedAt`, so it is only a lower bound. */
export function longestGap(acknowledgedAt: readonly number[], endedAt: number): number {
  const all = [...acknowledgedAt, endedAt]
  let longest = 0
  all.forEach((at, index) => {
    if (index > 0) longest = Math.max(longest, at - (all[index - 1] as number))
  })
  return longest
}

async function measure(loss: Loss, settings: Settings): Promise<readonly Row[]> {
  const { runs, progress, smoke } = settings
  const setting = `leader ${loss} (${signals[loss]}), three processes in memory, default settings, a write every ${everyMs} ms`
  const victims = [
    embeddedVictim,
    ...(hasPeer(settings, 'zookeeper') ? [await zookeeperVictim()] : []),
    ...(hasPeer(settings, 'etcd') ? [await etcdVictim()] : []),
  ]
  const gaps = victims.map((): number[] => [])
  for (let turn = 0; turn < runs; turn += 1) {
    for (const [index, victim] of victims.entries()) {
      progress(`leader ${loss}: ${victim.name}, ${turn + 1} of ${runs}`)
      gaps[index]?.push(await victim.lose(loss, victim.waitMs[loss] * (smoke ? 0.2 : 1)))
    }
  }
  await Promise.all(victims.map((victim) => victim.stop()))
  return victims.map(({ name }, index) => ({
    setting,
    contender: name,
    figures: { 'longest gap ms': gaps[index] ?? [] },
  }))
}

export const failover: Workload = {
  what: 'Write outage at a follower when the leader is killed.',
  run: (settings) => measure('killed', settings),
}

export const hang: Workload = {
  what: 'Write outage at a follower when the leader hangs with its connections open.',
  run: (settings) => measure('stopped', { ...settings, runs: Math.min(settings.runs, 3) }),
}

const busyBlockMs = 200
/** Longer than a busy leader needs to hand over. */
const busySettledMs = 40_000
const busyLayouts = {
  'default options': {},
  yieldWhenBusy: { yieldWhenBusy: true },
  thread: { thread: true },
}

async function measureBusy({ runs, progress, smoke }: Settings): Promise<readonly Row[]> {
  const rows: Row[] = []
  for (const [contender, options] of Object.entries(busyLayouts)) {
    const [idle, busy]: [number[], number[]] = [[], []]
    for (let turn = 0; turn < Math.min(runs, 3); turn += 1) {
      progress(`busy leader: ${contender}`)
      const ensemble = await EmbeddedEnsemble.start('memory', 3, { options })
      const [leader, writer] = [await ensemble.leader(), await ensemble.follower()]
      const writeMs = async (): Promise<number> =>
        median(await writer.ask<number[]>('timeWrites', { everyMs: 20, count: smoke ? 10 : 250 }))
      idle.push(await writeMs())
      await leader.ask('stayBusy', { ms: busyBlockMs })
      await sleep(smoke ? 0 : busySettledMs)
      busy.push(await writeMs())
      await ensemble.stop()
    }
    const setting = `three processes in memory, the leader's application blocks for ${busyBlockMs} ms at a time`
    rows.push({ setting, contender, figures: { 'idle write ms': idle, 'busy write ms': busy } })
  }
  return rows
}

export const busyLeader: Workload = {
  what: "Median write latency at a follower before the leader's application becomes busy, and 40 s after.",
  run: measureBusy,
}
