/**
 * Measures the time from `kill -9` of a lock holder until the next process holds the lock, with each system's defaults.
 * For this library the time depends on which process detects the crash: a member on the same machine, or the restarted
 * process. Members that must not detect it get a private /dev/shm, as in a container.
 */
import { type ChildProcess, fork, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../test/support/free-ports.ts'
import { EtcdServers } from '../contenders/etcd.ts'
import { redis } from '../contenders/redis.ts'
import { ZooKeeperServers } from '../contenders/zookeeper.ts'
import { endProcess, removeFolder, scratchFolder, sharedClockMs, startServer, watched } from '../processes.ts'
import { hasPeer, type Row, type Settings, type Workload } from '../workload.ts'

const program = fileURLToPath(new URL('../contenders/lock-holder.mjs', import.meta.url))

/** A process that has joined, and takes the lock on command. */
class Holder {
  readonly child: ChildProcess

  constructor(system: string, settings: object, execPath = process.execPath) {
    this.child = watched(fork(program, [system, JSON.stringify(settings)], { execPath, execArgv: [] }))
  }

  async joined(): Promise<this> {
    await once(this.child, 'message')
    return this
  }

  /** Acquires the lock and returns the time of acquisition on the shared clock. */
  async take(): Promise<number> {
    this.child.send('take')
    const [{ heldAt }] = (await once(this.child, 'message')) as [{ heldAt: number }]
    return heldAt
  }
}

/** Kills `holder` while `next` waits for the lock. Returns the milliseconds until `next` holds it. */
async function killed(holder: Holder, next: Holder): Promise<number> {
  await holder.take()
  const taken = next.take()
  await sleep(1000)
  const killedAt = sharedClockMs()
  await endProcess(holder.child)
  return (await taken) - killedAt
}

/** How the ensemble learns that the holder was killed. */
type Discovery = 'by a member on the same host' | 'by the restarted process' | 'by the session timeout'

async function ours(discovery: Discovery, alone: string, more: object = {}): Promise<number> {
  const ports = await freePorts(3)
  const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
  const start = (index: number): Holder => {
    const options = { name: `m${index}`, listen: { port: ports[index] }, peers, storage: 'memory', ...more }
    const isSeen =
      discovery === 'by a member on the same host' || (discovery === 'by the restarted process' && index === 0)
    return new Holder('embedded', { options }, isSeen ? process.execPath : alone)
  }
  const holders = [start(0), start(1), start(2)] as const
  await Promise.all(holders.map((holder) => holder.joined()))
  let again: Holder | undefined
  try {
    const [holder, next] = holders
    if (discovery !== 'by the restarted process') return await killed(holder, next)
    await holder.take()
    const killedAt = sharedClockMs()
    await endProcess(holder.child)
    again = start(0)
    return (await (await again.joined()).take()) - killedAt
  } finally {
    await Promise.all([...holders, ...(again === undefined ? [] : [again])].map(({ child }) => endProcess(child)))
  }
}

async function theirs(system: string, settings: object): Promise<number> {
  const holders = [new Holder(system, settings), new Holder(system, settings)] as const
  await Promise.all(holders.map((holder) => holder.joined()))
  try {
    return await killed(...holders)
  } finally {
    await Promise.all(holders.map(({ child }) => endProcess(child)))
  }
}

/** Creates a wrapper script that runs Node with a private /dev/shm. Returns `undefined` if the system forbids that. */
function nodeAlone(folder: string): string | undefined {
  const path = join(folder, 'node')
  const mount = `mount -t tmpfs tmpfs /dev/shm && exec '${process.execPath}' "$@"`
  writeFileSync(
    path,
    `#!/bin/sh\nexec unshare --map-root-user --mount /bin/sh -c '${mount.replaceAll("'", `'\\''`)}' sh "$@"\n`,
  )
  chmodSync(path, 0o755)
  return spawnSync(path, ['--version']).status === 0 ? path : undefined
}

interface Contest {
  readonly contender: string
  readonly run: () => Promise<number>
}

async function measure(settings: Settings): Promise<readonly Row[]> {
  const runs = Math.min(settings.runs, 5)
  const folder = scratchFolder('crash')
  const alone = nodeAlone(folder)
  const contests: Contest[] = [
    {
      contender: 'embedded-coord, by a member on the same host',
      run: () => ours('by a member on the same host', ''),
    },
    {
      contender: 'embedded-coord, same host with crashDelayMs: 0',
      run: () => ours('by a member on the same host', '', { crashDelayMs: 0 }),
    },
  ]
  const rivals: Contest[] = []
  const ends: (() => Promise<unknown>)[] = []
  if (alone !== undefined) {
    for (const discovery of ['by the restarted process', 'by the session timeout'] as const)
      contests.push({ contender: `embedded-coord, ${discovery}`, run: () => ours(discovery, alone) })
  }
  // The other systems' leases are too long for a smoke run.
  if (!settings.smoke && hasPeer(settings, 'zookeeper')) {
    const servers = await ZooKeeperServers.start('memory')
    ends.push(() => servers.stop())
    rivals.push({ contender: 'ZooKeeper', run: () => theirs('zookeeper', { hosts: servers.hosts }) })
  }
  if (!settings.smoke && hasPeer(settings, 'etcd')) {
    const servers = await EtcdServers.start('memory')
    ends.push(() => servers.stop())
    rivals.push({ contender: 'etcd', run: () => theirs('etcd', { port: servers.ports[0] }) })
  }
  if (!settings.smoke && redis.missing() === undefined) {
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
    ends.push(() => endProcess(server))
    rivals.push({ contender: 'Redis, one server', run: () => theirs('redis', { port }) })
  }
  const rowOf = async ({ contender, run }: Contest): Promise<Row> => {
    const times: number[] = []
    for (let turn = 0; turn < runs; turn += 1) {
      settings.progress(`crash: ${contender}, ${turn + 1} of ${runs}`)
      times.push((await run()) / 1000)
    }
    return { setting: 'kill -9 of a lock holder, default settings', contender, figures: { 'next holder s': times } }
  }
  const rows: Row[] = []
  for (const contest of contests) rows.push(await rowOf(contest))
  // The other systems only wait for a lease to expire, so they can run concurrently.
  rows.push(...(await Promise.all(rivals.map(rowOf))))
  await Promise.all(ends.map((end) => end()))
  removeFolder(folder)
  return rows
}

export const crash: Workload = {
  what: 'Time until the next process acquires a lock whose holder was killed.',
  run: measure,
}
