/** Work in the background, limits, visitors and messages: each call with its options, some from the environment. */
import { joinEnsemble, type ValueEncoding } from 'embedded-coord'
import { coordStore } from 'embedded-coord/adapters/express-rate-limit'
import { operatorPage } from 'embedded-coord/adapters/operator'
import { sessionStore } from 'embedded-coord/adapters/session-store'
import { connect } from 'embedded-coord/client'
import type {
  Job,
  JobRun,
  JobStatus,
  Jobs,
  RateLimit,
  Schedule,
  Subscription,
  Topic,
  Worker,
} from 'embedded-coord/recipes'

interface Mail {
  readonly to: string
}

const count: number | undefined = process.env['COUNT'] === undefined ? undefined : Number(process.env['COUNT'])
const text: string | undefined = process.env['TEXT']
const flag: boolean | undefined = text === undefined ? undefined : true
const signal: AbortSignal | undefined = undefined
const valueEncoding = 'json' satisfies ValueEncoding

await using coord = await joinEnsemble({ valueEncoding, share: text, thread: flag, crashDelayMs: count })
const mails: Jobs<Mail, string> = coord.jobs<Mail, string>('mails', { parse: (value) => value as Mail })
const run = async ({ to }: Mail, job: JobRun): Promise<string> => {
  job.signal.throwIfAborted()
  await job.report(`${job.id} ${job.key} ${job.attempt}`)
  if (job.attempt > 3) job.retryInMs = Number.POSITIVE_INFINITY
  await coord.multi([{ type: 'create', path: `/sent/${to}`, data: job.attempt }], { ifHeld: job })
  return `sent to ${to} under ${job.token}`
}
const worker: Worker<Mail> = await mails.work(run, {
  capacity: count,
  attempts: count,
  timeoutMs: count,
  graceMs: count,
  runningMax: count,
  runningMaxPerGroup: count,
  name: text,
  signal,
})
worker.on('failed', (error, id: string) => console.error(error, id))
const job: Job<string> = await mails.submit(
  { to: 'ann' },
  { id: text, idKeptMs: count, replace: flag, delayMs: count, priority: count, group: text, keptMs: count, signal },
)
const status: JobStatus | undefined = await job.status({ signal })
const { waiting, running, failed } = await mails.counts()
console.log(await job.result({ signal }), status?.state, status?.failures, status?.report, waiting, running, failed)
for (const { id, error } of await mails.failed({ after: text, limit: count })) {
  if (error?.includes('address')) await mails.job(id).cancel()
  else await mails.job(id).retry()
}
await mails.pause({ reason: text })
await mails.resume()
const weekly: Schedule = mails.schedule('newsletter', '0 9 * * 1', { to: 'all' }, { timeZone: text })
await weekly.close()
await worker.close()

const logins: RateLimit = coord.rateLimit('logins', { limit: 5, perMs: 60_000 })
if (!(await logins.tryTake('ann', { signal }))) console.log((await logins.status('ann')).retryAfterMs)
await logins.take()
await logins.giveBack('ann')
await logins.reset('ann')
const store = coordStore(coord, 'api')
store.init({ windowMs: 60_000, limit: 100 })
console.log((await store.increment('10.0.0.5')).totalHits)

const prices: Topic<Mail> = coord.topic<Mail>('/prices')
const subscription: Subscription = await prices.subscribe(({ to }) => console.log(to), { onGap: () => {}, signal })
await prices.publish({ to: 'all' }, { signal })
await subscription.close()

const visitors = sessionStore(coord, { path: text, idleMs: count })
visitors.set('id', { cookie: {} }, (error) => console.log(error))
visitors.get('id', (error, session) => console.log(error, session))
const migrated: boolean = await coord.runOnce('migration 7', ({ token }) => token, { keptMs: count, signal })
const page = operatorPage(coord, { values: flag })
await using client = await connect(['ws://127.0.0.1:7401/coord'], { valueEncoding })
console.log(migrated, page, client.state)
