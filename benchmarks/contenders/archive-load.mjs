/** A replica with a bootstrap lease and an optional archive in PostgreSQL, controlled over IPC. */
import { randomBytes } from 'node:crypto'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import pg from 'pg'
import { inLanes, serveCommands } from './lanes.mjs'

const keys = 1000
const childrenPerParent = 1000

let coord

const delays = monitorEventLoopDelay({ resolution: 1 })
let snapshots = 0

function watchSnapshots(archive) {
  return {
    ...archive,
    async put(name, bytes, signal) {
      await archive.put(name, bytes, signal)
      if (name.includes('.head.')) snapshots += 1
    },
  }
}

/** Runs `operation` for each index below `count`, 100 at a time. */
async function forEachIndex(count, operation) {
  let next = 0
  const lane = async () => {
    while (next < count) await operation(next++)
  }
  await Promise.all(Array.from({ length: 100 }, lane))
}

serveCommands({
  /** Resolves with the duration of the join, and the peak of the resident memory so far. */
  async join({ url, name, hasArchive, build }) {
    const root = build === undefined ? new URL('../../', import.meta.url) : pathToFileURL(`${build}/`)
    const { joinEnsemble, setWarningHandler } = await import(new URL('dist/lib/index.js', root))
    const { postgresArchive, postgresLease } = await import(new URL('dist/adapters/bootstrap-postgres/index.js', root))
    setWarningHandler(() => {})
    const createPool = () => new pg.Pool({ connectionString: url, max: 2 }).on('error', () => {})
    const archive = hasArchive
      ? { archive: watchSnapshots(postgresArchive(createPool(), name)) }
      : { storage: 'memory' }
    const began = performance.now()
    coord = await joinEnsemble({ listen: { port: 0 }, bootstrap: postgresLease(createPool(), name), ...archive })
    delays.enable()
    return { seconds: (performance.now() - began) / 1000, peakMiB: process.resourceUsage().maxRSS / 1024 }
  },

  countVoters: () => coord.member.members.filter(({ voter }) => voter).length,

  createKeys: () => forEachIndex(keys, (index) => coord.create(`/key-${index}`)),

  /** Resolves once the writes are archived too, so that their whole cost falls into the window. */
  async write({ outstanding, seconds, hasArchive }) {
    const value = randomBytes(100)
    const sample = await inLanes(outstanding, seconds, (turn) => coord.setData(`/key-${turn % keys}`, value))
    if (hasArchive) await coord.durably(() => {})
    return sample
  },

  async fill({ nodes, bytes }) {
    await forEachIndex(Math.ceil(nodes / childrenPerParent), (index) => coord.create(`/${index}`))
    const pathOf = (index) => `/${Math.floor(index / childrenPerParent)}/${index}`
    await forEachIndex(nodes, (index) => coord.create(pathOf(index), randomBytes(bytes)))
  },

  /** Waits for the first snapshot of a restored ensemble, and resolves with the longest event-loop delay since the join. */
  async awaitSnapshot() {
    while (snapshots === 0) await sleep(20)
    return { blockedMs: delays.max / 1e6, peakMiB: process.resourceUsage().maxRSS / 1024 }
  },

  /** The resident memory after garbage collection. */
  async measureMemory() {
    globalThis.gc()
    globalThis.gc()
    await sleep(1000)
    return process.memoryUsage.rss() / 2 ** 20
  },

  countNodes: () => coord.getAllChildrenNumber('/'),

  close: () => coord.close(),
})
