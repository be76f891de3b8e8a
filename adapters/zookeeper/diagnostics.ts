/**
 * ZooKeeper's diagnostic commands. Each command produces JSON-serializable data, which the admin endpoint returns as is
 * and the corresponding four-letter word prints as text. Four-letter words use the client port and need no session.
 * Names and units match ZooKeeper's.
 */
import { readdir, readFile } from 'node:fs/promises'
import { hostname, release, type as systemName } from 'node:os'
import { arch, cwd, version as nodeVersion } from 'node:process'
import { inSlices } from '../../lib/api/events/slices.ts'
import type { Hosting, WatchOverview } from '../../lib/ports/hosting.ts'
import type { ResponseCache } from '../http-shared/response-cache.ts'
import type { GatewayConnection } from './gateway-connection.ts'
import type { GatewayLimits } from './limits.ts'
import { listed, listedMax } from './listed.ts'
import type { TrafficStatistics } from './traffic-statistics.ts'

/**
 * The reported server version. Tools parse it as a ZooKeeper version, so it starts with the ZooKeeper protocol version
 * that the gateway implements.
 */
const version = '3.8.0-embedded-coord'

/** Read-only commands that reveal nothing about sessions, clients or paths. They are enabled by default. */
const harmlessWords = ['ruok', 'srvr', 'mntr', 'conf', 'envi', 'isro', 'wchs', 'dirs'] as const
const otherWords = ['stat', 'cons', 'dump', 'wchc', 'wchp', 'crst', 'srst'] as const
const allWords: readonly string[] = [...harmlessWords, ...otherWords]
/** Commands that work even while the member has no quorum. */
const always: readonly string[] = ['ruok', 'conf', 'envi', 'isro', 'crst', 'srst']

/** A ZooKeeper four-letter-word command that the gateway supports. */
export type FourLetterWord = (typeof harmlessWords)[number] | (typeof otherWords)[number]

/** The gateway state that diagnostic commands report on. */
export interface GatewayState {
  readonly hosting: Hosting
  readonly statistics: TrafficStatistics
  readonly limits: GatewayLimits
  readonly port: () => number
  readonly connections: ReadonlySet<GatewayConnection>
  /** Whether `envi` may reveal the host name and working directory. */
  readonly showsHost: boolean
  /** Caches results that are expensive to compute. */
  readonly answers: ResponseCache
}

export interface AdminCommand {
  /**
   * The names by which the HTTP admin endpoint accepts the command, such as `monitor` and `mntr`. If one of the names
   * is a supported four-letter word, the command is enabled only if the `fourLetterWords` option allows that word.
   */
  readonly names: readonly string[]
  readonly facts: (server: GatewayState) => object | Promise<object>
  /** Renders the response to the command's four-letter word. */
  readonly text: (server: GatewayState) => Promise<string>
}

const command = <T extends object>(
  names: readonly string[],
  facts: (server: GatewayState) => T | Promise<T>,
  textOf: (facts: T) => string = () => '',
): AdminCommand => ({ names, facts, text: async (server) => textOf(await facts(server)) })

