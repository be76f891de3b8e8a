/**
 * Scenarios for situations that random plans rarely reach. Each repeats one pattern of faults throughout a run, and the
 * seed varies the rest.
 */
import { Random } from '../../../lib/testing/random.ts'
import { largeFrames } from './large-frames.ts'
import { machines } from './machines.ts'
import { oldCopies } from './old-copy.ts'
import { operatedWorkloads } from './operators/index.ts'
import type { ClientPlan, Fault, FaultKind, HolderPlan, Operation, Plan, WatcherPlan } from './plan.ts'
import { stalls } from './stalls.ts'
import { strays } from './strays.ts'
import { drawFault, planOf, recipeNames } from './swarm.ts'
import { thresholds } from './thresholds.ts'

export type Scenario = (seed: number) => Plan

const chaosMs = 60_000

/** A plan with three durable members, the given faults, and the seed's clients. */
function threeWithDisks(seed: number, tight: Plan['ensemble']['tight'], faults: readonly Fault[]): Plan {
  const plan = planOf(seed)
  const ensemble: Plan['ensemble'] = {
    durable: [true, true, true],
    networkDelayMs: { min: 1, max: 5 },
    syncMs: 10,
    clockDrift: 0,
    sessionTimeoutMs: 4_000,
    requestTimeoutMs: 2_000,
    tight,
  }
  const clients = plan.clients.map((client) => ({ ...client, machine: client.machine % 3 }))
  return { seed, ensemble, chaosMs, faults: [...faults].sort((a, b) => a.at - b.at), clients, holders: [] }
}

/** Cuts power to all machines every few seconds, while members take frequent checkpoints. */
const powerCuts: Scenario = (seed) => {
  const random = new Random(seed, 'power cuts')
  const faults: Fault[] = []
  for (let at = 4_000; at < chaosMs - 5_000; at += random.between(2_500, 4_000))
    faults.push({ at: at + random.between(0, 999), kind: 'power-cut-all', kept: random.between(0, 1), forMs: 100 })
  return threeWithDisks(seed, { checkpointEntries: 2 }, faults)
}

/**
 * One member lags and a second loses its state. The third, which alone has the full log, is partitioned just as the
 * first reconnects.
 */
function onlyOneRemembers(seed: number, forgets: 'wipe' | 'crash'): Plan {
  const random = new Random(seed, 'wiped voter')
  const faults: Fault[] = []
  // The first round precedes all writes, so only the third member knows what the second has acknowledged.
  for (let at = random.between(50, 600); at < chaosMs - 15_000; at += 15_000) {
    const behind = random.between(0, 2)
    const forgetful = (behind + random.between(1, 2)) % 3
    const only = 3 - behind - forgetful
    faults.push({ at, kind: 'isolate', machine: behind, forMs: 4_000 })
    faults.push({ at: at + 3_500, kind: forgets, machine: forgetful, forMs: 300 })
    faults.push({ at: at + 3_550, kind: 'isolate', machine: only, forMs: 6_000 })
  }
  return threeWithDisks(seed, {}, faults)
}

/** A voter loses its disk. */
const wipedVoter: Scenario = (seed) => onlyOneRemembers(seed, 'wipe')

/** An in-memory voter crashes and loses its state. */
const forgetfulVoter: Scenario = (seed) => {
  const plan = onlyOneRemembers(seed, 'crash')
  return { ...plan, ensemble: { ...plan.ensemble, durable: [false, false, false] } }
}

/** All links constantly drop, duplicate and reorder frames, which TCP never does. */
const hostileNetwork: Scenario = (seed) => {
  const random = new Random(seed, 'hostile network')
  const hostility = { lose: 0.05, repeat: 0.05, reorder: random.pick([0.05, 0.2]), intrude: 0.5 }
  const pairs = [0, 1, 2].flatMap((machine) =>
    [0, 1, 2].filter((far) => far !== machine).map((far) => ({ machine, far })),
  )
  const faults = pairs.map(
    (pair): Fault => ({ at: 3_000, kind: 'hostile', ...pair, hostility, forMs: chaosMs - 8_000 }),
  )
  return threeWithDisks(seed, {}, faults)
}

