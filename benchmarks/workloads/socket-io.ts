/**
 * Compares the Socket.IO adapter with @socket.io/redis-adapter. Three servers have one client each. CPU time includes
 * the three servers and the Redis server, but not the clients, which run in a process of their own.
 */
import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../test/support/free-ports.ts'
import { reportSkip } from '../../test/support/requirements.ts'
import { NodeProcess } from '../contenders/node-load.ts'
import { installedPackages } from '../contenders/npm.ts'
import { redis } from '../contenders/redis.ts'
import { cpuNanoseconds, endProcess, removeFolder, scratchFolder, startServer, until } from '../processes.ts'
import { quantile } from '../statistics.ts'
import { transposed } from '../windows.ts'
import type { Row, Settings, Workload } from '../workload.ts'

const program = new URL('../contenders/socket-io-load.mjs', import.meta.url)
const rivalPackages = ['@socket.io/redis-adapter@8.3.0', 'socket.io-adapter@2.5.9', 'ioredis@6.2.0']
const serverCount = 3
const warmUpLoad: Load = { perSecond: 1_000, senders: serverCount }
/** Each server batches only its own broadcasts, so the number of senders affects the cost. */
const loads: readonly Load[] = [150, 1_000].flatMap((perSecond) =>
  [1, serverCount].map((senders) => ({ perSecond, senders })),
)

interface Load {
  /** The total rate of all senders. */
  readonly perSecond: number
  readonly senders: number
}

interface Fleet {
  readonly name: string
  readonly servers: readonly NodeProcess[]
  readonly clients: NodeProcess
  readonly redisServer: ChildProcess | undefined
}

async function startFleet(
  name: string,
  kind: string,
  settingsOf: (index: number) => object,
  redisServer?: ChildProcess,
): Promise<Fleet> {
  const servers = Array.from({ length: serverCount }, () => new NodeProcess(program))
  const ports = await Promise.all(
    servers.map((server, index) => server.ask<number>('serve', { kind, settings: settingsOf(index) })),
  )
  const clients = new NodeProcess(program)
  await clients.ask('connect', { ports })
  return { name, servers, clients, redisServer }
}

/** Starts three members, which keep their logs in `folder`, or in memory without it. */
async function startMembers(name: string, folder: string | undefined, adapterOptions = {}): Promise<Fleet> {
  const ports = await freePorts(serverCount)
  const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
  return startFleet(name, 'embedded', (index) => ({
    options: { name: `m${index}`, listen: { port: ports[index] }, peers },
    folder: folder && join(folder, `member-${index}`),
    adapterOptions,
  }))
}

async function startRedis(folder: string): Promise<Fleet[]> {
  const installed = redis.missing() === undefined ? installedPackages(...rivalPackages) : undefined
  if (installed === undefined) {
    reportSkip(`the comparison with Redis needs npm, and ${redis.missing() ?? 'a network'}`)
    return []
  }
  const [port] = await freePorts(1)
  const server = startServer('redis-server', [
    '--port',
    `${port}`,
    '--bind',
    '127.0.0.1',
    '--dir',
    folder,
    '--save',
    '',
  ])
  return [await startFleet('@socket.io/redis-adapter, ioredis', 'redis', () => ({ port, installed }), server)]
}

/** Fails unless every client receives every broadcast exactly once. */
async function measureWindow(fleet: Fleet, load: Load, seconds: number): Promise<Record<string, number>> {
  const { servers, clients, redisServer } = fleet
  const perSecond = load.perSecond / load.senders
  const count = Math.ceil(perSecond * seconds)
  const total = count * load.senders
  const pids = [...servers, ...(redisServer === undefined ? [] : [redisServer])].map(({ pid }) => pid as number)
  const before = cpuNanoseconds(pids)
  await Promise.all(
    servers.slice(0, load.senders).map(async (server, index) => {
      // Stagger the senders, because simultaneous writes would share a commit.
      await sleep((index * 1000) / load.perSecond)
      await server.ask('broadcast', { count, perSecond })
    }),
  )
  await until('every client receives every broadcast', async () => {
    return (await clients.ask<number>('receivedCount')) === total * serverCount
  })
  const cpuMicroseconds = (cpuNanoseconds(pids) - before) / 1000
  const latenciesMs = (await clients.ask<number[][]>('takeLatencies')).flat()
  return {
    'CPU time per broadcast µs': cpuMicroseconds / total,
    'p50 ms': quantile(latenciesMs, 0.5),
    'p99 ms': quantile(latenciesMs, 0.99),
  }
}

async function measure({ seconds, windows, warmUpSeconds, smoke, progress }: Settings): Promise<readonly Row[]> {
  const folder = scratchFolder('socket-io')
  const share = join(folder, 'shared')
  const fleets = [await startMembers('embedded-coord, three members in memory', undefined)]
  if (!smoke)
    fleets.push(
      await startMembers('embedded-coord, three members on disk', folder),
      await startFleet('embedded-coord, a shared member', 'embedded', () => ({ options: { share } })),
      await startMembers('embedded-coord, three members in memory, batchMs 40', undefined, { batchMs: 40 }),
      ...(await startRedis(folder)),
    )
  for (const fleet of fleets) {
    progress(`socket-io: ${fleet.name}, warm-up`)
    // Batched broadcasts cause so few writes that V8 would need many minutes to optimize the write path.
    await Promise.all(fleet.servers.map((server) => server.ask('roundTrips', { seconds: warmUpSeconds / 2 })))
    await measureWindow(fleet, warmUpLoad, warmUpSeconds / 2)
  }
  const rows: Row[] = []
  for (const load of loads) {
    const senders = load.senders === 1 ? 'one server' : 'all three servers'
    const setting = `${load.perSecond.toLocaleString('en-US')} broadcasts per second from ${senders}`
    const measured = fleets.map((): Record<string, number>[] => [])
    // The fleets alternate, so that drift on the machine affects them equally.
    for (let window = 1; window <= windows; window += 1) {
      for (const [index, fleet] of fleets.entries()) {
        progress(`socket-io: ${fleet.name}, ${setting}, window ${window} of ${windows}`)
        measured[index]?.push(await measureWindow(fleet, load, seconds))
      }
    }
    for (const [index, { name }] of fleets.entries())
      rows.push({ setting, contender: name, figures: transposed(measured[index] ?? []) })
  }
  for (const { servers, clients, redisServer } of fleets) {
    await Promise.all([clients, ...servers].map((process) => process.kill()))
    if (redisServer !== undefined) await endProcess(redisServer)
  }
  removeFolder(folder)
  return rows
}

export const socketIo: Workload = {
  what: 'Socket.IO broadcasts of 100 bytes to three servers with one client each, beside @socket.io/redis-adapter. Latency is from emit to a client.',
  run: measure,
}