const commands: readonly AdminCommand[] = [
  command(['configuration', 'conf', 'config'], configurationOf, (facts) =>
    lines([
      `clientPort=${facts.client_port}`,
      `maxClientCnxns=${facts.max_client_cnxns}`,
      `minSessionTimeout=${facts.min_session_timeout}`,
      `maxSessionTimeout=${facts.max_session_timeout}`,
    ]),
  ),
  command(
    ['connections', 'cons'],
    connectionsOf,
    (facts) => `${lines(facts.connections.map(connectionLine), facts)}\n`,
  ),
  command(
    ['connection_stat_reset', 'crst'],
    ({ connections }) => reset(connections),
    () => 'Connection stats reset.\n',
  ),
  command(
    ['dirs'],
    ({ hosting }) => ({ datadir_size: hosting.treeSize().bytes, logdir_size: 0 }),
    (facts) => pairs(facts, ': '),
  ),
  command(['dump'], sessionsOf, dumpText),
  command(['environment', 'env', 'envi'], environmentOf, (facts) => `Environment:\n${pairs(facts, '=')}`),
  command(
    ['is_read_only', 'isro'],
    ({ hosting }) => ({ read_only: !hosting.serving }),
    (facts) => (facts.read_only ? 'null' : 'rw'),
  ),
  command(['leader', 'lead'], ({ hosting: { standing: status } }) => ({
    is_leader: status.role === 'leader',
    leader_address: status.leader ?? null,
  })),
  command(['monitor', 'mntr'], monitorOf, (facts) => pairs(facts, '\t', 'zk_')),
  command(
    ['ruok'],
    () => ({}),
    () => 'imok',
  ),
  command(['server_stats', 'srvr'], statsOf, (facts) => statsText(facts)),
  command(
    ['stats', 'stat'],
    (server) => ({ ...statsOf(server), ...connectionsOf(server) }),
    (facts) => {
      const clients = facts.connections.map((client) => ` /${client.remote}[1](${trafficText(client)})`)
      return statsText(facts, `Clients:\n${lines(clients, facts)}\n`)
    },
  ),
  command(
    ['stat_reset', 'srst'],
    (server) => reset([server]),
    () => 'Server stats reset.\n',
  ),
  command(['voting_view'], ({ hosting }) => ({ current_config: hosting.standing.members })),
  watchesAs(['watches', 'wchc'], 'session_id_to_watched_paths', ({ session, path }) => [hex(session), path]),
  watchesAs(['watches_by_path', 'wchp'], 'path_to_session_ids', ({ session, path }) => [path, hex(session)]),
  command(
    ['watch_summary', 'wchs'],
    ({ answers, hosting }) => answers.get('watches', () => summaryOf(hosting)),
    ({ num_connections, num_paths, num_total_watches }) =>
      lines([`${num_connections} connections watching ${num_paths} paths`, `Total watches:${num_total_watches}`]),
  ),
  command(['zabstate'], ({ hosting }) => ({ zabstate: hosting.serving ? 'broadcast' : 'election', voting: true })),
]

/**
 * Returns the admin commands that are enabled by the allowlist of four-letter words. Throws a TypeError if the list
 * contains an unknown word.
 */
export function adminCommandsFor(words: readonly string[] = harmlessWords): readonly AdminCommand[] {
  if (!Array.isArray(words))
    throw new TypeError(`fourLetterWords must be an array of words from ${allWords.join(', ')}`)
  const unknown = words.find((word) => !allWords.includes(word))
  if (unknown !== undefined) throw new TypeError(`fourLetterWords may name ${allWords.join(', ')}, not ${unknown}`)
  return commands.filter(({ names }) => names.every((name) => words.includes(name) || !allWords.includes(name)))
}

/** Returns the response to a four-letter word, or `undefined` if the word is unknown. */
export function answerWord(
  word: string,
  allowed: readonly AdminCommand[],
  server: GatewayState,
): string | Promise<string> | undefined {
  if (!allWords.includes(word)) return undefined
  const gateway = allowed.find(({ names }) => names.includes(word))
  if (gateway === undefined) return `${word} is not executed because it is not in the whitelist.\n`
  if (server.hosting.serving || always.includes(word)) return gateway.text(server)
  return 'This ZooKeeper instance is not currently serving requests\n'
}

const hex = (value: bigint): string => `0x${value.toString(16)}`

/**
 * Marks a diagnostic result as truncated. The field is set only if a list in the result, such as the list of
 * connections, was too long to return in full.
 */
interface Cut {
  readonly only_the_first?: number
}

const cutIf = (isCut: boolean): Cut => (isCut ? { only_the_first: listedMax } : {})

function lines(all: readonly string[], { only_the_first: max }: Cut = {}): string {
  const last = max === undefined ? '' : `(only the first ${max} are listed)\n`
  return all.map((line) => `${line}\n`).join('') + last
}

