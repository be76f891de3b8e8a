// Runs in each pod, next to the example's server. It competes for a lock and a singleton, writes nodes, and appends
// what it sees to the namespace's journal. Times come from the monotonic clock, which all processes share.
import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { postgresArchive } from 'embedded-coord/adapters/bootstrap-postgres'

const {
  JOURNAL: journal,
  HOSTNAME: pod,
  IMAGE: image,
  ARCHIVE_URL: archiveUrl,
  ARCHIVE_NAME: archiveName,
} = process.env
const by = `${pod}.${process.pid}`
const now = () => Number(process.hrtime.bigint() / 1000n) / 1000
const note = (type, fields, at = now()) => appendFileSync(journal, `${JSON.stringify({ type, at, by, ...fields })}\n`)

/** Records that `holder` is held, every 100 ms for up to `ms`. The time is taken before the check. */
async function hold(name, holder, ms) {
  for (const end = now() + ms; now() < end; await sleep(100)) {
    const at = now()
    if (!holder.held) return
    note('held', { name, token: `${holder.token}` }, at)
  }
}

/** The `archive` option, in the scenarios that have one. */
export async function createArchiveOptions() {
  if (archiveUrl === undefined) return {}
  const { default: pg } = await import('pg')
  const pool = new pg.Pool({ connectionString: archiveUrl, max: 2, allowExitOnIdle: true }).on('error', () => {})
  return { archive: postgresArchive(pool, archiveName) }
}

/** Starts a worker, and returns a function that submits a workflow. The workflow sleeps, so that a stop interrupts it. */
function startWorkflows(coord) {
  const orders = coord.jobs('orders')
  const perform = async (_, run) => {
    const noteStep = (step) => note('step', { step, name: run.id, key: run.key, cluster: coord.member.clusterId })
    await run.step('charge', () => noteStep('charge'))
    await run.sleep('pack', 5000)
    await run.step('ship', () => noteStep('ship'))
  }
  coord
    .ready()
    .then(() => orders.work(perform, { capacity: 20, attempts: 100 }))
    .catch((error) => note('warning', { message: error.message }))
  return async (count) => {
    const id = `${by}.${count}`
    await coord.durably(() => orders.submit(new Uint8Array(), { id, idKeptMs: 3_600_000 }))
    note('confirmed', { name: id })
  }
}

export function startWorkload(coord, probes) {
  const repeat = async (pauseMs, step) => {
    for (let count = 0; coord.state !== 'closed'; count += 1)
      await step(count)
        .catch(() => {})
        .then(() => sleep(pauseMs))
  }
  coord.member.on('warning', (message) => note('warning', { message }))
  coord.member.on('role', (role) => note('role', { role, cluster: coord.member.clusterId }))
  coord.on('state', (state) => state === 'lost' && note('lost'))
  coord.singleton('singleton', (term) => hold('singleton', term, Number.POSITIVE_INFINITY))
  void repeat(50, () => coord.withLock('/lock', (lock) => hold('lock', lock, 450)))
  void repeat(300, async (count) => {
    if (!(await coord.exists('/writes'))) await coord.create('/writes')
    await coord.create(`/writes/${by}.${count}`)
    note('written', { name: `${by}.${count}` })
  })
  if (archiveUrl !== undefined) void repeat(700, startWorkflows(coord))
  probes['/view'] = (_request, response) =>
    response.end(JSON.stringify({ ...coord.member.toJSON(), reason: coord.explain().reason }))
  probes['/writes'] = (_request, response) =>
    coord.getChildren('/writes', { consistency: 'linearizable' }).then(
      ({ children }) => response.end(JSON.stringify(children)),
      (error) => response.writeHead(503).end(error.code),
    )
  // The image `…:crashes-after-N` exits N seconds after it has joined, and `…:ignores-sigterm` never calls close().
  const [, seconds] = /:crashes-after-(\d+)$/.exec(image) ?? []
  if (seconds)
    coord.ready().then(
      () => setTimeout(() => process.exit(1), 1000 * seconds),
      () => {},
    )
  if (image.endsWith(':ignores-sigterm')) process.removeAllListeners('SIGTERM')
}
