/** Generated pipelines whose backlog fills a small budget, beside a service with small, unrelated writes. */
import type { CoordError, Held, JobRun, Queue } from '../../../lib/index.ts'
import { describePipeline, type Pipeline, pipelineOf, type Stage } from '../pipeline-generator.ts'
import { type Site, sites } from '../pipeline-sites.ts'
import type { Api, Outcome, RunContext, Scenario } from '../scenario.ts'

const minute = 60_000
const sampleSeeds = [65, 68, 77]
/** Pipelines that are short enough for the real clock. */
const shareSeeds = [7, 41, 52, 65, 68, 90]
const otherSites = ['three members', 'remote', 'disk'] as const

const isRejection = (error: unknown): boolean => (error as CoordError).code === 'COORD_QUOTA_EXCEEDED'

async function runPipeline(
  api: Api,
  { seed, warnings }: RunContext,
  { budget, source, roots, stages }: Pipeline,
  siteName: keyof typeof sites,
): Promise<Outcome> {
  await using site: Site = await sites[siteName](api, seed, budget)
  const { client: coord, clock, patienceMs } = site
  const bodies = stages.map(({ bytes }) => 'x'.repeat(bytes))
  const [started, done, errors] = [new Set<string>(), new Set<string>(), new Set<string>()]
  let [starts, duplicates, failures, progressAt, isOver] = [0, 0, 0, clock.now, false]

  const itemOf = (index: number, key: string) => ({ index, key, body: bodies[index] })
  const tasksOf = (name: string) =>
    coord.workers(`/${name}`, { attempts: stages.find(({ queue }) => queue === name)?.attempts })

  function submit(index: number, key: string): Promise<unknown> {
    const { kind, queue, hasIds, goesFirst, keptMs } = stages[index] as Stage
    const value = itemOf(index, key)
    if (kind === 'items') return coord.queue(`/${queue}`).put(value)
    if (kind === 'tasks') return tasksOf(queue).submit(value, hasIds ? { id: key } : {})
    const id = hasIds && index > 0 ? { id: key, idKeptMs: 60 * minute } : {}
    return coord.jobs(queue).submit(value, { ...id, keptMs, priority: goesFirst ? -index : 0 })
  }

  async function submitWithRetries(index: number, key: string, signal?: AbortSignal): Promise<void> {
    for (let tries = 1; !isOver; tries += 1) {
      signal?.throwIfAborted()
      try {
        return void (await submit(index, key))
      } catch (error) {
        if (!isRejection(error)) throw error
        await clock.sleep(Math.min(1000 * tries, 20_000))
      }
    }
  }

  async function submitFollowUps(index: number, parentKey: string, run: Held) {
    const { kind, queue, fanOut, style, goesFirst } = stages[index] as Stage
    const keys = Array.from({ length: fanOut }, (_, number) => `${parentKey}-${number}`)
    const child = (key: string) =>
      (run as JobRun).child(key, coord.jobs(queue), itemOf(index, key), { priority: goesFirst ? -index : 0 })
    if (kind === 'children') await Promise.all(keys.map(child))
    else if (style === 'parallel') await Promise.all(keys.map((key) => submit(index, key)))
    else
      for (const key of keys)
        await (style === 'serial' ? submit(index, key) : submitWithRetries(index, key, run.signal))
  }

  async function handle(item: unknown, run: Held) {
    const { index, key } = item as { index: number; key?: string }
    // A stack trace would take room according to the length of the build's path.
    if (key === undefined) throw Object.assign(new Error('a dead letter'), { stack: '' })
    const [stage, next] = [stages[index] as Stage, stages[index + 1]]
    const work = async () => {
      starts += 1
      started.add(key)
      await clock.sleep(stage.workMs)
      if (stage.writesReceipt) await coord.keyValue('receipts').set(key, true, { ttlMs: 60 * minute })
    }
    // A job with children is replayed, so its side effect belongs in a step.
    await (next?.kind === 'children' ? (run as JobRun).step('work', work) : work())
    if (next !== undefined) await submitFollowUps(index + 1, key, run)
    if (done.has(key)) duplicates += 1
    else progressAt = clock.now
    done.add(key)
    return stage.resultBytes > 0 ? 'r'.repeat(stage.resultBytes) : undefined
  }

  async function consume(queue: Queue<unknown>) {
    while (!isOver) {
      const item = await queue.take()
      try {
        await handle(item.value, item)
        await item.done()
      } catch (error) {
        if (!isRejection(error)) throw error
        await clock.sleep(10_000)
        await item.release()
      }
    }
  }

  async function startWorker({ kind, queue, capacity, attempts, timeoutMs }: Stage) {
    if (kind === 'items')
      return void Array.from({ length: capacity }, () => consume(coord.queue(`/${queue}`)).catch(report))
    const worker = await (kind === 'tasks'
      ? tasksOf(queue).work(handle, { capacity, timeoutMs })
      : coord.jobs(queue).work(handle, { capacity, attempts, timeoutMs }))
    worker.on('failed', () => (failures += 1))
  }
  const report = (error: CoordError) => isOver || errors.add(error.code ?? error.message)

  // 1.1 MiB of dead letters make a queue count as long.
  for (const { queue } of stages.filter(({ trouble }) => trouble === 'dead letters')) {
    const worker = await clock.until(coord.jobs(queue).work(handle, { attempts: 1 }))
    worker.on('failed', () => {})
    for (let count = 0; count < 11; count += 1)
      await clock.until(coord.jobs(queue).submit({ body: 'x'.repeat(100 * 1024) }))
    await clock.advance(1000)
    await clock.until(worker.close())
  }

  let accepted = 0
  try {
    for (; accepted < roots; accepted += 1) await clock.until(submit(0, `${accepted}`))
  } catch (error) {
    if (!isRejection(error)) throw error
  }
  const produce = async () => {
    for (let number = accepted; number < roots; number += 1) await submitWithRetries(0, `${number}`)
  }
  if (source === 'steady') produce().catch(report)

  for (const [index, stage] of stages.entries()) {
    if (stage.queue !== `stage-${index}` || stage.trouble === 'no worker') continue
    clock
      .sleep(stage.trouble === 'late worker' ? 3 * minute : 0)
      .then(() => startWorker(stage))
      .catch(report)
  }

  let [expected, count] = [0, source === 'steady' ? roots : accepted]
  for (const [index, { fanOut, trouble }] of stages.entries()) {
    if (index > 0) count *= fanOut
    if (trouble !== 'no worker') expected += count
  }

  // The cap on the starts only saves time: such a seed is far worse than any that finishes.
  const startsMax = 3 * expected + 100
  let [logins, rejectedLogins] = [0, 0]
  while (done.size < expected && clock.now - progressAt < patienceMs && starts < startsMax) {
    await clock.advance(clock.now - progressAt < minute ? 2000 : 20_000)
    logins += 1
    await clock.until(coord.keyValue('logins').set(`${logins}`, 1, { ttlMs: 1000 })).catch(() => (rejectedLogins += 1))
  }
  const isFinished = done.size === expected
  const finishedMs = Math.round(progressAt)
  // Duplicates may still be waiting.
  for (let before = -1; isFinished && before !== starts && starts < startsMax; await clock.advance(21_000))
    before = starts
  isOver = true
  const isReported = warnings.has('COORD_WARN_RETRYING')
  // A pipeline that stalls early repeats little, so these figures are comparable only if it finishes.
  const effort = { 'repeated runs': starts - started.size, 'rejected unrelated writes': rejectedLogins }
  return {
    costs: {
      stalls: !isFinished,
      'stalls silently': !isFinished && !isReported,
      'items done twice': duplicates,
      failures,
      ...(isFinished && effort),
    },
    times: { finishes: isFinished && siteName !== 'share' ? finishedMs : undefined },
    results: { errors: [...errors].sort().join() || 'ok' },
  }
}

