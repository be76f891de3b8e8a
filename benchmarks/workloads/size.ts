/** Measures memory per znode and restart time for a large tree, with 100 B values and 1,000 children per parent. */

import { execFileSync } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { defaultLimits } from '../../lib/runtime/limits.ts'
import type { Durability } from '../contenders/contender.ts'
import { EmbeddedEnsemble, type EmbeddedOptions, embeddedFileName } from '../contenders/embedded.ts'
import type { JavaLoad } from '../contenders/java-load.ts'
import { NodeProcess } from '../contenders/node-load.ts'
import { startZooKeeperLoad, ZooKeeperServers } from '../contenders/zookeeper.ts'
import { cpuSeconds, endProcess, removeFolder, residentMiB, scratchFolder, until } from '../processes.ts'
import { transposed } from '../windows.ts'
import { hasPeer, type Row, type Settings, type Workload } from '../workload.ts'

const bytes = 100
/** The JVM starts with a small heap, so its resident memory reflects actual use. */
const growingHeap = ['-Xms64m', '-Xmx4g']
/** Enough sessions to keep many calls in flight while filling ZooKeeper. */
const fillSessions = 4
/** Long enough for startup garbage to be collected and returned to the OS. */
const idleMs = 30_000

type Memory = Readonly<Record<'heapUsed' | 'external' | 'rss', number>>

const settingOf = (znodes: number): string =>
  `${znodes.toLocaleString('en-US')} znodes of ${bytes} B, one member or server`

async function embeddedFootprint(znodes: number): Promise<Row> {
  const ensemble = await EmbeddedEnsemble.start('memory', 1, { execArgv: ['--expose-gc'] })
  const [member] = ensemble.members
  const memory = async (): Promise<Memory> => (await member?.ask<Memory>('memory')) as Memory
  const before = await memory()
  await member?.ask('fill', { first: 0, count: znodes, bytes })
  const after = await memory()
  await ensemble.stop()
  const live = after.heapUsed + after.external - before.heapUsed - before.external
  return {
    setting: settingOf(znodes),
    contender: 'embedded-coord',
    figures: {
      'live heap and external B per znode': [live / znodes],
      'resident B per znode': [(after.rss - before.rss) / znodes],
    },
  }
}

/** Starts a ZooKeeper server and a load generator, and fills the tree. */
async function filledZooKeeper(
  znodes: number,
  durability: Durability,
): Promise<{ servers: ZooKeeperServers; load: JavaLoad }> {
  const servers = await ZooKeeperServers.start(durability, 1, growingHeap)
  const load = await startZooKeeperLoad()
  await load.ask('sessions', fillSessions, servers.hosts)
  await load.ask('fill', znodes, bytes)
  return { servers, load }
}

async function zookeeperFootprint(znodes: number): Promise<Row> {
  const empty = await ZooKeeperServers.start('memory', 1, growingHeap)
  const before = { resident: residentMiB(empty.pids), live: empty.liveHeapBytes(0) }
  await empty.stop()
  const { servers, load } = await filledZooKeeper(znodes, 'memory')
  const resident = residentMiB(servers.pids)
  const live = servers.liveHeapBytes(0)
  await load.stop()
  await servers.stop()
  return {
    setting: settingOf(znodes),
    contender: 'ZooKeeper',
    figures: {
      'live heap and external B per znode': [(live - before.live) / znodes],
      'resident B per znode': [((resident - before.resident) * 2 ** 20) / znodes],
    },
  }
}

export const footprint: Workload = {
  what: 'Memory per znode: live memory after garbage collection, and resident memory.',
  async run(settings) {
    const { znodes } = settings
    settings.progress(`footprint: ${znodes} znodes`)
    const rows = [await embeddedFootprint(znodes)]
    if (hasPeer(settings, 'zookeeper')) rows.push(await zookeeperFootprint(znodes))
    return rows
  },
}

/** The idle CPU milliseconds per second, averaged over the processes. */
async function idleCpuMs(pids: readonly number[], smoke: boolean): Promise<number> {
  const before = cpuSeconds(pids)
  const ms = smoke ? 500 : idleMs
  await sleep(ms)
  return ((cpuSeconds(pids) - before) * 1_000_000) / ms / pids.length
}

/** Measures an idle member's CPU time, and its memory relative to a bare process. */
async function idleMember(smoke: boolean): Promise<Record<string, number>> {
  const ensemble = await EmbeddedEnsemble.start('memory', 3)
  const [first] = ensemble.pids
  const bare = new NodeProcess(new URL('../contenders/bare.mjs', import.meta.url))
  await bare.ask('ready')
  await sleep(smoke ? 500 : idleMs)
  const difference = residentMiB(first === undefined ? [] : [first]) - residentMiB([bare.pid])
  const cpuMs = await idleCpuMs(ensemble.pids, smoke)
  await bare.kill()
  await ensemble.stop()
  return { 'resident MiB over a bare process': difference, 'CPU ms per second': cpuMs }
}

async function idleZooKeeper(smoke: boolean): Promise<Record<string, number>> {
  const servers = await ZooKeeperServers.start('memory', 3, growingHeap)
  await sleep(smoke ? 500 : idleMs)
  const cpuMs = await idleCpuMs(servers.pids, smoke)
  await servers.stop()
  return { 'CPU ms per second': cpuMs }
}

