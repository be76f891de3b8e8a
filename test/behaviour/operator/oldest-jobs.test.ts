/** Monitoring finds the oldest jobs in the dispatcher's index. It must agree with a scan, and must not read the backlog. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { RecipeContext } from '../../../lib/api/recipe-context.ts'
import { DispatchIndex } from '../../../lib/core/jobs/dispatch-index.ts'
import type { IndexRead } from '../../../lib/core/jobs/index-reads.ts'
import { ReadyOrder, unplaced } from '../../../lib/core/jobs/ready-order.ts'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import { type Coord, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import { jobsNamed } from '../../../lib/operator/job-lists.ts'
import { ensembleWorkOf } from '../../../lib/overviews/observed-work.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'
import { jobItemOf, jobsPathsOf } from '../../../lib/recipes/jobs/jobs-tree.ts'
import { firstDue } from '../../../lib/recipes/jobs/overview.ts'
import { assignmentsIn } from '../../../lib/recipes/workers/overview.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { ReadScheduler } from '../../../lib/runtime/sessions/read-scheduler.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { encodeRecords, readRecords } from '../../../lib/wire/stored.ts'
import { firstSeed } from '../../support/seeds.ts'

const paths = jobsPathsOf('/jobs/mails')
const groups = ['a', 'b', 'c']
const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const byTime = (a: { readyAt: number; name: string }, b: typeof a): number =>
  a.readyAt - b.readyAt || (a.name < b.name ? -1 : 1)

const start = (seed = 1) => createTestEnsemble({ size: 1, seed, valueEncoding: 'json' })
const stateOf = (ensemble: TestEnsemble): ReplicatedState => (ensemble.members()[0] as Member).state

function restored(state: ReplicatedState): ReplicatedState {
  const restoration = new TreeRestoration()
  for (const frozen = state.freeze(); !frozen.isDone; ) readRecords(encodeRecords(frozen.take(1e6)), restoration)
  return new ReplicatedState(restoration.finish())
}

const readIn = ({ tree, deciders, clockMs }: ReplicatedState, query: Partial<IndexRead>) =>
  deciders.jobs.read(
    tree,
    clockMs,
    { type: 'getJobIndex', path: paths.root, view: 'waiting', names: [], ...query },
    () => true,
  )

/** Returns a context whose session adds the number of nodes and names that it reads to `work.reads`. */
function counting(coord: Coord<unknown>, work: { reads: number }): RecipeContext {
  const context = coord.recipeContext()
  const session = new Proxy(context.session, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name)
      if (typeof value !== 'function') return value
      return async (...args: unknown[]) => {
        const result = await value.apply(target, args)
        work.reads += (result?.children ?? result?.entries)?.length || (Array.isArray(result) ? result.length : 1)
        return result
      }
    },
  })
  return Object.create(context, { session: { value: session } })
}

