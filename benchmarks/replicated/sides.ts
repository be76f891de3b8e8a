/** Starts a side of the replicated comparison: three application processes and their servers. */
import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { installed as installedRelease, lastRelease } from '../../test/released/build.ts'
import { freePorts } from '../../test/support/free-ports.ts'
import { root } from '../build.ts'
import type { Sample } from '../contenders/contender.ts'
import { EtcdServers, etcd } from '../contenders/etcd.ts'
import { NodeProcess } from '../contenders/node-load.ts'
import { redis, startRedis } from '../contenders/redis.ts'
import { cpuNanoseconds, endProcess, removeFolder, scratchFolder, until } from '../processes.ts'
import { median } from '../statistics.ts'

export type SideName = 'ours' | 'release' | 'etcd' | 'redis' | 'tuned-redis'

/** `lone` has one caller per process, and is only used to warm up. */
export type LoadName = 'light' | 'busy' | 'lone'

export interface Window {
  readonly count: number
  readonly cpuMicros: number
  readonly latencyMs: number
}

interface Servers {
  /** Tells the applications what to connect to. */
  readonly settings: object
  readonly pids: readonly number[]
  readonly stop: () => Promise<unknown>
}

interface SideKind {
  /** The name in the results. */
  readonly contender: string
  readonly missing: () => string | undefined
  readonly start: (folder: string) => Promise<Servers>
}

const size = 3
/** The slowest replica finishes a window's work within this time. */
const settleMs = 30

const members = (contender: string, build: () => string): SideKind => ({
  contender,
  missing: () => undefined,
  start: async () => ({
    settings: { system: 'ours', ports: await freePorts(size), build: build() },
    pids: [],
    stop: async () => {},
  }),
})

const replicatedRedis = (contender: string, isTuned: boolean): SideKind => ({
  contender,
  missing() {
    const version = /v=(\d+)\.(\d+)/.exec(String(spawnSync('redis-server', ['--version']).stdout))
    const hasWaitAof = 100 * Number(version?.[1]) + Number(version?.[2]) >= 702
    return redis.missing() ?? (hasWaitAof ? undefined : 'install Redis 7.2 or later, which has WAITAOF')
  },
  async start(folder) {
    const ports = await freePorts(size)
    const starting = ports.map((port, index) => {
      mkdirSync(join(folder, `${index}`))
      const role = index === 0 ? ['--repl-diskless-sync-delay', '0'] : ['--replicaof', '127.0.0.1', `${ports[0]}`]
      return startRedis(port, join(folder, `${index}`), 'disk', role)
    })
    const servers = await Promise.all(starting)
    return {
      settings: { system: 'redis', ports, isTuned },
      pids: servers.map(({ pid }) => pid as number),
      stop: () => Promise.all(servers.map((server) => endProcess(server))),
    }
  },
})

export const sideKinds: Readonly<Record<SideName, SideKind>> = {
  ours: members('embedded-coord', () => root),
  release: members(lastRelease, () => installedRelease(lastRelease)),
  etcd: {
    contender: 'etcd',
    missing: () => etcd.missing(),
    async start() {
      const servers = await EtcdServers.start('disk', size)
      return { settings: { system: 'etcd', ports: servers.ports }, pids: servers.pids, stop: () => servers.stop() }
    },
  },
  redis: replicatedRedis('Redis', false),
  'tuned-redis': replicatedRedis('Redis, tuned', true),
}

export class Side {
  readonly contender: string
  readonly #folder: string
  readonly #servers: Servers
  readonly #applications = Array.from(
    { length: size },
    () => new NodeProcess(new URL('./application.mjs', import.meta.url)),
  )
  #messages = 0

  private constructor(contender: string, folder: string, servers: Servers) {
    this.contender = contender
    this.#folder = folder
    this.#servers = servers
  }

  /** `installed` is the folder of the peers' packages. With `isShared`, our processes share one member. */
  static async start(name: SideName, options: { installed: string; isShared: boolean }): Promise<Side> {
    const { contender, start } = sideKinds[name]
    const folder = scratchFolder('replicated')
    const servers = await start(folder)
    const side = new Side(contender, folder, servers)
    const settings = { ...servers.settings, ...options, folder }
    await Promise.all(side.#applications.map((one, index) => one.ask('open', { settings: { ...settings, index } })))
    return side
  }

  askAll<T>(command: string, message?: object): Promise<T[]> {
    return Promise.all(this.#applications.map((one) => one.ask<T>(command, message)))
  }

  /** The CPU time of all applications and servers. */
  get cpuMicros(): number {
    return cpuNanoseconds([...this.#servers.pids, ...this.#applications.map(({ pid }) => pid)]) / 1000
  }

  async run(operation: string, load: LoadName, seconds: number): Promise<Window> {
    const before = this.cpuMicros
    const parts = await this.askAll<Pick<Sample, 'count' | 'latenciesMs'>>(load, { operation, seconds })
    const count = parts.reduce((sum, part) => sum + part.count, 0)
    await sleep(settleMs)
    const cpuMicros = (this.cpuMicros - before) / count
    if (operation === 'message') {
      this.#messages += count
      const hasAll = async (): Promise<boolean> => (await this.askAll('received')).every((n) => n === this.#messages)
      await until(`every message of ${this.contender} is received once`, hasAll)
    }
    return { count, cpuMicros, latencyMs: median(parts.flatMap(({ latenciesMs }) => latenciesMs)) }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#applications.map((one) => one.kill()))
    await this.#servers.stop()
    removeFolder(this.#folder)
  }
}
