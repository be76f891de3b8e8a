/**
 * What a member costs the application that embeds it. Two web servers each embed a follower, one on its event loop and
 * one in a thread. The leader's process makes the writes, and a third web server has no member. All are measured at the
 * same time, so that noise affects them equally.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../test/support/free-ports.ts'
import { NodeProcess } from '../contenders/node-load.ts'
import { startPlaced } from '../contenders/placed.ts'
import { cpuNanoseconds, removeFolder, scratchFolder } from '../processes.ts'
import { quantile } from '../statistics.ts'
import { transposed } from '../windows.ts'
import type { Row, Settings, Workload } from '../workload.ts'

type Figures = Record<string, number>

const modes = { 'on the event loop': {}, 'in a thread': { thread: true } } as const
/** Long enough that an overloaded machine causes no election. */
const timeouts = {
  requestTimeoutMs: 300_000,
  sessionTimeoutMs: 120_000,
  joinTimeoutMs: 600_000,
  timing: { syncLimitMs: 20_000 },
}
const writeRates = [0, 100, 5000]
const requestEveryMs = 5

const startApplication = (): NodeProcess => new NodeProcess(new URL('../contenders/host.mjs', import.meta.url))
const countOf = (count: number): string => count.toLocaleString('en-US')

/** A process with a member, and the options with which it joins again after a restart. */
interface Host {
  readonly name: string
  readonly joining: object
  process: NodeProcess
}

class Ensemble {
  readonly writer: Host
  readonly followers: readonly Host[]
  readonly #folder = scratchFolder('host-cost')
  readonly #peers: readonly string[]

  private constructor(ports: readonly number[]) {
    this.#peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    this.writer = this.createHost('writer', { listen: { port: ports[0] } })
    this.followers = Object.entries(modes).map(([name, mode], index) =>
      this.createHost(name, { ...mode, listen: { port: ports[index + 1] } }),
    )
  }

  static async start(): Promise<Ensemble> {
    const ensemble = new Ensemble(await freePorts(3))
    const { writer, followers } = ensemble
    await Promise.all([writer, ...followers].map(({ process, joining }) => process.ask('join', joining)))
    await ensemble.sync()
    await writer.process.ask('lead')
    return ensemble
  }