describe('the order of jobs by ready time', () => {
  it('equals a sorted list after random changes, from any job on and for any groups', () => {
    const random = new Random(firstSeed(), 'ready order')
    const order = new ReadyOrder()
    const jobs = range(300).map((index) => ({ name: `j${index}`, position: unplaced, group: '', readyAt: 0 }))
    for (let step = 0; step < 3000; step += 1) {
      const job = random.pick(jobs)
      order.delete(job.group, job)
      Object.assign(job, { group: `g${random.between(0, random.pick([2, 60]))}`, readyAt: random.between(0, 40) })
      if (random.chance(step < 2000 ? 0.8 : 0.05)) order.add(job.group, job, job.readyAt)
      const after = random.pick([undefined, random.pick(jobs)])
      const chosen = random.pick([job.group, (group: string) => group !== 'g1', () => true])
      const expected = jobs
        .filter(
          ({ position, group }) =>
            position !== unplaced && (typeof chosen === 'string' ? group === chosen : chosen(group)),
        )
        .filter((other) => after === undefined || (other !== after && byTime(other, after) > 0))
      assert.deepEqual(
        Array.from(order.jobs(chosen, after), ({ name, readyAt }) => `${name} ${readyAt}`).join(),
        expected
          .sort(byTime)
          .map(({ name, readyAt }) => `${name} ${readyAt}`)
          .join(),
      )
    }
  })

  for (const seed of range(3).map((index) => firstSeed() + index))
    it(`equals a scan during a random workload, and after a snapshot is loaded (seed ${seed}) @slow`, async () => {
      await using ensemble = await start(seed)
      const [coord] = ensemble.coords
      const random = new Random(seed, 'oldest jobs')
      const mails = coord.jobs<string>('mails')
      const handle = async (kind: string, run: JobRun): Promise<void> => {
        if (kind === 'sleeps') await run.sleep('wait', 600_000)
        if (kind === 'waits') await run.waitFor('event')
        if (kind === 'steps') await run.step('first', () => 1)
        await ensemble.sleep(random.pick([0, 3000, 200_000]))
        run.retryInMs = random.pick([100_000, 100_000, Number.POSITIVE_INFINITY])
        if (random.chance(0.5)) throw new Error('down')
      }
      const worker = await ensemble.until(mails.work(handle, { capacity: 3 }))
      worker.on('failed', () => {})
      const id = (): string => `own-${random.between(0, 25)}`
      const submit = (): Promise<unknown> =>
        mails.submit(random.pick(['plain', 'plain', 'sleeps', 'waits', 'steps']), {
          ...(random.chance(0.8) && { id: id(), replace: random.chance(0.3) }),
          ...(random.chance(0.6) && { group: random.pick(groups) }),
          ...random.pick([{ orderKey: random.pick(['x', 'y']) }, { priority: random.between(0, 3) }, {}]),
          ...(random.chance(0.3) && { delayMs: random.between(1, 300_000) }),
        })
      const actions: readonly (() => Promise<unknown>)[] = [
        submit,
        submit,
        () => Promise.allSettled(range(4).map(submit)),
        () => mails.job(id()).cancel(),
        () => mails.job(id()).retry(),
        () => mails.job(id()).send('event', 1),
        () => mails.job(id()).send('other', 1),
        () => mails.group(random.pick(groups))[random.pick(['pause', 'resume', 'resume'] as const)](),
        () => mails[random.pick(['pause', 'resume', 'resume', 'resume'] as const)](),
        () => ensemble.sleep(random.between(1, 30_000)),
      ]
      const { session } = coord.recipeContext()
      let compared = 0
      for (let step = 0; step < 200; step += 1) {
        // A rejected call, such as a replacement with another order key, is part of the workload.
        await ensemble.until(
          random
            .pick(actions)()
            .catch(() => {}),
        )
        const state = stateOf(ensemble)
        const { lastZxid } = state
        const [scanned, assignments] = await ensemble.until(
          Promise.all([firstDue(session, paths, 1000), assignmentsIn(session, paths)]),
        )
        if (state.lastZxid !== lastZxid) continue
        compared += 1
        const jobs = scanned.map(({ name, readyAt, data, stat }) => {
          const isRunning = assignments.some((other) => other.name === name && other.stat.czxid >= stat.czxid)
          return { name, readyAt, isRunning, group: jobItemOf(data, stat).group }
        })
        const chosen = random.pick(groups)
        const views: readonly [Partial<IndexRead>, typeof jobs][] = [
          [{ view: 'waiting' }, jobs.filter(({ isRunning }) => !isRunning)],
          [{ names: [chosen] }, jobs.filter(({ isRunning, group }) => !isRunning && group === chosen)],
          [{ view: 'oldest' }, jobs.filter(({ group }) => !state.tree.find(`${paths.limits}/pause-${group}`))],
        ]
        for (const replica of [state, restored(state)])
          for (const [query, found] of views) {
            const expected = found.map(({ name, readyAt }) => ({ name, readyAt })).sort(byTime)
            assert.deepEqual(readIn(replica, query).page?.entries, expected, `step ${step}`)
            const skipped = random.between(0, expected.length)
            const { name: after, readyAt: afterTime } = expected[skipped - 1] ?? {}
            assert.deepEqual(readIn(replica, { ...query, after, afterTime }).page?.entries, expected.slice(skipped))
          }
      }
      assert.ok(compared > 100)
    })
})

