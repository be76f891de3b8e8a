// Runs in each pod, next to the example's server. It competes for a lock and a singleton, writes nodes, and appends
// what it sees to the namespace's journal. Times come from the monotonic clock, which all processes share.
import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const { JOURNAL: journal, HOSTNAME: pod, IMAGE: image } = process.env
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