export const idle: Workload = {
  what: 'Resident memory and CPU time that a member adds to its process after 30 idle seconds.',
  async run(settings) {
    const { runs, smoke, progress } = settings
    const measured: Record<string, Record<string, number>[]> = { 'embedded-coord': [], ZooKeeper: [] }
    for (let turn = 0; turn < runs; turn += 1) {
      progress('idle')
      measured['embedded-coord']?.push(await idleMember(smoke))
      if (hasPeer(settings, 'zookeeper')) measured['ZooKeeper']?.push(await idleZooKeeper(smoke))
    }
    const rows = Object.entries(measured).filter(([, samples]) => samples.length > 0)
    return rows.map(([contender, samples]) => ({
      setting: 'an idle member or server in an ensemble of three',
      contender,
      figures: transposed(samples),
    }))
  },
}

/** An idle member that starts no checkpoint for this long has none due. */
const settledMs = 3 * defaultLimits.quiet.ms
const checkpointTimeoutMs = 600_000
/** The maximum number of restarts per contender and case. */
const restartsMax = 3

/** A running member or server whose tree has just been filled. */
interface Restartable {
  readonly name: string
  readonly folder: string
  kill(): Promise<void>
  /** Starts the process, commits a write, and returns the process ids. */
  restart(): Promise<readonly number[]>
  /** Waits until the restarted process has written a checkpoint of the replayed log. */
  checkpointed?(): Promise<void>
}

/** Kills the process and restarts it several times, always from the same files, because a restart may shorten the log. */
async function restartRow(subject: Restartable, setting: string, runs: number): Promise<Row> {
  const saved = scratchFolder('restart')
  const restarts: Record<string, number>[] = []
  for (let turn = 0; turn < Math.min(runs, restartsMax); turn += 1) {
    await subject.kill()
    const [from, to] = turn === 0 ? [subject.folder, saved] : [saved, subject.folder]
    rmSync(to, { recursive: true })
    cpSync(from, to, { recursive: true })
    // Otherwise, the restart's first sync would wait for the copy.
    execFileSync('sync', ['--file-system', to])
    const began = performance.now()
    const pids = await subject.restart()
    restarts.push({ 'restart ms': performance.now() - began, 'CPU s': cpuSeconds(pids) })
  }
  removeFolder(saved)
  return { setting, contender: subject.name, figures: transposed(restarts) }
}

async function restartRows(subject: Restartable, { znodes, runs, smoke }: Settings): Promise<Row[]> {
  const longLog = await restartRow(subject, `${settingOf(znodes)}, with a long log`, runs)
  if (!smoke) await subject.checkpointed?.()
  return [longLog, await restartRow(subject, `${settingOf(znodes)}, after a checkpoint`, runs)]
}

async function embeddedRestarts(znodes: number, settings: Settings, options: EmbeddedOptions = {}): Promise<Row[]> {
  const ensemble = await EmbeddedEnsemble.start('disk', 1, options)
  let member = ensemble.members[0] as NodeProcess
  await member.ask('fill', { first: 0, count: znodes, bytes })
  const isSettled = async (): Promise<boolean> => (await member.ask<number>('msWithoutCheckpoint')) > settledMs
  const subject: Restartable = {
    name: ensemble.name,
    folder: ensemble.folderOf(0),
    kill: () => member.kill(),
    async restart() {
      member = await ensemble.join(0)
      await member.ask('prepare', { keys: 1, bytes })
      return ensemble.pids
    },
    async checkpointed() {
      await sleep(settledMs)
      await until('the last checkpoint', isSettled, checkpointTimeoutMs)
    },
  }
  const rows = await restartRows(subject, settings)
  await ensemble.stop()
  return rows
}

/** ZooKeeper writes a snapshot before it starts serving, so there is no checkpoint to wait for. */
async function zookeeperRestarts(znodes: number, settings: Settings): Promise<Row[]> {
  const { servers, load } = await filledZooKeeper(znodes, 'disk')
  const subject: Restartable = {
    name: 'ZooKeeper',
    folder: servers.folderOf(0),
    async kill() {
      // Close the sessions now, so that closing them does not count as restart time.
      await load.ask('sessions', 0, servers.hosts)
      await endProcess(servers.process(0))
    },
    async restart() {
      servers.restart(0)
      await servers.ready()
      await load.ask('sessions', 1, servers.hosts)
      await load.ask('prepare', 1, bytes)
      return servers.pids
    },
  }
  const rows = await restartRows(subject, settings)
  await load.stop()
  await servers.stop()
  return rows
}

export const recovery: Workload = {
  what: 'Time from a restart after kill -9 to the first committed write, including process startup.',
  async run(settings) {
    const { znodes } = settings
    settings.progress(`recovery: ${znodes} znodes`)
    const rows = await embeddedRestarts(znodes, settings)
    if (hasPeer(settings, embeddedFileName)) {
      rows.push(...(await embeddedRestarts(znodes, settings, { name: embeddedFileName, store: 'file' })))
    }
    if (hasPeer(settings, 'zookeeper')) rows.push(...(await zookeeperRestarts(znodes, settings)))
    return rows
  },
}
