/** Time to the first committed write: in a running process, and in three fresh ones. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { promisify } from 'node:util'
import { freePorts } from '../../test/support/free-ports.ts'
import { hasTestingServer, startTestingServers } from '../contenders/curator.ts'
import { EtcdServers, startEtcdLoad } from '../contenders/etcd.ts'
import type { JavaLoad } from '../contenders/java-load.ts'
import { startZooKeeperLoad, ZooKeeperServers } from '../contenders/zookeeper.ts'
import { endProcess, watched } from '../processes.ts'
import { hasPeer, type Row, type Settings, type Workload } from '../workload.ts'

const run = promisify(execFile)

const imports = `const { joinEnsemble } = await import(${JSON.stringify(new URL('../../dist/lib/index.js', import.meta.url).href)})`

/** Unmeasured starts before a warm start is measured, so that V8 and the JVM have compiled the hot code. */
const warmUpStarts = 30

/** Prints the time from `joinEnsemble()` to the first completed write, for each start. */
const alone = `${imports}
for (let turn = 0; turn <= ${warmUpStarts}; turn += 1) {
  const began = performance.now()
  const coord = await joinEnsemble()
  await coord.create('/first')
  console.log(performance.now() - began)
  await coord.close()
}`

/**
 * A program for one of several members. Takes its own port, then all ports, and prints after its first committed write.
 */
const together = `${imports}
const [port, ...ports] = process.argv.slice(1).map(Number)
const coord = await joinEnsemble({ listen: { port }, storage: 'memory', peers: ports.map((each) => 'ws://127.0.0.1:' + each) })
await coord.create('/first-' + port)
console.log('written')`

const settings = {
  one: 'one member or server, to the first committed write',
  again: 'warm start in a process that has started many members, to the first committed write',
  three: 'three processes, to the first committed write',
} as const

class Times {
  readonly #all = new Map<string, Map<string, number[]>>()

  add(setting: string, contender: string, ms: number): void {
    const rows = this.#all.get(setting) ?? new Map<string, number[]>()
    this.#all.set(setting, rows)
    rows.set(contender, [...(rows.get(contender) ?? []), ms])
  }

  get rows(): Row[] {
    return [...this.#all].flatMap(([setting, rows]) =>
      [...rows].map(([contender, ms]) => ({ setting, contender, figures: { ms } })),
    )
  }
}

async function timed(what: () => Promise<void>): Promise<number> {
  const began = performance.now()
  await what()
  return performance.now() - began
}

async function embeddedStarts(times: Times): Promise<void> {
  const { stdout } = await run(process.execPath, ['--input-type=module', '-e', alone])
  const all = stdout.trim().split('\n').map(Number)
  times.add(settings.one, 'embedded-coord', all[0] ?? Number.NaN)
  times.add(settings.again, 'embedded-coord', all.at(-1) ?? Number.NaN)
  times.add(settings.three, 'embedded-coord', await startThree())
}

/** Starts three processes and returns the time until any of them commits a write. */
async function startThree(): Promise<number> {
  const ports = (await freePorts(3)).map(String)
  const began = performance.now()
  const processes = ports.map((port) => {
    const args = ['--input-type=module', '-e', together, port, ...ports]
    return watched(spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] }))
  })
  await Promise.race(processes.map(({ stdout }) => once(stdout as Readable, 'data')))
  const ms = performance.now() - began
  await Promise.all(processes.map((each) => endProcess(each)))
  return ms
}

/** Measures ZooKeeper's startup. The load generator's JVM is already running, so its startup is excluded. */
async function zookeeperStarts(times: Times, load: JavaLoad): Promise<void> {
  for (const [size, setting] of [
    [1, settings.one],
    [3, settings.three],
  ] as const) {
    let servers: ZooKeeperServers | undefined
    const ms = await timed(async () => {
      servers = await ZooKeeperServers.start('memory', size)
      await load.ask('sessions', 1, servers.hosts)
      await load.ask('prepare', 1, 8)
    })
    await load.ask('sessions', 0, servers?.hosts ?? '')
    await servers?.stop()
    times.add(setting, 'ZooKeeper', ms)
  }
}

/** Measures the startup of Curator's in-process TestingServer. */
async function testingServerStarts(times: Times, { runs, smoke, progress }: Settings): Promise<void> {
  const load = await startTestingServers()
  progress("start: Curator's TestingServer")
  for (let turn = smoke ? 0 : -warmUpStarts; turn < runs; turn += 1) {
    const ms = Number(await load.ask('start'))
    if (turn >= 0) times.add(settings.again, 'Curator TestingServer', ms)
  }
  await load.stop()
}

async function etcdStarts(times: Times): Promise<void> {
  for (const [size, setting] of [
    [1, settings.one],
    [3, settings.three],
  ] as const) {
    const load = startEtcdLoad()
    await load.ask('connect', { ports: [] })
    let servers: EtcdServers | undefined
    const ms = await timed(async () => {
      servers = await EtcdServers.start('memory', size)
      await load.ask('connect', { ports: servers.ports })
      await load.ask('prepare', { keys: 1, bytes: 8 })
    })
    await load.kill()
    await servers?.stop()
    times.add(setting, 'etcd', ms)
  }
}

async function measure(given: Settings): Promise<readonly Row[]> {
  const { runs, progress } = given
  const times = new Times()
  const load = hasPeer(given, 'zookeeper') ? await startZooKeeperLoad() : undefined
  for (let turn = 0; turn < runs; turn += 1) {
    progress(`start ${turn + 1} of ${runs}`)
    await embeddedStarts(times)
    if (load !== undefined) await zookeeperStarts(times, load)
    if (hasPeer(given, 'etcd')) await etcdStarts(times)
  }
  if (load !== undefined) await load.stop()
  if (hasPeer(given, 'zookeeper') && hasTestingServer()) await testingServerStarts(times, given)
  return times.rows
}

export const start: Workload = {
  what: 'Time to the first committed write. Process startup is included, except for a single embedded member.',
  run: measure,
}