/** A write load that exceeds the bandwidth to one follower. */
const slowPeer: Scenario = (seed) => {
  const random = new Random(seed, 'slow peer')
  const far = random.between(0, 2)
  const others = [0, 1, 2].filter((machine) => machine !== far)
  const faults = others.map(
    (machine): Fault => ({ at: 5_000, kind: 'narrow', machine, far, bytesPerMs: 2, forMs: 50_000 }),
  )
  const plan = threeWithDisks(seed, { bufferedBytesMax: 20_000, frameBytesMax: 10_000 }, faults)
  const clients = plan.clients.map((client) => ({
    ...client,
    machine: others[client.machine % 2] ?? 0,
    valueBytes: 3_000,
  }))
  return { ...plan, clients }
}

/** Clients that together write for at least two session timeouts, with values that each cross a link within a second. */
function burstingClients(random: Random, machines: number, bytesPerMs: number): ClientPlan[] {
  const count = random.between(1, 3)
  return Array.from({ length: count }, (_, index) => {
    const valueBytes = bytesPerMs * random.pick([50, 200, 800])
    const at = random.between(6_000, 12_000)
    const path = `/burst-${index}`
    const length = Math.ceil((25_000 * bytesPerMs) / valueBytes / count)
    const operations = Array.from(
      { length },
      (): Operation => (random.chance(0.05) ? { at, do: 'sync' } : { at, do: 'setData', path, version: 'any' }),
    )
    operations.unshift({ at, do: 'create', path, mode: 'persistent', parents: false })
    return { machine: random.between(0, machines - 1), sessionTimeoutMs: null, valueBytes, operations }
  })
}

/** Bursts of large values over slow but healthy links, with the default timeouts. */
const bursts: Scenario = (seed) => {
  const random = new Random(seed, 'bursts')
  const machines = random.pick([3, 5])
  const bytesPerMs = random.pick([250, 400])
  const ensemble: Plan['ensemble'] = {
    durable: Array.from({ length: machines }, () => true),
    networkDelayMs: { min: 1, max: random.pick([2, 20, 80]) },
    bytesPerMs,
    syncMs: random.pick([0, 10, 100]),
    clockDrift: 0,
    sessionTimeoutMs: 10_000,
    requestTimeoutMs: 10_000,
    tight: {},
  }
  const others = planOf(seed).clients.map((client) => ({
    machine: client.machine % machines,
    sessionTimeoutMs: client.sessionTimeoutMs === null ? null : 10_000,
    // By default, close() abandons a session whose earlier calls wait behind a burst for a session timeout.
    closeTimeoutMs: 120_000,
    // A takeover fails the calls of the previous owner.
    operations: client.operations.filter((operation) => operation.do !== 'move'),
  }))
  const clients = [...others, ...burstingClients(random, machines, bytesPerMs)]
  const holders = ensemble.durable.map(
    (_, machine): HolderPlan => ({ machine, how: 'election', turns: [{ at: 4_000, forMs: 0 }] }),
  )
  return { seed, ensemble, chaosMs, isHealthy: true, faults: [], clients, holders }
}

/** The seed's own faults and tight limits, while send windows are full. */
const burstsWithFaults: Scenario = (seed) => {
  const plan = planOf(seed)
  const bytesPerMs = 250
  const { frameBytesMax: _, ...tight } = plan.ensemble.tight
  const bursting = burstingClients(new Random(seed, 'bursts'), plan.ensemble.durable.length, bytesPerMs)
  return {
    ...plan,
    ensemble: { ...plan.ensemble, bytesPerMs, tight },
    clients: [...plan.clients, ...bursting],
    recipes: [],
  }
}

/** A recipe workload under faults that often leave a write's outcome unknown. With `crashes`, sessions also end. */
function recipeOf(name: string, stream: string, crashes: boolean): Scenario {
  return (seed) => {
    const random = new Random(seed, stream)
    const faults: Fault[] = []
    for (let at = 3_000; at < chaosMs - 5_000; at += random.between(500, 4_000)) {
      const machine = random.between(0, 2)
      const far = (machine + random.between(1, 2)) % 3
      const forMs = random.between(100, 3_500)
      const kinds: readonly Fault[] = [
        { at, kind: 'isolate', machine, forMs },
        { at, kind: 'cut-one-way', machine, far, forMs },
        { at, kind: 'pause', machine, first: 'timer', forMs },
        { at, kind: 'transfer', machine },
        ...(crashes ? [{ at, kind: 'crash', machine, forMs } as const] : []),
      ]
      faults.push(random.pick(kinds))
    }
    return { ...threeWithDisks(seed, {}, faults), clients: [], recipes: [{ name, machines: 3 }] }
  }
}