describe('monitoring', () => {
  const shapes = {
    'jobs with ids': (index) => ({ id: `o-${index}` }),
    'delayed jobs with priorities': (index) => ({ delayMs: 3_600_000 - index, priority: index % 7 }),
    'jobs behind a blocked key': (index) => ({ id: `o-${index}`, orderKey: 'x', group: 'late' }),
    'the jobs of a paused group': (index) => ({ id: `o-${index}`, group: 'paused' }),
    'jobs in their own groups': (index) => ({ id: `o-${index}`, group: `g${index}` }),
  } satisfies Record<string, (index: number) => object>

  for (const [shape, optionsOf] of Object.entries(shapes))
    it(`does the same work for 50 and for 500 ${shape}`, async () => {
      await using ensemble = await start()
      const [coord] = ensemble.coords
      const mails = coord.jobs('mails')
      await ensemble.until(Promise.all([mails.pause(), mails.group('paused').pause()]))
      const workAfter = async (from: number, count: number): Promise<readonly number[]> => {
        await ensemble.until(Promise.all(range(count).map((index) => mails.submit(1, optionsOf(from + index)))))
        const work = { reads: 0 }
        const context = counting(coord, work)
        assert.equal((await ensemble.until(ensembleWorkOf(context))).jobs[0]?.waiting, from + count)
        assert.equal((await ensemble.until(jobsNamed(context, 'mails', { limit: 10, waitsFrom: 5 }))).waits.length, 10)
        const visited = (['waiting', 'oldest'] as const).map(
          (view) => readIn(stateOf(ensemble), { view, limit: 10 }).visited,
        )
        return [work.reads, ...visited]
      }
      const few = await workAfter(0, 50)
      assert.deepEqual(await workAfter(50, 450), few)
    })

  it('lists a page of waiting jobs that takes several replies', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const idOf = (index: number): string => `${'x'.repeat(200)}${index}`
    await ensemble.until(
      Promise.all(
        range(1300).map((index) => coord.jobs('mails').submit(1, { id: idOf(index), delayMs: 9e6 - 1000 * index })),
      ),
    )
    const { waits, waitsFound } = await ensemble.until(
      jobsNamed(coord.recipeContext(), 'mails', { waitsFrom: 1290, limit: 5 }),
    )
    assert.deepEqual([waits.map(({ id }) => id), waitsFound], [[9, 8, 7, 6, 5].map(idOf), 1296])
  })

  it('scans a queue that has no dispatcher', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const record = `${JSON.stringify({ key: 'a'.repeat(32) })}\n`
    const raw = coord.namespace('/', { valueEncoding: 'utf8' })
    const { stat } = await ensemble.until(raw.createWithStat(`${paths.tasks}/copied`, record, { parents: true }))
    assert.equal(readIn(stateOf(ensemble), {}).page?.isMissing, true)
    const { waiting, oldestAt, waits } = await ensemble.until(jobsNamed(coord.recipeContext(), 'mails'))
    assert.deepEqual([waiting, oldestAt, waits.map(({ id }) => id)], [1, stat.mtime, ['copied']])
  })

  it('shows a session neither the name nor the age of a job that it may not read', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
    const [owner, stranger] = ensemble.coords as [Coord<unknown>, Coord<unknown>]
    await ensemble.until(owner.addAuth('digest', 'payroll:pw'))
    await ensemble.until(owner.jobs('mails').submit(1, { id: 'secret' }))
    await ensemble.until(owner.setAcl(`${paths.tasks}/secret`, CREATOR_ALL_ACL))
    await ensemble.advance(5000)
    await ensemble.until(stranger.jobs('mails').submit(1, { id: 'open' }))
    const { oldestAt, waits } = await ensemble.until(jobsNamed(stranger.recipeContext(), 'mails'))
    assert.deepEqual(
      waits.map(({ id, dueAt }) => [id, dueAt]),
      [['open', oldestAt]],
    )
    await ensemble.until(owner.setAcl(paths.tasks, CREATOR_ALL_ACL))
    await ensemble.until(stranger.sync())
    for (const view of ['waiting', 'oldest', 'counts'] as const) {
      const reading = stranger.recipeContext().session.getJobIndex({ path: paths.root, view, names: [] })
      await assert.rejects(ensemble.until(reading), { code: 'COORD_NO_AUTH' })
    }
  })
})

