/** `job.result()` with many concurrent callers: its cost, and that its shortcuts never miss or confuse an outcome. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { type Client, CoordError, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import type { Job, SubmitJobOptions } from '../../../lib/recipes/index.ts'
import { withRecord } from '../../../lib/recipes/jobs/jobs-tree.ts'
import { sweepIntervalMs } from '../../../lib/recipes/jobs/outcome-stream.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { observed, onCall, start } from '../recipes/fixture.ts'

const threeMembers = { size: 3, valueEncoding: 'json', networkDelayMs: 1 } as const
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const echo = (value: unknown): unknown => value

/** Resolves with the job's result, or with the code of its error. */
const settled = (job: Job, signal?: AbortSignal): Promise<unknown> =>
  job.result({ signal }).catch((error: CoordError) => error.code)

/** Counts the calls of a client's current session, and the streams that it has open. */
function countCalls({
  session,
}: Client<unknown>): Record<'writes' | 'reads' | 'watches' | 'streams' | 'events', number> {
  const counts = { writes: 0, reads: 0, watches: 0, streams: 0, events: 0 }
  onCall(session, 'perform', ({ kind }, _settle, _options, watch) => {
    counts[kind === 'write' ? 'writes' : watch === undefined ? 'reads' : 'watches'] += 1
  })
  const openStream = session.openStream.bind(session)
  session.openStream = async (request, sink) => {
    onCall(sink, 'onEvents', (events) => (counts.events += events.length))
    const handle = await openStream(request, sink)
    counts.streams += 1
    onCall(handle, 'close', () => (counts.streams -= 1))
    return handle
  }
  return counts
}

/** Counts the `CoordError` objects that are constructed, by intercepting their call of `super`. */
function countErrors(): Disposable & { count: number } {
  const counter = { count: 0, [Symbol.dispose]: () => Object.setPrototypeOf(CoordError, Error) }
  const construct = (target: ErrorConstructor, args: unknown[], newTarget: object): object => {
    counter.count += 1
    return Reflect.construct(target, args, newTarget as ErrorConstructor) as object
  }
  Object.setPrototypeOf(CoordError, new Proxy(Error, { construct }))
  return counter
}

/** Submits 30 jobs to `mails` and awaits each at once, so that the outcome stream serves all but the first few. */
async function submitMany(
  client: Client<unknown>,
  optionsOf: (index: number) => SubmitJobOptions = () => ({}),
  signal?: AbortSignal,
): Promise<{ readonly last: Job; readonly results: readonly Promise<unknown>[] }> {
  const jobs = await Promise.all(range(30).map((index) => client.jobs('mails').submit(index, optionsOf(index))))
  return { last: jobs.at(-1) as Job, results: jobs.map((job) => settled(job, signal)) }
}

