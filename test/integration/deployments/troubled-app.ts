/** A member process that serves the dashboard and triggers an incident on request. */
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { ownOptions } from './own-options.ts'

const { DIRECTORY } = process.env
const coord = await joinEnsemble({
  ...ownOptions,
  sessionTimeoutMs: 20_000,
  valueEncoding: 'json',
  waitFor: 'start',
  storage: DIRECTORY ?? 'memory',
})
const { url } = await serveOperatorPage(coord, { port: 0, authorize: () => 'look' })

const troubles: Readonly<Record<string, () => unknown>> = {
  /** Fills a queue that has no consumer. */
  queue: () => Promise.all([1, 2, 3].map((mail) => coord.queue('/mails').put(mail))),
  /** Starts a job that never finishes. */
  job: async () => {
    await coord.jobs('reports').work(() => new Promise(() => {}))
    await coord.jobs('reports').submit('may', { id: 'may' })
  },
  lock: () => coord.lock('/locks/ledger'),
  /** Leaks sessions, like an application that opens a session per request and never closes it. */
  leak: () => Promise.all(Array.from({ length: 150 }, () => coord.openSession())),
  /** Writes more data than a small disk can hold. */
  fill: async () => {
    for (let count = 0; count < 30; count += 1) await coord.create(`/big-${count}`, 'x'.repeat(200_000))
  },
}

async function begin(name: string): Promise<void> {
  await troubles[name]?.()
  process.send?.(name)
}

process.on('message', (name: string) => void begin(name))
process.send?.(url)
