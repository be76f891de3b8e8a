/**
 * Runs Debian's Apache ZooKeeper on loopback, in a temporary directory. ZooKeeper cannot pick a free port, so this
 * module picks the ports and retries if another process takes them first.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'

const jar = '/usr/share/java/zookeeper.jar'
const tickMs = 500

/** Throws an error that names the packages to install if Java or ZooKeeper is missing. */
export function requireZooKeeper(): void {
  const hasJava = spawnSync('java', ['-version']).status === 0
  if (hasJava && existsSync(jar)) return
  throw new Error(
    'this test compares with Apache ZooKeeper 3.8, as Debian packages it: apt-get install -y zookeeper default-jre-headless',
  )
}

/** The digest of `super:test`, the superuser of these servers. */
export const superDigest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='

/** A session timeout that outlasts the stalls of a busy machine. Servers need it as their `sessionTimeoutMaxMs`. */
export const longSessionMs = 30_000

export interface ZooKeeperServer {
  readonly port: number
  readonly pid: number
  /** Kills the server with SIGKILL. */
  kill(): Promise<void>
  /** Kills the server and removes its data. */
  stop(): Promise<void>
}

export interface ServerOptions {
  /** The interval at which containers and TTL nodes are reaped. By default, reaping never happens during a test. */
  readonly reapIntervalMs?: number
  /** The longest session timeout that servers grant, 10 s by default. Their quorum survives stalls of half this time. */
  readonly sessionTimeoutMaxMs?: number
  /** The server's only `-D` arguments. By default, tests enable TTL nodes, hard quotas and a superuser. */
  readonly properties?: readonly string[]
  /** The initial data, in ZooKeeper's snapshot format. */
  readonly snapshot?: Uint8Array
}

export async function startZooKeeper(options: ServerOptions = {}): Promise<ZooKeeperServer> {
  const [server] = await startEnsemble(1, options)
  return server as ZooKeeperServer
}

/** Starts an ensemble of `size` servers, or a standalone server. Resolves when all are serving. */
export async function startEnsemble(size: number, options: ServerOptions = {}): Promise<ZooKeeperServer[]> {
  requireZooKeeper()
  for (let attempt = 1; ; attempt += 1) {
    const servers = await start(size, options)
    if (servers !== undefined) return servers
    if (attempt === 5) throw new Error('ZooKeeper did not start')
  }
}

async function start(size: number, options: ServerOptions): Promise<ZooKeeperServer[] | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'zookeeper-'))
  const ports = await freePorts(size * 3)
  const children = Array.from({ length: size }, (_, index) => run(folder, index, ports, size, options))
  const servers = children.map((child, index) => handleOf(child, ports[index * 3] as number, folder))
  for (const { port } of servers) {
    if (await serves(port, children)) continue
    for (const server of servers) await server.stop()
    return undefined
  }
  return servers
}

function run(
  folder: string,
  index: number,
  ports: readonly number[],
  size: number,
  { reapIntervalMs = 3_600_000, sessionTimeoutMaxMs = 10_000, snapshot, properties: given }: ServerOptions,
): ChildProcess {
  const home = join(folder, String(index + 1))
  mkdirSync(join(home, 'data', 'version-2'), { recursive: true })
  if (snapshot !== undefined) writeFileSync(join(home, 'data', 'version-2', 'snapshot.1'), snapshot)
  const peers = Array.from({ length: size }, (_, peer) => {
    const [, quorum, election] = ports.slice(peer * 3)
    return `server.${peer + 1}=127.0.0.1:${quorum}:${election}:participant;127.0.0.1:${ports[peer * 3]}`
  })
  const lines = [
    `tickTime=${tickMs}`,
    'initLimit=20',
    `syncLimit=${Math.ceil(sessionTimeoutMaxMs / 2 / tickMs)}`,
    `maxSessionTimeout=${sessionTimeoutMaxMs}`,
    `dataDir=${join(home, 'data')}`,
    'admin.enableServer=false',
    'maxClientCnxns=0',
    '4lw.commands.whitelist=*',
    'reconfigEnabled=true',
    ...(size === 1 ? [`clientPort=${ports[0]}`, 'clientPortAddress=127.0.0.1'] : peers),
  ]
  writeFileSync(join(home, 'zoo.cfg'), `${lines.join('\n')}\n`)
  if (size > 1) writeFileSync(join(home, 'data', 'myid'), String(index + 1))
  const main =
    size === 1 ? 'org.apache.zookeeper.server.ZooKeeperServerMain' : 'org.apache.zookeeper.server.quorum.QuorumPeerMain'
  const flags = ['extendedTypesEnabled=true', 'enforceQuota=true', 'forceSync=no']
  const properties = given ?? [
    ...flags.map((flag) => `-Dzookeeper.${flag}`),
    `-Dzookeeper.DigestAuthenticationProvider.superDigest=${superDigest}`,
    `-Dznode.container.checkIntervalMs=${reapIntervalMs}`,
  ]
  return spawn('java', ['-Xmx256m', '-XX:+UseSerialGC', '-cp', jar, ...properties, main, join(home, 'zoo.cfg')], {
    stdio: 'ignore',
  })
}

function handleOf(child: ChildProcess, port: number, folder: string): ZooKeeperServer {
  return {
    port,
    pid: child.pid ?? 0,
    kill: () => stop(child),
    stop: async () => {
      await stop(child)
      rmSync(folder, { recursive: true, force: true })
    },
  }
}

async function serves(port: number, children: readonly ChildProcess[]): Promise<boolean> {
  for (let attempt = 0; attempt < 600; attempt += 1) {
    if (children.some(({ exitCode }) => exitCode !== null)) return false
    if ((await ask(port, 'srvr')).includes('Mode: ')) return true
    await sleep(100)
  }
  return false
}

/** Sends a four-letter word and returns the response, or '' if nothing is listening. */
export function ask(port: number, word: string): Promise<string> {
  return new Promise((resolve) => {
    let answer = ''
    // Half-close before the response arrives, as `echo WORD | nc` does.
    const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true }, () => socket.end(word))
    socket.on('data', (chunk: Buffer) => {
      answer += chunk.toString()
    })
    // Another program may have taken the port and never respond.
    socket.setTimeout(2000, () => socket.destroy())
    socket.on('error', () => {})
    socket.on('close', () => resolve(answer))
  })
}