const pairs = (facts: object, separator: string, prefix = ''): string =>
  lines(Object.entries(facts).map(([key, value]) => `${prefix}${key}${separator}${value}`))

const groupLines = (key: string, values: readonly string[]): string[] => [key, ...values.map((value) => `\t${value}`)]

function configurationOf({ limits, port }: GatewayState) {
  return {
    client_port: port(),
    max_client_cnxns: limits.connectionsPerAddressMax,
    min_session_timeout: limits.sessionTimeoutMinMs,
    max_session_timeout: limits.sessionTimeoutMaxMs,
  }
}

function environmentOf({ showsHost }: GatewayState): object {
  return {
    'zookeeper.version': version,
    'node.version': nodeVersion,
    'os.name': systemName(),
    'os.arch': arch,
    ...(showsHost ? { 'os.version': release(), 'host.name': hostname(), 'user.dir': cwd() } : {}),
  }
}

function reset(all: Iterable<{ readonly statistics: TrafficStatistics }>): object {
  for (const { statistics } of all) statistics.reset()
  return {}
}

/** Returns the server mode as ZooKeeper reports it. */
const modeOf = ({ standing: { role, members } }: Hosting): string =>
  members.length <= 1 && role === 'leader' ? 'standalone' : role

function trafficOf({ statistics: { received, sent, latencyMs }, connections }: GatewayState) {
  return {
    packets_received: received,
    packets_sent: sent,
    min_latency: latencyMs.min,
    avg_latency: latencyMs.average,
    max_latency: latencyMs.max,
    num_alive_connections: connections.size,
    outstanding_requests: [...connections].reduce((sum, { outstanding }) => sum + outstanding, 0),
  }
}

function statsOf(server: GatewayState) {
  const { hosting } = server
  return {
    version,
    read_only: !hosting.serving,
    server_stats: { ...trafficOf(server), server_state: modeOf(hosting), last_processed_zxid: hex(hosting.lastZxid) },
    node_count: hosting.nodeCount,
  }
}

function statsText({ server_stats: stats, node_count }: ReturnType<typeof statsOf>, clients = ''): string {
  return lines([
    `Zookeeper version: ${version}`,
    `${clients}Latency min/avg/max: ${stats.min_latency}/${stats.avg_latency}/${stats.max_latency}`,
    `Received: ${stats.packets_received}`,
    `Sent: ${stats.packets_sent}`,
    `Connections: ${stats.num_alive_connections}`,
    `Outstanding: ${stats.outstanding_requests}`,
    `Zxid: ${stats.last_processed_zxid}`,
    `Mode: ${stats.server_state}`,
    `Node count: ${node_count}`,
  ])
}

async function monitorOf(server: GatewayState): Promise<object> {
  const { hosting, answers } = server
  const { standing: status, watchCount, sessionCount } = hosting
  const { ephemerals, bytes } = hosting.treeSize()
  const followers = status.members.filter(({ role }) => role === 'follower').length
  return {
    version,
    server_state: modeOf(hosting),
    ...trafficOf(server),
    znode_count: hosting.nodeCount,
    watch_count: watchCount,
    ephemerals_count: ephemerals,
    approximate_data_size: bytes,
    ...(await answers.get('files', fileDescriptors)),
    global_sessions: sessionCount,
    ...(status.role === 'leader' ? { learners: status.members.length - 1, synced_followers: followers } : {}),
  }
}

function connectionsOf(server: GatewayState) {
  const { entries, isCut } = listed(server.connections, factsOf)
  return { connections: entries, ...cutIf(isCut) }
}

function factsOf({
  remoteAddress,
  remotePort,
  session,
  outstanding,
  statistics,
  lastXid,
  lastZxid,
}: GatewayConnection) {
  return {
    remote: `${remoteAddress}:${remotePort}`,
    session: hex(session?.id ?? 0n),
    outstanding,
    received: statistics.received,
    sent: statistics.sent,
    timeoutMs: session?.timeoutMs ?? 0,
    lastXid,
    lastZxid: hex(lastZxid),
    latencyMs: statistics.latencyMs,
  }
}

