/**
 * Benchmarks a write and an uncontended lock when the three voters are far apart. Each client is beside one voter, and
 * reaches it without a delay.
 */
import type { Load, Sample } from '../contenders/contender.ts'
import { hasCurator, startCurator } from '../contenders/curator.ts'
import { EmbeddedEnsemble, embeddedFileName } from '../contenders/embedded.ts'
import { EtcdServers, startEtcdLoad } from '../contenders/etcd.ts'
import { ZooKeeperServers } from '../contenders/zookeeper.ts'
import { Relays, type Route } from '../relays.ts'
import { hasPeer, type Row, type Settings, type Workload } from '../workload.ts'
import { inTurn } from './in-turn.ts'

export const roundTripMs = 20

const load: Load = { operation: 'write', bytes: 1024, keys: 1, outstanding: 1 }
const path = '/lock'

const roles = ['follower', 'leader'] as const
type Role = (typeof roles)[number]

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

async function measure(settings: Settings): Promise<readonly Row[]> {
  const relays = new Relays(roundTripMs)
  const stops: (() => Promise<void>)[] = []
  try {
    const systems = [await startEmbedded(relays.route, stops)]
    if (hasPeer(settings, 'zookeeper') && hasCurator()) systems.push(await startZooKeeper(relays.route, stops))
    if (hasPeer(settings, 'etcd')) systems.push(await startEtcd(relays.route, stops))
    const rows: Row[][] = []
    for (const role of roles) {
      const callers = await Promise.all(systems.map(async (system) => ({ ...system, ...(await system.beside(role)) })))
      for (const operation of ['write', 'lock'] as const) {
        // The systems mostly wait for the network, so they can warm up together.
        await Promise.all(callers.map((caller) => caller[operation](settings.warmUpSeconds)))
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
    relays.close()
  }
}

export const networkDelay: Workload = {
  what: `A durable write, and acquiring and releasing a lock, with a round trip of ${roundTripMs} ms between three voters.`,
  run: measure,
}