/** Each order asks for a preview, and skips it after a rejection. Web requests keep the queue of previews full. */
async function runOptionalSubmits(api: Api, { seed }: RunContext): Promise<Outcome> {
  await using site: Site = await sites['one member'](api, seed, 2 * 2 ** 20)
  const { client, clock } = site
  const [orders, previews] = [client.jobs('orders'), client.jobs('previews')]
  const preview = (bytes: number) => previews.submit('x'.repeat(bytes), { keptMs: 1 }).catch(() => undefined)
  const refill = async () => {
    while (await clock.until(preview(20_000)));
  }
  let unfinished = 0
  for (; unfinished < 20; unfinished += 1) await clock.until(orders.submit(unfinished))
  await refill()
  await clock.until(previews.work(() => clock.sleep(30_000), { capacity: 1 }))
  await clock.until(orders.work(() => preview(100_000).then(() => (unfinished -= 1)), { capacity: 1 }))
  while (unfinished > 0 && clock.now < 10 * minute) await clock.advance(10_000).then(refill)
  return { costs: { unfinished }, times: { finishes: unfinished === 0 ? Math.round(clock.now) : undefined } }
}

export function* scenarios(seeds: readonly number[]): Iterable<Scenario> {
  yield { name: 'optional submits beside a busy producer', isSample: true, run: runOptionalSubmits }
  for (const seed of seeds) {
    const pipeline = pipelineOf(seed)
    // Three of ten seeds also run in another deployment.
    const names = ['one member', otherSites[seed % 10], shareSeeds.includes(seed) ? 'share' : undefined] as const
    for (const site of names.filter((name) => name !== undefined))
      yield {
        name: `seed ${seed} | ${site} | ${describePipeline(pipeline)}`,
        isSample: site === 'one member' && sampleSeeds.includes(seed),
        run: (api, context) => runPipeline(api, context, pipeline, site),
      }
  }
}
