/**
 * The program of leaks.test.ts. It churns one kind of resource on every member of an ensemble and measures the heap,
 * which all members share. The virtual clock lets job results, permits and empty containers expire.
 */
import { getHeapSpaceStatistics } from 'node:v8'
import { codecOf } from '../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../lib/coord/client.ts'
import type { Coord } from '../../../lib/index.ts'
import { topic } from '../../../lib/recipes/functions.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { Random } from '../../../lib/testing/random.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { overFrames } from '../../behaviour/modes/over-frames.ts'
import { overThread } from '../../behaviour/modes/over-thread.ts'
import { smallBuffers } from './small-buffers.ts'

const collectGarbage = globalThis.gc as () => void

const cyclesPerRound = 300
const concurrency = 30
/** Less than one entry of a `Map` with a string key. */
const bytesPerCycleMax = 64
/** The engine's own data, such as type feedback, grows during the first rounds. */
const warmUpCycles = 600
/** Hash tables grow and shrink in steps, so the growth is averaged over a sliding window of this many rounds. */
const roundsPerWindow = 4
/** The engine may release unrelated memory once, which hides a leak in one window but not in two separate windows. */
const flatWindowsNeeded = 2
const roundsMax = 28
/** Longer than job results are kept, plus two runs of the reaper. */
const expiryMs = 200_000

/** Slow pings make idle virtual time cheap. */
const limits = {
  ...smallBuffers,
  timing: { ...defaultLimits.timing, pingIntervalMs: 10_000, syncLimitMs: 40_000 },
  link: { ...defaultLimits.link, silenceMaxMs: 40_000 },
}

/** Each member has one server for all of its remote clients. */
const servers = new Map<Coord, ReturnType<typeof overFrames>>()

/** Uses a resource and releases it. `id` is never repeated. */
type Cycle = (coord: Coord, id: string) => Promise<unknown>

async function retainedBytes(): Promise<number> {
  // Weak references and array buffers are released in a later turn.
  for (let pass = 0; pass < 2; pass++) {
    await new Promise(setImmediate)
    collectGarbage()
  }
  const dataSpaces = getHeapSpaceStatistics().filter(({ space_name: name }) => !/code|trusted/.test(name))
  return dataSpaces.reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers)
}

export interface ChurnResult {
  /** Whether enough separate windows of rounds stayed within the limit. */
  readonly isFlat: boolean
  /** Bytes per cycle, by round. */
  readonly growth: readonly number[]
}

async function measure(name: ChurnName): Promise<ChurnResult> {
  const inner = { limits, sessionFactoryFor: name.endsWith('in a thread') ? overThread : undefined }
  const options = { valueEncoding: 'json', sessionTimeoutMs: 120_000 } as const
  await using ensemble = await TestEnsemble.create<3, unknown>(options, inner)
  const cacheSize = clientCacheSizes[name]
  const coords = ensemble.coords.slice(0, cacheSize === undefined ? 3 : 1) as Coord[]
  let lastId = 100_000
  const startCycle = (): Promise<unknown> => {
    lastId += 1
    return cycles[name](coords[lastId % coords.length] as Coord, `id-${lastId}`)
  }
  const runRound = async (): Promise<void> => {
    for (let done = 0; done < cyclesPerRound; done += concurrency)
      await ensemble.until(Promise.all(Array.from({ length: concurrency }, startCycle)))
    await ensemble.advance(expiryMs)
  }
  const growth: number[] = []
  const flatWindowEnds: number[] = []
  for (let done = 0; done < warmUpCycles + (cacheSize ?? 0); done += cyclesPerRound) await runRound()
  let baseline = await retainedBytes()
  while (growth.length < roundsMax) {
    await runRound()
    const retained = await retainedBytes()
    growth.push(Math.round((retained - baseline) / cyclesPerRound))
    baseline = retained
    const mean = growth.slice(-roundsPerWindow).reduce((sum, bytes) => sum + bytes) / roundsPerWindow
    if (growth.length < (flatWindowEnds.at(-1) ?? 0) + roundsPerWindow || mean > bytesPerCycleMax) continue
    flatWindowEnds.push(growth.length)
    if (flatWindowEnds.length === flatWindowsNeeded) return { isFlat: true, growth }
  }
  return { isFlat: false, growth }
}