describe('job.result() under load', () => {
  it('batches its requests instead of sending one per job, and allocates no Error objects while it waits @slow', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const { coords } = ensemble
    for (const coord of coords) await ensemble.until(start(coord, echo, { capacity: 50 }))
    await ensemble.until(coords[0].jobs('mails').submit(0))
    const counts = coords.map(countCalls)
    using errors = countErrors()
    const rounds = 5
    const loop = async (coord: Client<unknown>, lane: number): Promise<void> => {
      for (const round of range(rounds))
        assert.deepEqual(await (await coord.jobs('mails').submit([lane, round])).result(), [lane, round])
    }
    await ensemble.until(Promise.all(coords.flatMap((coord) => range(100).map((lane) => loop(coord, lane)))))
    const jobs = 100 * rounds
    for (const { writes, reads, watches, events } of counts) {
      assert.ok(events < 1.1 * jobs, `${events} events for ${jobs} jobs`)
      assert.ok(writes < 0.1 * jobs, `${writes} log entries for ${jobs} jobs`)
      assert.ok(reads + watches < 0.05 * jobs, `${reads} reads and ${watches} watches for ${jobs} jobs`)
    }
    assert.equal(errors.count, 0)
  })

  it('falls back to one watch per job when jobs are slow, and still reads the results in batches', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    const counts = countCalls(submitter)
    const { results } = await ensemble.until(submitMany(submitter))
    await ensemble.advance(3 * sweepIntervalMs)
    assert.deepEqual([counts.watches, counts.streams], [30, 0])
    await ensemble.until(worker.jobs('mails').pause())
    await ensemble.until(start(worker, echo, { capacity: 50 }))
    counts.reads = 0
    using errors = countErrors()
    await ensemble.until(worker.jobs('mails').resume())
    assert.deepEqual(await ensemble.until(Promise.all(results)), range(30))
    assert.ok(counts.reads <= 3, `${counts.reads} reads`)
    assert.deepEqual([counts.watches, errors.count], [30, 0])
  })

  it('fetches the results of finished jobs in one read, and rejects with COORD_NO_NODE once they expire', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    await ensemble.until(start(worker, echo, { capacity: 50 }))
    const submitted = range(30).map((index) => submitter.jobs('mails').submit(index, { keptMs: 5_000 }))
    const jobs = await ensemble.until(Promise.all(submitted))
    await ensemble.advance(2_000)
    const counts = countCalls(submitter)
    assert.deepEqual(await ensemble.until(Promise.all(jobs.map((job) => settled(job)))), range(30))
    assert.deepEqual([counts.reads, counts.watches], [1, 0])
    await ensemble.advance(10_000)
    const codes = await ensemble.until(Promise.all(jobs.map((job) => settled(job))))
    assert.deepEqual(new Set(codes), new Set(['COORD_NO_NODE']))
  })

  it("avoids downloading other clients' results while it waits for jobs with custom ids @slow", async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, other] = ensemble.coords
    await ensemble.until(start(other, (value) => (value === 'large' ? 'x'.repeat(200_000) : value), { capacity: 5 }))
    const counts = countCalls(submitter)
    const { results } = await ensemble.until(submitMany(submitter, (index) => ({ id: `a${index}`, delayMs: 900 })))
    await ensemble.advance(10)
    assert.equal(counts.streams, 2)
    await ensemble.until(Promise.all(range(50).map(async () => (await other.jobs('mails').submit('large')).result())))
    assert.equal(counts.streams, 0)
    assert.ok(counts.events < 30, `${counts.events} events`)
    const more = await ensemble.until(submitMany(submitter, (index) => ({ id: `b${index}` })))
    assert.deepEqual(await ensemble.until(Promise.all([...results, ...more.results])), [...range(30), ...range(30)])
    assert.equal(counts.streams, 0)
  })

  it('relies on multiRead() to create the Error for a missing node lazily', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    using errors = countErrors()
    const [result] = await ensemble.until(ensemble.coords[0].multiRead([{ type: 'getData', path: '/missing' }]))
    assert.equal(errors.count, 0)
    assert.ok(result.type === 'error')
    assert.deepEqual({ ...result }, { type: 'error', error: result.error })
    assert.deepEqual([result.error.code, result.error.path, errors.count], ['COORD_NO_NODE', '/missing', 1])
    assert.match(inspect(result), /no such node: \/missing/)
  })
})