  createHost(name: string, options: object, folder: string = name): Host {
    const joining = { directory: join(this.#folder, folder), options: { ...timeouts, peers: this.#peers, ...options } }
    return { name, joining, process: startApplication() }
  }

  async sync(): Promise<void> {
    await Promise.all(this.followers.map(({ process }) => process.ask('sync')))
  }

  async stop(): Promise<void> {
    await Promise.all([this.writer, ...this.followers].map(({ process }) => process.kill()))
    removeFolder(this.#folder)
  }
}

async function httpLatencies({ writer, followers }: Ensemble, settings: Settings): Promise<Row[]> {
  const { seconds, windows, warmUpSeconds, progress } = settings
  const [client, plain] = [startApplication(), startApplication()]
  const servers = [{ name: 'without a member', process: plain }, ...followers]
  const ports = await Promise.all(servers.map(({ process }) => process.ask<number>('listen')))
  const request = (duration: number): Promise<number[][]> =>
    client.ask('request', { ports, seconds: duration, everyMs: requestEveryMs })
  await writer.process.ask('createKeys')
  await writer.process.ask('write', { perSecond: writeRates.at(-1) })
  await request(warmUpSeconds)
  const rows: Row[] = []
  for (const perSecond of writeRates.toReversed()) {
    const setting = `HTTP requests at ${countOf(perSecond)} writes per second`
    progress(`host-cost: ${setting}`)
    await writer.process.ask('write', { perSecond })
    await request(seconds / 2)
    const measured: number[][][] = []
    for (let window = 0; window < windows; window++) measured.push(await request(seconds))
    for (const [index, { name }] of servers.entries()) {
      const at = (share: number): number[] => measured.map((latencies) => quantile(latencies[index] ?? [], share))
      rows.push({ setting, contender: name, figures: { 'p50 ms': at(0.5), 'p99 ms': at(0.99) } })
    }
  }
  await Promise.all([client.kill(), plain.kill()])
  return rows
}

async function longestBlocks(ensemble: Ensemble, { smoke, znodes, progress }: Settings): Promise<Row[]> {
  const { followers } = ensemble
  const writer = ensemble.writer.process
  const count = smoke ? 1000 : 100_000
  const rows: Row[] = []
  const measure = async (setting: string, hosts: readonly Host[], act: () => Promise<unknown>): Promise<void> => {
    progress(`host-cost: ${setting}`)
    await Promise.all(hosts.map(({ process }) => process.ask('startProbe')))
    await act()
    await ensemble.sync()
    for (const { name, process } of hosts)
      rows.push({ setting, contender: name, figures: transposed([await process.ask<Figures>('stopProbe')]) })
  }
  const measureJoin = async (setting: string, host: Host): Promise<void> => {
    await host.process.ask('load')
    await measure(setting, [host], () => host.process.ask('join', host.joining))
  }
  const atFollowers = (command: string, message?: object): Promise<unknown> =>
    Promise.all(followers.map(({ process }) => process.ask(command, message)))

  await writer.ask('createChildren', { path: '/deleted', count })
  for (const [name, mode] of Object.entries(modes)) {
    const observer = ensemble.createHost(name, { ...mode, role: 'observer', listen: { port: 0 } }, `observer ${name}`)
    await measureJoin(`receiving a snapshot of ${countOf(count)} znodes`, observer)
    await observer.process.kill()
  }
  await measure(`a recursive delete of ${countOf(count)} children`, followers, () =>
    writer.ask('remove', { path: '/deleted' }),
  )

  await writer.ask('createChildren', { path: '/listed', count })
  await ensemble.sync()
  await measure(`the first getChildren of ${countOf(count)} children`, followers, () =>
    atFollowers('list', { path: '/listed' }),
  )
  await writer.ask('remove', { path: '/listed' })

  await writer.ask('setKeys', { count })
  await ensemble.sync()
  await measure(`keys() of ${countOf(count)} keys`, followers, () => atFollowers('keys'))
  await writer.ask('clearKeys')

  await measure(`filling one parent of ${countOf(znodes)}`, followers, () =>
    writer.ask('createChildren', { path: '/large', count: znodes }),
  )
  for (const host of followers) {
    await host.process.kill()
    host.process = startApplication()
    await measureJoin(`loading one parent of ${countOf(znodes)}`, host)
  }
  return rows
}

async function idleClients({ smoke, seconds, windows, progress }: Settings): Promise<Row[]> {
  const count = smoke ? 20 : 1000
  progress('host-cost: idle remote clients')
  const [host, clients] = [startPlaced(), startPlaced()]
  await host.ask('join', { options: {} })
  const addresses = [await host.ask<string>('serve')]
  const microsecondsPerSecond = async (): Promise<number> => {
    const before = cpuNanoseconds([host.pid])
    await sleep(seconds * 1000)
    return (cpuNanoseconds([host.pid]) - before) / 1000 / seconds
  }
  await sleep(seconds * 1000)
  const alone = await microsecondsPerSecond()
  await clients.ask('connectMany', { addresses, count })
  await sleep(2 * seconds * 1000)
  const perClient: number[] = []
  for (let window = 0; window < windows; window++) perClient.push(((await microsecondsPerSecond()) - alone) / count)
  await Promise.all([host.kill(), clients.kill()])
  const setting = `${countOf(count)} idle remote clients`
  return [{ setting, contender: 'on the event loop', figures: { 'CPU µs per client and second': perClient } }]
}

export const hostCost: Workload = {
  what: "A member's effect on its application: HTTP latency, the longest blocks of the event loop, and idle clients.",
  async run(settings) {
    const ensemble = await Ensemble.start()
    const rows = [...(await httpLatencies(ensemble, settings)), ...(await longestBlocks(ensemble, settings))]
    await ensemble.stop()
    return [...rows, ...(await idleClients(settings))]
  },
}

export const awaitCost: Workload = {
  what: "The CPU time of the application's own `await` beside a job, which depends on the version of Node.js.",
  async run({ runs }) {
    const measured: Figures[] = []
    for (let run = 0; run < runs; run++) {
      const application = startApplication()
      await application.ask('join', { options: timeouts })
      measured.push(await application.ask<Figures>('awaitCosts'))
      await application.kill()
    }
    return [{ setting: 'one worker', contender: 'on the event loop', figures: transposed(measured) }]
  },
}