/** Locks (also shared) and semaphores. */
const lines = recipeOf('locks', 'lines', false)
const rollOuts = recipeOf('rollOuts', 'roll-outs', true)
const balancing = recipeOf('balancing', 'balancing', true)
const ownCloses = recipeOf('ownCloses', 'own closes', true)
const claims = recipeOf('claims', 'claims', true)

/**
 * Members that were partitioned or have crashed return by snapshot, and must dispatch jobs as the others do. A second
 * queue has ACLs, a tight quota and operators' commands.
 */
const jobs: Scenario = (seed) => {
  const { ensemble, ...plan } = recipeOf('jobs', 'jobs', true)(seed)
  const recipes = ['jobs', 'protectedJobs'].map((name) => ({ name, machines: 3 }))
  return { ...plan, recipes, ensemble: { ...ensemble, tight: { checkpointEntries: 20, tailEntries: 5 } } }
}

/**
 * Session owners are partitioned, stalled, suspended or lose their disk, while other machines take over their sessions.
 */
const movedSessions: Scenario = (seed) => {
  const random = new Random(seed, 'moved sessions')
  const faults: Fault[] = []
  for (let at = 3_000; at < chaosMs - 8_000; at += random.between(1_000, 5_000)) {
    const machine = random.between(0, 2)
    const forMs = random.between(500, 7_000)
    const kinds: readonly Fault[] = [
      { at, kind: 'isolate', machine, forMs },
      { at, kind: 'cut-out', machine, forMs },
      { at, kind: 'pause', machine, first: 'timer', forMs },
      { at, kind: 'suspend', machine, first: 'timer', forMs },
      { at, kind: 'slow-disk', machine, syncMs: 30_000, forMs },
      { at, kind: 'sync-error', machine, error: 'lost', forMs },
    ]
    faults.push(random.pick(kinds))
  }
  const holders = [0, 1, 2, 0].map((machine, index): HolderPlan => {
    const turns: HolderPlan['turns'][number][] = []
    for (let at = 2_000; at < chaosMs; at += random.between(500, 6_000))
      turns.push({ at, forMs: random.between(100, 3_000) })
    return { machine, how: index < 3 ? 'moved lock' : 'lock', turns }
  })
  return { ...threeWithDisks(seed, {}, faults), clients: [], holders }
}

/** Deletes a lock's waiter nodes and parent node, while holders are partitioned or suspended. */
const cleanUps: Scenario = (seed) => {
  const random = new Random(seed, 'clean-ups')
  const faults: Fault[] = []
  for (let at = 3_000; at < chaosMs - 5_000; at += random.between(200, 2_000)) {
    const machine = random.between(0, 2)
    const forMs = random.between(100, 5_000)
    const kinds: readonly Fault[] = [
      { at, kind: 'clean-up', machine, what: 'place' },
      { at, kind: 'clean-up', machine, what: 'folder' },
      { at, kind: 'isolate', machine, forMs },
      { at, kind: 'suspend', machine, first: 'timer', forMs },
    ]
    faults.push(random.pick(kinds))
  }
  const holders = [0, 1, 2, 1].map((machine): HolderPlan => {
    const turns: HolderPlan['turns'][number][] = []
    for (let at = 2_000; at < chaosMs; at += random.between(500, 4_000))
      turns.push({ at, forMs: random.between(100, 3_000) })
    return { machine, how: 'lock', turns }
  })
  return { ...threeWithDisks(seed, {}, faults), clients: [], holders }
}

