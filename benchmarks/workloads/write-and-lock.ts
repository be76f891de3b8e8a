/**
 * Benchmarks a write and an uncontended lock on three voters, with and without a delay between them. Each client is
 * beside one voter, and reaches it without a delay.
 */
import type { Load, Sample } from '../contenders/contender.ts'
import { hasCurator, startCurator } from '../contenders/curator.ts'
import { EmbeddedEnsemble, embeddedFileName } from '../contenders/embedded.ts'
import { EtcdServers, startEtcdLoad } from '../contenders/etcd.ts'
import { ZooKeeperServers } from '../contenders/zookeeper.ts'
import { direct, Relays, type Route } from '../relays.ts'
import { hasPeer, type Row, type Settings, type Workload } from '../workload.ts'
import { inTurn } from './in-turn.ts'

export const roundTripMs = 20

const load: Load = { operation: 'write', bytes: 1024, keys: 1, outstanding: 1 }
const path = '/lock'

type Role = 'follower' | 'leader'

/** Each function repeats its operation for `seconds`, one at a time. */
interface Caller {
  write(seconds: number): Promise<Sample>
  lock(seconds: number): Promise<Sample>
}

interface System {
  readonly name: string
  beside(role: Role): Promise<Caller>
}

/** Starts a system, and adds the functions that stop its processes to `stops`. */
type Start = (route: Route, stops: (() => Promise<void>)[]) => Promise<System>

const portOf = async (servers: ZooKeeperServers | EtcdServers, role: Role): Promise<number | undefined> =>
  servers.ports[((await servers.leader()) + (role === 'leader' ? 0 : 1)) % servers.ports.length]

const startEmbedded: Start = async (route, stops) => {
  const ensemble = await EmbeddedEnsemble.start('disk', 3, { store: 'file', route })
  stops.push(() => ensemble.stop())
  await ensemble.prepare(load.keys, load.bytes)
  return {
    name: embeddedFileName,
    async beside(role) {
      const member = await ensemble[role]()
      return {
        write: (seconds) => member.ask('run', { load, outstanding: 1, seconds }),
        lock: (seconds) => member.ask('useLock', { path, contenders: 1, seconds }),
      }
    },
  }
}

const startZooKeeper: Start = async (route, stops) => {
  const servers = await ZooKeeperServers.start('disk', 3, undefined, [], route)
  stops.push(() => servers.stop())
  return {
    name: 'Curator on ZooKeeper',
    async beside(role) {
      const client = await startCurator(`127.0.0.1:${await portOf(servers, role)}`)
      stops.push(() => client.stop())
      return {
        write: (seconds) => client.sample('write', '/key', load.bytes, seconds),
        lock: (seconds) => client.sample('lock', path, 1, seconds),
      }
    },
  }
}

const startEtcd: Start = async (route, stops) => {
  const servers = await EtcdServers.start('disk', 3, [], route)
  stops.push(() => servers.stop())
  return {
    name: 'etcd',
    async beside(role) {
      const client = startEtcdLoad()
      stops.push(() => client.kill())
      // etcd elects a new leader after a stall of a second, so the roles can change between two windows.
      const sample = async (command: string, options: object): Promise<Sample> => {
        await client.ask('connect', { ports: [await portOf(servers, role)] })
        return client.ask(command, options)
      }
      return {
        write: (seconds) => sample('run', { load, seconds }),
        lock: (seconds) => sample('useLock', { path, seconds }),
      }
    },
  }
}

function withoutFailures(sample: Sample): Sample {
  if (sample.failed > 0) throw new Error(`${sample.failed} operations failed`)
  return sample
}

/** Measures the operations beside each role, with the traffic between the voters on `route`. */
async function measure(settings: Settings, route: Route, roles: readonly Role[]): Promise<readonly Row[]> {
  const stops: (() => Promise<void>)[] = []
  try {
    const systems = [await startEmbedded(route, stops)]
    if (hasPeer(settings, 'zookeeper') && hasCurator()) systems.push(await startZooKeeper(route, stops))
    if (hasPeer(settings, 'etcd')) systems.push(await startEtcd(route, stops))
    const rows: Row[][] = []
    for (const role of roles) {
      const callers = await Promise.all(systems.map(async (system) => ({ ...system, ...(await system.beside(role)) })))
      for (const operation of ['write', 'lock'] as const) {
        // Systems that mostly wait for the network can warm up together.
        if (route === direct) for (const caller of callers) await caller[operation](settings.warmUpSeconds)
        else await Promise.all(callers.map((caller) => caller[operation](settings.warmUpSeconds)))
        const performers = callers.map((caller) => ({
          name: caller.name,
          pids: [],
          perform: () => caller[operation](settings.seconds).then(withoutFailures),
        }))
        rows.push(await inTurn(`${operation} beside a ${role}`, performers, settings))
      }
    }
    return rows.flat()
  } finally {
    for (const stop of stops.reverse()) await stop()
  }
}

async function measureDelayed(settings: Settings, delayMs: number): Promise<readonly Row[]> {
  const relays = new Relays(delayMs)
  try {
    const figures = { 'p50 ms': [await relays.measureRoundTrip()] }
    const rows = await measure(settings, relays.route, ['follower', 'leader'])
    return [{ setting: 'round trip', contender: 'relays', figures }, ...rows]
  } finally {
    relays.close()
  }
}

export const durableLock: Workload = {
  what: 'A durable write, and acquiring and releasing an uncontended lock, beside a follower of three voters.',
  run: (settings) => measure(settings, direct, ['follower']),
}

export const shortDelay: Workload = {
  what: 'A durable write, and acquiring and releasing a lock, with the shortest delay that the relays can add between three voters.',
  run: (settings) => measureDelayed(settings, 0),
}

export const networkDelay: Workload = {
  what: `A durable write, and acquiring and releasing a lock, with a round trip of ${roundTripMs} ms between three voters.`,
  run: (settings) => measureDelayed(settings, roundTripMs),
}
