/** What a side of a row works with: clients, servers that start on first use, and the measurement of all of them. */
import { type ChildProcess, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Client, Coord } from 'embedded-coord'
import { freePorts } from '../../test/support/free-ports.ts'
import { EtcdServers } from '../contenders/etcd.ts'
import { startRedis } from '../contenders/redis.ts'
import { cpuNanoseconds, endedChildrenSeconds, hasEnded, scratchFolder, watched } from '../processes.ts'
import { median } from '../statistics.ts'
import { connectFloor, type Floor } from './floor.ts'
import { check } from './load.ts'
import { clientOptions, embedMember, joinShared } from './member.ts'
import type { Bull, Connection, Etcd, Packages, Redis } from './packages.ts'
import type { Sides, Via } from './row.ts'

export interface Assignment {
  readonly name: string
  readonly side: keyof Sides
  readonly size: number
  readonly via: Via
  readonly isSmoke: boolean
  /** Limits the warm-up of a row without rounds of its own. */
  readonly warmUpSeconds: number
  /** The folder in which the peers' packages are installed. */
  readonly installed: string
}

export interface Rounds {
  /** Prepares a round, and is not measured. */
  readonly before?: ((round: number) => Promise<unknown>) | undefined
  /** Checks a round, and is not measured. */
  readonly after?: ((round: number) => Promise<unknown>) | undefined
  readonly warmUps?: number
  readonly rounds?: number
}

/** For rounds that use up a backlog or a limit, so that a longer warm-up would change the operation. */
export const limitedRounds = { warmUps: 8, rounds: 5 } as const
/** After these, V8 has compiled nearly everything. A side that is out of time still runs the limited rounds. */
const steadyRounds = { warmUps: 60, rounds: 19 } as const
/** For rounds that take long. */
export const fewRounds: Rounds = { warmUps: 1, rounds: 3 }
/** For rounds that start a process, which no warm-up can speed up. */
export const coldRounds: Rounds = { warmUps: 0, rounds: 3 }

export interface Tools {
  /** An empty temporary folder. */
  readonly folder: string
  readonly installed: string
  readonly load: <K extends keyof Packages>(name: K) => Packages[K]
  /** Returns a new client, or the only one if the member is embedded. */
  readonly client: () => Promise<Client<unknown>>
  /** Like `client`, for the rows that no remote client can run. */
  readonly coord: () => Promise<Coord<unknown>>
  /** Starts Redis with `appendfsync always`, unless it is running. */
  readonly redisServer: () => Promise<{ readonly server: ChildProcess; readonly connection: Connection }>
  readonly redis: () => Promise<Redis>
  readonly bull: () => Promise<Bull & { readonly connection: Connection }>
  readonly etcd: () => Promise<Etcd>
  /** Starts the bare Node.js server. Beside an embedded member, it uses a Unix socket too. */
  readonly floor: () => Promise<Floor>
  /** Runs Node.js where it can import our package, and resolves with its output. */
  readonly node: (...args: readonly string[]) => Promise<string>
  /** Resolves with the microseconds of CPU time per operation in the median round. A round has `count` operations. */
  readonly measure: (count: number, round: (index: number) => Promise<unknown>, rounds?: Rounds) => Promise<number>
}

export function toolsFor({ side, via, isSmoke, warmUpSeconds, installed }: Assignment): Tools {
  const folder = scratchFolder('breadth')
  const load = createRequire(join(installed, 'package.json')) as Tools['load']
  const servers: ChildProcess[] = []
  let member: Coord<unknown> | undefined
  let hostUrl: string | undefined
  let redis: Awaited<ReturnType<Tools['redisServer']>> | undefined
  let etcd: EtcdServers | undefined

  async function startHost(): Promise<string> {
    const host = watched(fork(new URL('./host.mjs', import.meta.url), [via, folder, side]))
    host.once('exit', () => check(false, 'the host has ended'))
    servers.push(host)
    return ((await once(host, 'message')) as [string])[0]
  }

  async function coord(): Promise<Coord<unknown>> {
    if (via === 'member') {
      member ??= await embedMember(folder)
      return member
    }
    hostUrl ??= await startHost()
    return joinShared(folder)
  }

  async function client(): Promise<Client<unknown>> {
    if (via !== 'remote') return coord()
    hostUrl ??= await startHost()
    return (await import('embedded-coord/client')).connect([hostUrl], clientOptions)
  }

  async function redisServer(): ReturnType<Tools['redisServer']> {
    if (redis !== undefined && !hasEnded(redis.server)) return redis
    const port = redis?.connection.port ?? ((await freePorts(1))[0] as number)
    const server = await startRedis(port, folder, 'disk')
    servers.push(server)
    redis = { server, connection: { host: '127.0.0.1', port, maxRetriesPerRequest: null } }
    return redis
  }

  function cpuMicros(): number {
    const { user, system } = process.cpuUsage()
    const running = servers.filter((server) => !hasEnded(server)).map(({ pid }) => pid as number)
    return user + system + endedChildrenSeconds() * 1e6 + cpuNanoseconds([...running, ...(etcd?.pids ?? [])]) / 1000
  }

  return {
    folder,
    installed,
    load,
    client,
    coord,
    redisServer,
    redis: async () => new (load('ioredis').Redis)((await redisServer()).connection),
    bull: async () => ({ ...load('bullmq'), connection: (await redisServer()).connection }),
    async etcd() {
      etcd ??= await EtcdServers.start('disk', 1)
      return new (load('etcd3').Etcd3)({ hosts: `http://127.0.0.1:${etcd.ports[0]}` })
    },
    floor: async () => connectFloor(await startHost()),
    async node(...args) {
      // Without the user's environment, the CLI cannot be directed to another ensemble.
      const child = spawn(process.execPath, args, { cwd: import.meta.dirname, env: {} })
      const [output, errors] = await Promise.all([
        text(child.stdout),
        text(child.stderr),
        once(watched(child), 'close'),
      ])
      if (child.exitCode !== 0) throw new Error(`${args.join(' ')} has failed: ${errors}`)
      return output
    },
    async measure(count, round, { before, after, warmUps, rounds } = {}) {
      let index = 0
      /** Runs at least `least` rounds, and up to `most` while time is left. */
      const run = async (least: number, most: number, seconds: number): Promise<number[]> => {
        const [costs, end]: [number[], number] = [[], performance.now() + 1000 * seconds]
        for (; costs.length < least || (costs.length < most && performance.now() < end); index += 1) {
          await before?.(index)
          const start = cpuMicros()
          await round(index)
          costs.push((cpuMicros() - start) / count)
          await after?.(index)
        }
        return costs
      }
      if (isSmoke) return median(await run(1, 1, 0))
      await run(warmUps ?? limitedRounds.warmUps, warmUps ?? steadyRounds.warmUps, warmUpSeconds)
      return median(await run(rounds ?? limitedRounds.rounds, rounds ?? steadyRounds.rounds, warmUpSeconds / 3))
    },
  }
}