/** Partitioned members catch up by snapshot, while their sessions watch nodes that are created and deleted. */
const snapshots: Scenario = (seed) => {
  const random = new Random(seed, 'snapshots')
  const paths = ['/a', '/b', '/c'] as const
  const faults: Fault[] = []
  for (let at = 5_000; at < chaosMs - 8_000; at += random.between(5_000, 8_000))
    faults.push({ at, kind: 'isolate', machine: random.between(0, 2), forMs: random.between(500, 3_000) })
  const draw = (at: number): Operation => {
    const path = random.pick(paths)
    const dice = random.random()
    if (dice < 0.25) return { at, do: 'create', path, mode: 'persistent', parents: false }
    if (dice < 0.45) return { at, do: 'delete', path, version: 'any', recursive: false }
    if (dice < 0.55) return { at, do: 'setData', path, version: 'any' }
    const call = random.pick(['exists', 'getData', 'getChildren'] as const)
    return { at, do: 'read', call, path, watch: true, linearizable: false }
  }
  const clients = [0, 1, 2].map((machine): ClientPlan => {
    const operations: Operation[] = []
    for (let at = 3_000; at < chaosMs; at += random.between(50, 600)) operations.push(draw(at))
    return { machine, sessionTimeoutMs: null, operations }
  })
  const watchers = [0, 1, 2].map(
    (machine): WatcherPlan => ({ machine, how: 'watch', path: '/', recursive: true, includeData: false, naps: [] }),
  )
  const plan = threeWithDisks(seed, { checkpointEntries: 2, tailEntries: 0 }, faults)
  // The session timeout must exceed the partitions.
  return { ...plan, ensemble: { ...plan.ensemble, sessionTimeoutMs: 12_000 }, clients, watchers }
}

/** Recursive streams on the root with slow consumers, while members keep only a small change window. */
const slowWatchers: Scenario = (seed) => {
  const random = new Random(seed, 'slow watchers')
  const faults: Fault[] = []
  for (let at = 5_000; at < chaosMs - 5_000; at += random.between(4_000, 12_000))
    faults.push({ at, kind: 'reset', machine: random.between(0, 2), far: random.between(0, 2) })
  const watchers = [0, 1, 2].map((machine): WatcherPlan => {
    const naps: WatcherPlan['naps'][number][] = []
    for (let at = 3_000; at < chaosMs - 5_000; at += random.between(2_000, 6_000))
      naps.push({ at, forMs: random.between(500, 4_000) })
    const how = random.pick(['stream', 'stream', 'resumed stream'] as const)
    return { machine, how, path: '/', recursive: true, includeData: random.chance(0.5), naps }
  })
  return { ...threeWithDisks(seed, { windowChanges: random.between(1, 5) }, faults), watchers }
}

/** Small nested quotas, while members recover the tree from checkpoints and snapshots. */
const quotas: Scenario = (seed) => {
  const random = new Random(seed, 'quotas')
  const roots = ['/a', '/a/y'] as const
  const paths = ['/a', '/a/x', '/a/y', '/a/y/z', '/a/y/z/w'] as const
  const faults: Fault[] = []
  for (let at = 5_000; at < chaosMs - 5_000; at += random.between(3_000, 6_000))
    faults.push({ at, kind: 'crash', machine: random.between(0, 2), forMs: random.between(100, 1_500) })
  const draw = (at: number): Operation => {
    const [path, root, dice] = [random.pick(paths), random.pick(roots), random.random()]
    if (dice < 0.4) return { at, do: 'create', path, mode: 'persistent', parents: true }
    if (dice < 0.6) return { at, do: 'delete', path, version: 'any', recursive: random.chance(0.5) }
    if (dice < 0.7) return { at, do: 'setData', path, version: 'any' }
    if (dice < 0.73) return { at, do: 'endQuota', path: root }
    if (dice < 0.8)
      return { at, do: 'setQuota', path: root, nodes: random.between(1, 4), bytes: random.pick([null, 20]) }
    const stats = `/zookeeper/quota${root}/zookeeper_stats`
    return { at, do: 'read', call: 'getData', path: stats, watch: false, linearizable: random.chance(0.3) }
  }
  const clients = [0, 1, 2].map((machine): ClientPlan => {
    const operations: Operation[] = []
    for (let at = 3_000; at < chaosMs; at += random.between(50, 700)) operations.push(draw(at))
    return { machine, sessionTimeoutMs: null, operations }
  })
  return { ...threeWithDisks(seed, { checkpointEntries: 5, tailEntries: 0 }, faults), clients }
}

const passing: readonly FaultKind[] = [
  ...(['cut-pair', 'cut-one-way', 'isolate', 'reset', 'pause', 'suspend', 'transfer', 'expire'] as const),
  ...(['crash', 'power-cut', 'close', 'slow-disk', 'sync-error', 'disk-full'] as const),
]

/**
 * Injects two concurrent faults and repeats both as soon as they end, while one member's incoming traffic is delayed.
 * Most bugs need such a second fault. Each seed runs one of the workloads in `names`.
 */