const trafficText = ({ outstanding, received, sent }: ReturnType<typeof factsOf>): string =>
  `queued=${outstanding},recved=${received},sent=${sent}`

function connectionLine(client: ReturnType<typeof factsOf>): string {
  const { min, average, max } = client.latencyMs
  const session = `sid=${client.session},to=${client.timeoutMs},lcxid=0x${(client.lastXid >>> 0).toString(16)},lzxid=${client.lastZxid}`
  return ` /${client.remote}[1](${trafficText(client)},${session},minlat=${min},avglat=${average},maxlat=${max})`
}

/** Lists the ensemble's sessions with their timeouts and ephemeral nodes. */
function sessionsOf({ hosting }: GatewayState) {
  let left = listedMax
  const { entries, isCut } = listed(hosting.sessions(), ({ id, timeoutMs, ephemerals: all }) => {
    const ephemerals = listed(all, (path) => path, left).entries.toSorted()
    left -= ephemerals.length
    return { id: hex(id), timeoutMs, ephemerals }
  })
  return { sessions: entries, ...cutIf(isCut || hosting.treeSize().ephemerals > listedMax) }
}

function dumpText({ sessions, ...cut }: ReturnType<typeof sessionsOf>): string {
  const owners = sessions.filter(({ ephemerals }) => ephemerals.length > 0)
  const text = [
    'SessionTracker dump:',
    `Sessions (${sessions.length}):`,
    ...sessions.map(({ id, timeoutMs }) => `${id}\t${timeoutMs}ms`),
    'ephemeral nodes dump:',
    `Sessions with Ephemerals (${owners.length}):`,
    ...owners.flatMap(({ id, ephemerals }) => groupLines(`${id}:`, ephemerals)),
  ]
  return lines(text, cut)
}

/** Builds a command that lists this member's watches, grouped by session or by path. */
function watchesAs(
  names: readonly string[],
  title: string,
  pairOf: (watch: WatchOverview) => readonly [key: string, value: string],
): AdminCommand {
  const facts = ({ hosting }: GatewayState): Cut => {
    const { entries, isCut } = listed(hosting.watches(), pairOf)
    const groups = new Map<string, Set<string>>()
    for (const [key, value] of entries) groups.set(key, (groups.get(key) ?? new Set<string>()).add(value))
    return { [title]: Object.fromEntries(Array.from(groups, ([key, values]) => [key, [...values]])), ...cutIf(isCut) }
  }
  return command(names, facts, (found) => {
    const groups = Object.entries<string[]>(Reflect.get(found, title))
    return lines(
      groups.flatMap(([key, values]) => groupLines(key, values)),
      found,
    )
  })
}

/** Counts the distinct sessions, paths and session-path pairs among this member's watches. */
async function summaryOf(hosting: Hosting) {
  const pathsOf = new Map<bigint, Set<string>>()
  const paths = new Set<string>()
  let watches = 0
  await inSlices(hosting.clock, hosting.watches(), ({ session, path }) => {
    const own = pathsOf.get(session) ?? new Set<string>()
    if (!own.has(path)) watches += 1
    pathsOf.set(session, own.add(path))
    paths.add(path)
  })
  return { num_connections: pathsOf.size, num_paths: paths.size, num_total_watches: watches }
}

/**
 * Returns the process's open file descriptor count and limit. Both come from /proc, so the result is empty on platforms
 * other than Linux.
 */
async function fileDescriptors(): Promise<object> {
  try {
    const [open, limits] = await Promise.all([readdir('/proc/self/fd'), readFile('/proc/self/limits', 'latin1')])
    const max = /^Max open files +(\d+)/m.exec(limits)?.[1]
    // Exclude the descriptor used to read the directory.
    const count = { open_file_descriptor_count: open.length - 1 }
    return max === undefined ? count : { ...count, max_file_descriptor_count: Number(max) }
  } catch {
    return {}
  }
}
