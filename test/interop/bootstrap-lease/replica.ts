/** An interchangeable replica: it has a new name and port at every start, no disk, and no list of peers. */
import { joinEnsemble } from 'embedded-coord'
import { memberTls } from '../../integration/adapters/certificates.ts'
import { journalOf, now, ownSettings, patienceMs, replaceAfterMs, type View } from './settings.ts'
import { runWorkload } from './workload.ts'

const settings = ownSettings()
const { thread } = settings
const record = journalOf(settings)
process.on('disconnect', () => process.exit())

// Both programs are bundled into the same folder.
const optionsUrl = new URL('./replica-options.mjs', import.meta.url)

const coord = await joinEnsemble({
  storage: 'memory',
  ...(thread === 'module' ? { thread: optionsUrl } : { thread, ...(await import(optionsUrl.href)).default }),
  ...(settings.hasTls && { tls: memberTls }),
  listen: { host: '127.0.0.1', port: settings.port },
  secret: settings.secret,
  replaceAfterMs,
  sessionTimeoutMs: replaceAfterMs / 2,
  joinTimeoutMs: 2 * patienceMs,
  valueEncoding: 'json',
  onWaiting: (text) => record({ type: 'message', text }),
})
coord.member.on('warning', (text) => record({ type: 'message', text }))
process.once('SIGTERM', () => void coord.close().then(() => process.exit()))

// This work never ends, so it uses up all the time that `close` gives the application.
coord.withLock(`/locks/${settings.port}`, () => new Promise(() => {})).catch(() => {})

const reportIntervalMs = 300
let reportedAt = now()
setInterval(() => {
  // Only stalls that the machine causes are recorded. The test's own SIGSTOP lasts longer than replaceAfterMs.
  const stallMs = now() - reportedAt - reportIntervalMs
  if (stallMs > 1000 && stallMs < replaceAfterMs) record({ type: 'stalled' })
  reportedAt = now()

  const { clusterId, role, members, predecessor } = coord.member
  const report = (markers: readonly string[]): void => {
    const view: View = {
      clusterId,
      isServing: role !== 'looking',
      voters: members.filter(({ voter }) => voter).length,
      predecessor: predecessor && {
        clusterId: predecessor.clusterId,
        ending: predecessor.ending,
        isKept: predecessor.keptZxid > 0n,
      },
      markers,
    }
    if (process.connected) process.send?.(view)
  }
  if (role === 'looking') report([])
  else
    coord.getChildren('/').then(
      ({ children }) => report(children.filter((name) => name.startsWith('marker-'))),
      () => {},
    )
}, reportIntervalMs)

await runWorkload(coord, settings)