function troublesOf(seed: number, names: readonly string[], endMs: number): Plan {
  const random = new Random(seed, 'troubles')
  const faults: Fault[] = []
  for (let at = 3_000; at < endMs - 12_000; ) {
    const lastsMs = random.between(200, 4_000)
    const pair = [0, 1].map(() => drawFault(random, random.pick(passing), at + random.between(0, 300), 3))
    const againMs = lastsMs + random.between(0, 1_500)
    for (const laterMs of [0, againMs])
      for (const fault of pair)
        faults.push({ ...fault, at: fault.at + laterMs, ...('forMs' in fault ? { forMs: lastsMs } : {}) })
    const delayMs = { min: 100, max: random.pick([200, 800]) }
    faults.push({ at, kind: 'late', machine: random.between(0, 2), delayMs, forMs: againMs + lastsMs })
    at += againMs + lastsMs + random.between(1_000, 4_000)
  }
  const recipes = [{ name: names[seed % names.length] as string, machines: 3 }]
  const plan = threeWithDisks(seed, { checkpointEntries: 20, tailEntries: 5 }, faults)
  return { ...plan, chaosMs: endMs, clients: [], recipes }
}

const troubles: Scenario = (seed) => troublesOf(seed, recipeNames, chaosMs)

/** The leader's application stays busy until the leader has handed over, while clients and a recipe run. */
const busyLeader: Scenario = (seed) => {
  const blockMs = new Random(seed, 'busy leader').pick([50, 200, 800, 1_500])
  const plan = threeWithDisks(seed, {}, [{ at: 3_000, kind: 'busy', blockMs, forMs: chaosMs }])
  return { ...plan, recipes: [{ name: recipeNames[seed % recipeNames.length] as string, machines: 3 }] }
}

/** Concurrent, recurring faults during the operator workloads. */
const operators: Scenario = (seed) => troublesOf(seed, Object.keys(operatedWorkloads), chaosMs / 2)

/** A deployment restarts three voters and thirty observers in waves, while clients run operations and hold locks. */
const deploys: Scenario = (seed) => {
  const random = new Random(seed, 'deploys')
  const endMs = 25_000
  const faults: Fault[] = []
  const [waveSize, everyMs] = random.pick([
    [1, 200],
    [5, 800],
    [10, 2_000],
    [30, 8_000],
  ] as const)
  // Most restarts are graceful. The voters, including the leader, restart one at a time.
  const restart = (at: number, machine: number): void => {
    faults.push({
      at,
      kind: random.pick(['close', 'close', 'crash'] as const),
      machine,
      forMs: random.between(100, 1_500),
    })
  }
  for (let first = 3, at = 6_000; first < 33; first += waveSize, at += everyMs)
    for (let machine = first; machine < Math.min(first + waveSize, 33); machine += 1)
      restart(at + random.between(0, 300), machine)
  for (const voter of [0, 1, 2]) restart(random.between(5_000, 7_000) + 6_000 * voter, voter)
  const { clients, ...plan } = threeWithDisks(seed, {}, faults)
  const holders = Array.from({ length: 3 }, (): HolderPlan => {
    const turns: HolderPlan['turns'][number][] = []
    for (let at = 3_000; at < endMs; at += random.between(500, 4_000))
      turns.push({ at, forMs: random.between(100, 2_000) })
    return { machine: random.between(0, 32), how: 'lock', turns }
  })
  const early = clients.map((client, index) => ({
    ...client,
    machine: index === 0 ? 0 : random.between(3, 32),
    operations: client.operations.filter(({ at }) => at < endMs),
  }))
  const observers = Array.from({ length: 30 }, () => random.chance(0.3))
  return { ...plan, chaosMs: endMs, ensemble: { ...plan.ensemble, observers }, clients: early, holders }
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  powerCuts,
  wipedVoter,
  busyLeader,
  forgetfulVoter,
  hostileNetwork,
  slowPeer,
  bursts,
  burstsWithFaults,
  lines,
  rollOuts,
  balancing,
  claims,
  ownCloses,
  jobs,
  slowWatchers,
  movedSessions,
  cleanUps,
  snapshots,
  quotas,
  troubles,
  operators,
  deploys,
  strays,
  oldCopies,
  stalls,
  largeFrames,
  machines,
  thresholds,
}

/**
 * The plans of `npm run sim -- library`. One in four has small thresholds, and one in four has faults that random ones
 * must not be combined with.
 */
export const mixed: Scenario = (seed) =>
  (({ 3: thresholds, 5: thresholds, 6: machines, 7: strays })[seed % 8] ?? planOf)(seed)