const workers = new Map<Coord, Promise<unknown>>()

/** Each member has one worker for the whole run. */
async function runJob(coord: Coord): Promise<void> {
  const jobs = coord.jobs('mail')
  if (!workers.has(coord))
    workers.set(
      coord,
      jobs.work(() => 'done', { capacity: 10 }),
    )
  await workers.get(coord)
  await (await jobs.submit(1)).result()
}

const leaked = new Map<string, object>()

const cycles = {
  'sessions that hold nothing': async (coord) => (await coord.openSession()).close(),
  'sessions with an ephemeral node and a watch': async (coord, id) => {
    const session = await coord.openSession()
    await session.create(`/${id}`, undefined, { mode: 'ephemeral' })
    await session.exists(`/${id}-missing`, { watch: () => {} })
    await session.close()
  },
  'remote clients': async (coord, id) => {
    const { clock } = coord.hosting
    const entropy = new Random(1, id)
    const sessionFactory = servers.get(coord) ?? overFrames({ clock, entropy, hosting: () => coord.hosting } as never)
    servers.set(coord, sessionFactory)
    const renewing = new RenewingSession({
      sessionFactory,
      clock,
      entropy,
      timeoutMs: 10_000,
      requestTimeoutMs: 10_000,
    })
    const client = new Client(renewing, '', codecOf('json'))
    await client.create(`/${id}`, undefined, { mode: 'ephemeral' })
    await client.close()
  },
  namespaces: async (coord, id) => {
    const namespace = coord.namespace(`/${id}`)
    await namespace.exists('/missing', { watch: () => {} })
    await namespace.close()
  },
  watches: async (coord, id) => {
    const path = `/${id}`
    const listener = (): void => {}
    await coord.exists(path, { watch: () => {} })
    await coord.addWatch(path, 'persistent', listener)
    await using stream = coord.watch(path)
    const next = stream.next()
    await coord.sync()
    await coord.create(path)
    await next
    await coord.delete(path)
    await coord.removeWatches(path, 'any', listener)
  },
  locks: (coord, id) => Promise.all([1, 2].map(() => coord.withLock(`/locks/${id}`, () => {}))),
  jobs: runJob,
  'job workers': async (coord) => (await coord.jobs('mail').work(() => {})).close(),
  topics: async (coord, id) => {
    // A session remembers the last 10,000 topics to which it published, so this churn ends its sessions, too.
    await using publisher = await coord.openSession()
    const path = `/${id}`
    const subscription = await coord.topic(path).subscribe(() => {})
    await topic(publisher, path).publish(1)
    await subscription.close()
    await coord.delete(path, { recursive: true })
  },
  'expiring keys': (coord, id) => coord.keyValue('codes').add(id, 1, { ttlMs: 10_000 }),
  'rate-limit keys': (coord, id) => coord.rateLimit('api', { limit: 5, perMs: 10_000 }).tryTake(id),
  'jobs with the member in a thread': runJob,
  'a deliberate leak': async (_, id) => leaked.set(id, { id, path: `/leaked/${id}` }),
} satisfies Record<string, Cycle>

export type ChurnName = keyof typeof cycles

/**
 * A client caches this many recent keys. Such a churn uses one client and fills its cache before it takes the baseline.
 */
const clientCacheSizes: Partial<Record<ChurnName, number>> = { 'rate-limit keys': 10_000 }

process.on('message', (name: ChurnName) => {
  void measure(name).then((result) => process.send?.(result))
})