describe('a read of the index cannot stall a member @slow', () => {
  afterEach(() => mock.restoreAll())

  /** Returns how many reads the member charges to the turn's budget for this one. */
  async function chargeOf(ensemble: TestEnsemble, coord: Coord<unknown>, query: Partial<IndexRead>): Promise<number> {
    const note = mock.method(ReadScheduler.prototype, 'note')
    const { session } = coord.recipeContext()
    // `restoreAll` would reinstall a mock that another mock has covered, and it would record every later test's reads.
    using _ = { [Symbol.dispose]: () => note.mock.restore() }
    await ensemble.until(session.getJobIndex({ path: paths.root, view: 'waiting', names: [], limit: 1, ...query }))
    return note.mock.calls.reduce((sum, call) => sum + call.arguments[0], 0)
  }

  it('is charged for the jobs that precede its position', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    await ensemble.until(Promise.all(range(2000).map(() => coord.jobs('mails').submit(1))))
    assert.ok((await chargeOf(ensemble, coord, { after: '', afterTime: Number.MAX_VALUE })) >= 10)
  })

  it('is charged for the running jobs', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    await ensemble.until(coord.jobs('mails').work(() => ensemble.sleep(5000), { capacity: 100 }))
    await ensemble.until(Promise.all(range(100).map(() => coord.jobs('mails').submit(1))))
    assert.ok((await chargeOf(ensemble, coord, { view: 'oldest' })) >= 100)
    await ensemble.advance(6000)
  })

  it('indexes a queue without a dispatcher only for a session that may list it, and is charged for that', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
    const [owner, stranger] = ensemble.coords as [Coord<unknown>, Coord<unknown>]
    await ensemble.until(owner.addAuth('digest', 'payroll:pw'))
    await ensemble.until(owner.create(paths.tasks, undefined, { parents: true, acl: CREATOR_ALL_ACL }))
    await ensemble.until(owner.multi(range(300).map((index) => ({ type: 'create', path: `${paths.tasks}/${index}` }))))
    await ensemble.until(stranger.sync())
    const build = mock.method(DispatchIndex.prototype, 'build')
    await assert.rejects(chargeOf(ensemble, stranger, { view: 'groups' }), { code: 'COORD_NO_AUTH' })
    await chargeOf(ensemble, stranger, { view: 'blockers', names: ['absent'] })
    assert.equal(build.mock.callCount(), 0)
    assert.ok((await chargeOf(ensemble, owner, { view: 'groups' })) >= 300)
  })

  it('leaves a backlog that the session may not read to a scan in batches', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
    const [owner, stranger] = ensemble.coords as [Coord<unknown>, Coord<unknown>]
    await ensemble.until(owner.addAuth('digest', 'payroll:pw'))
    const ids = range(1500).map((index) => `secret-${index}`)
    await ensemble.until(Promise.all(ids.map((id) => owner.jobs('mails').submit(1, { id }))))
    await ensemble.until(Promise.all(ids.map((id) => owner.setAcl(`${paths.tasks}/${id}`, CREATOR_ALL_ACL))))
    await ensemble.advance(5000)
    await ensemble.until(stranger.jobs('mails').submit(1, { id: 'open' }))
    const { session } = stranger.recipeContext()
    const page = await ensemble.until(session.getJobIndex({ path: paths.root, view: 'oldest', names: [], limit: 1 }))
    assert.deepEqual(page, { entries: [], hasMore: false, isMissing: true })
    const { oldestAt, waits } = await ensemble.until(jobsNamed(stranger.recipeContext(), 'mails'))
    assert.deepEqual(
      waits.map(({ id, dueAt }) => [id, dueAt]),
      [['open', oldestAt]],
    )
  })
})