describe('job.result() with many concurrent callers @slow', () => {
  it('rejects promptly when a job fails permanently or is cancelled', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    const { last, results } = await ensemble.until(submitMany(submitter))
    await ensemble.until(worker.jobs('mails').job(last.id).cancel())
    const failOdd = (value: number): number => (value % 2 === 0 ? value : assert.fail('odd'))
    await ensemble.until(start(worker, failOdd, { attempts: 1, capacity: 50 }))
    const expected = range(30).map((index) => (index % 2 === 0 ? index : 'COORD_JOB_FAILED'))
    assert.deepEqual(await ensemble.until(Promise.all(results), sweepIntervalMs / 2), expected)
  })

  it('rejects after the last failed attempt, and resolves when called again after a manual retry', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    let isBroken = true
    await ensemble.until(start(worker, (value) => (isBroken ? assert.fail('broken') : value), { attempts: 2 }))
    const { last, results } = await ensemble.until(submitMany(submitter, (index) => ({ id: `mail-${index}` })))
    assert.deepEqual(new Set(await ensemble.until(Promise.all(results))), new Set(['COORD_JOB_FAILED']))
    isBroken = false
    await ensemble.until(last.retry())
    assert.deepEqual(new Set(await ensemble.until(Promise.all(range(20).map(() => settled(last))))), new Set([29]))
  })

  it('returns results without one watch per job, even if some jobs have a priority or a custom id', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    const counts = countCalls(submitter)
    const optionsOf = (index: number): SubmitJobOptions => [{}, { priority: 1 }, { id: `a${index}` }][index % 3] ?? {}
    const { results } = await ensemble.until(submitMany(submitter, optionsOf))
    await ensemble.until(start(worker, echo, { capacity: 50 }))
    assert.deepEqual(await ensemble.until(Promise.all(results), sweepIntervalMs / 2), range(30))
    assert.ok(counts.watches < 10, `${counts.watches} watches`)
  })

  it('resolves for every caller that awaits the same job', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    const { last } = await ensemble.until(submitMany(submitter))
    const again = [settled(last), settled(last)]
    await ensemble.until(start(worker, echo, { capacity: 50 }))
    assert.deepEqual(await ensemble.until(Promise.all(again), sweepIntervalMs / 2), [29, 29])
  })

  it('resolves immediately if the completion event arrived before the call', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    await ensemble.until(start(worker, echo, { capacity: 50 }))
    const { last, results } = await ensemble.until(submitMany(submitter))
    await ensemble.until(Promise.all(results))
    assert.equal(await ensemble.until(last.result(), sweepIntervalMs / 2), 29)
  })

  it('does not return the result of another job with the same id', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, other] = ensemble.coords
    const { last, results } = await ensemble.until(submitMany(submitter))
    const result = observed(results.at(-1) as Promise<unknown>)
    const raw = other.session.inBytes(undefined)
    const foreign = withRecord({ czxid: '1' }, new TextEncoder().encode('"foreign"'))
    await ensemble.until(raw.create(`/jobs/mails/ended/${last.id}`, foreign, { parents: true }))
    await ensemble.advance(100)
    assert.equal(result.isDone, false)
    await ensemble.until(start(other, echo, { capacity: 50 }))
    assert.equal(await ensemble.until(result), 29)
  })

  it('rejects if the job is deleted before it finishes, even while new jobs keep arriving', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, other] = ensemble.coords
    const { last, results } = await ensemble.until(submitMany(submitter))
    const result = observed(results.at(-1) as Promise<unknown>)
    await ensemble.until(other.delete(`/jobs/mails/items/${last.id}`))
    for (const round of range(5)) {
      void settled(await ensemble.until(submitter.jobs('mails').submit(round)))
      await ensemble.advance(sweepIntervalMs / 2)
    }
    assert.equal(result.value, 'COORD_NO_NODE')
  })

  it('rejects with COORD_NO_AUTH if an ACL denies access to the result', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, other] = ensemble.coords
    const { last, results } = await ensemble.until(submitMany(submitter))
    await ensemble.until(other.addAuth('digest', 'ann:secret'))
    const { czxid } = (await ensemble.until(other.exists(`/jobs/mails/items/${last.id}`))) ?? assert.fail('no job')
    const data = withRecord({ czxid: `${czxid}` }, new TextEncoder().encode('"secret"'))
    await ensemble.until(other.create('/jobs/mails/ended'))
    await ensemble.until(
      other.session.inBytes(undefined).multi([
        { type: 'delete', path: `/jobs/mails/items/${last.id}` },
        { type: 'create', path: `/jobs/mails/ended/${last.id}`, data, acl: CREATOR_ALL_ACL },
      ]),
    )
    assert.equal(await ensemble.until(results.at(-1) as Promise<unknown>), 'COORD_NO_AUTH')
  })

  for (const fault of ['an expired session', 'a partition'] as const) {
    it(`returns every result after ${fault}`, async () => {
      await using ensemble = await createTestEnsemble(threeMembers)
      const [submitter, worker, third] = ensemble.coords
      const { results } = await ensemble.until(submitMany(submitter))
      await ensemble.advance(10)
      if (fault === 'a partition') ensemble.partition([submitter], [worker, third])
      else ensemble.expireSession(submitter)
      await ensemble.until(start(worker, echo, { capacity: 50 }))
      await ensemble.advance(20_000)
      ensemble.heal()
      assert.deepEqual(await ensemble.until(Promise.all(results)), range(30))
    })
  }

  it('still returns every result if the member rejects the watch stream and large batched reads', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter, worker] = ensemble.coords
    submitter.session.openStream = () => Promise.reject(new CoordError('COORD_UNIMPLEMENTED'))
    const raw = submitter.session.inBytes(undefined)
    const multiRead = raw.multiRead.bind(raw)
    raw.multiRead = (reads, options) =>
      reads.length > 5 ? Promise.reject(new CoordError('COORD_TOO_LARGE')) : multiRead(reads, options)
    const { results } = await ensemble.until(submitMany(submitter))
    await ensemble.until(start(worker, echo, { capacity: 50 }))
    assert.deepEqual(await ensemble.until(Promise.all(results), sweepIntervalMs / 2), range(30))
  })

  it('rejects immediately when its signal is aborted, without leaking streams or watches', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    const [submitter] = ensemble.coords
    const counts = countCalls(submitter)
    const controller = new AbortController()
    const { results } = await ensemble.until(submitMany(submitter, undefined, controller.signal))
    await ensemble.advance(10)
    const { watches } = counts
    controller.abort()
    assert.deepEqual(new Set(await ensemble.until(Promise.all(results), 100)), new Set(['ABORT_ERR']))
    await ensemble.advance(3 * sweepIntervalMs)
    assert.deepEqual([counts.streams, counts.watches], [0, watches])
  })

  it('rejects at once when its client closes, even if the session continues', async () => {
    await using ensemble = await createTestEnsemble(threeMembers)
    await ensemble.until(ensemble.coords[0].create('/shop'))
    const client = ensemble.coords[0].namespace('/shop')
    const { results } = await ensemble.until(submitMany(client))
    await ensemble.advance(10)
    await ensemble.until(client.close())
    assert.deepEqual(new Set(await ensemble.until(Promise.all(results), 100)), new Set(['COORD_CLOSED']))
  })
})
