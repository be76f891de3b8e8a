/**
 * A random walk over jobs with steps, with crashes, stalls, partitions, overlapping runs, worker timeouts, `close()`,
 * `retry()` and `cancel()`. The jobs nest steps, report progress, race branches whose losers continue, use
 * `Promise.any`, loop, and resubmit themselves. Every fourth seed has no faults, so that executions can be counted.
 * `SEEDS=300` runs more seeds and prints how often each situation occurred. The invariants:
 *
 * - A recorded step never starts again, unless the run's session or assignment was ended by force.
 * - All runs of a job receive the same outcomes in the same order, until the function settles and can start nothing.
 * - Every job ends, and every history is deleted afterwards. No job occupies a worker for a minute without activity.
 * - No step exceeds its attempts, and no step starts in a closing worker.
 * - A job that resubmits itself sees each accepted event: exactly once if it awaits the event, and in at most two rounds
 *   if the event only sets a flag, because the runner cannot know whether the flag was checked.
 * - `send` reports correctly whether the job gets the value, and no sleep ends early.
 * - `step.write` and `run.child` take effect exactly once.
 */
import assert from 'node:assert/strict'
import { recordIn } from '../../../lib/core/jobs/records/records.ts'
import type { Coord } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { thresholdsOf } from '../../support/thresholds/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { type Plan, planOf, queues } from './step-plans.ts'

const allQueues = [...queues, 'leaves', 'renewals']
const faultsMs = 25_000
const timeoutMs = 15_000
const rounds = 5
const flags = ['a', 'b', 'c']
const credits = ['d', 'e', 'f']
const notices = [...flags, ...credits]

/** The value of a job that resubmits itself. `seen` lists the events that the earlier rounds have received. */
interface Round {
  readonly round: number
  readonly seen: readonly string[]
}

const counts: Record<string, number> = {}
const count = (situation: string): void => {
  counts[situation] = (counts[situation] ?? 0) + 1
}

async function walk(seed: number): Promise<void> {
  const random = new Random(seed, 'steps')
  await using ensemble = await createTestEnsemble({
    size: 3,
    seed,
    durable: true,
    valueEncoding: 'json',
    sessionTimeoutMs: random.pick([4000, 10_000]),
    requestTimeoutMs: 2000,
    networkDelayMs: { min: 0, max: random.pick([1, 20]) },
    syncMs: random.pick([0, 5]),
  })
  const coords: Coord[] = [...ensemble.coords]
  const isCalm = seed % 4 === 0
  const hasFaults = (): boolean => !isCalm && ensemble.now < faultsMs
  const violations: string[] = []
  /** By job id: the longest sequence of outcomes that a run has received, and the job's key. */
  const sequences = new Map<string, string[]>()
  const keys = new Map<string, string>()
  /** The following collections are indexed by job id and step name. */
  const results = new Map<string, number>()
  const reachedAt = new Map<string, number>()
  const sent = new Map<string, { value: number; answer?: boolean }[]>()
  const received = new Map<string, unknown>()
  const active = new Map<string, number>()
  const written = new Set<string>()
  const executions = new Map<string, number>()
  const reportedFailures = new Map<string, number>()
  /** By job id: when a run last started, received an outcome or executed a step. */
  const activeAt = new Map<string, number>()
  const repaired = new Set<string>()
  const cancelled = new Set<string>()
  const expired = new Set<bigint>()
  let serial = 0

  function expire(coord: Coord): void {
    expired.add(coord.session.id)
    ensemble.expireSession(coord)
  }

  /** Calls a random member, and settles even if that member crashes. */
  const attempt = <T>(call: (coord: Coord) => Promise<T>): Promise<T | Error | undefined> =>
    Promise.race([call(random.pick(coords)).catch((error: Error) => error), ensemble.sleep(8000).then(() => undefined)])

  const isRecorded = (queue: string, run: JobRun, name: string): boolean =>
    ensemble.members().some(({ state: { tree } }) => {
      const history = tree.find(`/jobs/${queue}/steps/${encodeURIComponent(run.id)}@${run.key}`)
      const entries = new Map(
        (history ? [...tree.childrenOf(history)] : []).map(([at, { data }]) => [at, recordIn(data)]),
      )
      return [...entries.values()].some((entry) => {
        const outcome =
          entry['kind'] === 'commit' ? entries.get(String(entry['of'])) : entry['kind'] === 'step' && entry
        return outcome && outcome['name'] === name && outcome['error'] === undefined
      })
    })

  async function send(queue: string, id: string, name: string, delayMs: number): Promise<void> {
    await ensemble.sleep(delayMs)
    for (const all = sent.get(`${id} ${name}`) ?? []; !cancelled.has(id); await ensemble.sleep(1000)) {
      const event: (typeof all)[number] = { value: ++serial }
      all.push(event)
      const answer = await attempt((coord) => coord.jobs(queue).job(id).send(name, event.value))
      if (typeof answer === 'boolean') {
        event.answer = answer
        return count(`sends that returned ${answer}`)
      }
      const ended = `/jobs/${queue}/ended/${encodeURIComponent(id)}`
      if ((await attempt((coord) => coord.exists(ended).then(Boolean))) === true) return
    }
  }

  /** Injects a fault while a step's record or the reply to it is in flight. */
  async function disturbRecord(coord: Coord): Promise<void> {
    count('faults during a record')
    await ensemble.sleep(random.between(0, 20))
    if (random.chance(0.3)) return expire(coord)
    for (const other of coords) if (other.member.name !== coord.member.name) ensemble.cut(other, coord)
    await ensemble.sleep(random.between(1000, 4000))
    ensemble.heal()
  }

  function work(coord: Coord, queue: string, whole: Plan, run: JobRun, isClosing: () => boolean): Promise<unknown> {
    count('runs')
    activeAt.set(run.id, ensemble.now)
    if ((keys.get(run.id) ?? run.key) !== run.key) violations.push(`${run.id} was submitted twice`)
    keys.set(run.id, run.key)
    const sequence = sequences.get(run.id) ?? []
    sequences.set(run.id, sequence)
    let index = 0
    let isRevoked = false
    let isSettled = false
    const session = coord.session.id
    const receive = (name: string, outcome: unknown): string => {
      const text = `${name}=${String(outcome)}`
      if (!isSettled) sequence[index] ??= text
      if (!isSettled && sequence[index] !== text)
        violations.push(`${run.id} received ${text}, but an earlier run ${sequence[index]}`)
      index += 1
      activeAt.set(run.id, ensemble.now)
      const id = `${run.id} ${name}`
      if (typeof outcome === 'number' && (results.get(id) ?? outcome) !== outcome)
        violations.push(`${id} has two results`)
      if (typeof outcome === 'number') results.set(id, outcome)
      return text
    }
    const step = (name: string, action: Parameters<JobRun['step']>[1], attempts?: number): Promise<unknown> => {
      const id = `${run.id} ${name}`
      const observed: typeof action = async (own) => {
        count('steps started')
        activeAt.set(run.id, ensemble.now)
        const isInsideActiveStep = id.endsWith(' inner') && Boolean(active.get(id.slice(0, -' inner'.length)))
        if (isClosing() && !isInsideActiveStep) violations.push(`${id} started in a closing worker`)
        if (isRecorded(queue, run, name) && !isRevoked && !expired.has(session)) violations.push(`${id} ran again`)
        if (active.get(id)) count('overlapping steps')
        active.set(id, (active.get(id) ?? 0) + 1)
        try {
          await action(own)
          if (hasFaults() && random.chance(0.02)) void disturbRecord(coord)
          // An operator deletes the assignment, while the worker's session continues.
          if (hasFaults() && random.chance(0.05)) {
            isRevoked = true
            void attempt((other) => other.delete(run.path))
          }
          await ensemble.sleep(random.pick([0, 0, random.between(0, 40)]))
          return ++serial
        } finally {
          active.set(id, (active.get(id) ?? 0) - 1)
        }
      }
      return run.step(name, observed, { attempts })
    }
    const failIf = (fails: boolean): void => {
      if (!fails) return
      run.retryInMs = 1000
      throw new Error(`planned failure ${++serial}`)
    }
    /** A step with two attempts, neither of which succeeds. */
    const doomed = (name: string, action: () => Promise<unknown>): Promise<unknown> => {
      const id = `${run.id} ${name}`
      const failing = async (): Promise<never> => {
        executions.set(id, (executions.get(id) ?? 0) + 1)
        await action()
        throw new Error(`planned failure of ${id}`)
      }
      return step(name, failing, 2)
    }
    const untilAborted = (): Promise<unknown> =>
      new Promise((resolve) => run.signal.addEventListener('abort', resolve, { once: true }))
    async function follow(plan: Plan): Promise<unknown> {
      const { name } = plan
      const id = `${run.id} ${name}`
      reachedAt.set(id, reachedAt.get(id) ?? ensemble.now)
      switch (plan.kind) {
        case 'step':
          return receive(name, await step(name, () => {}))
        case 'slow':
          return receive(name, await step(name, () => ensemble.sleep(random.pick([20, 300, 12_000]))))
        case 'flaky':
          return receive(name, await step(name, () => failIf(random.chance(0.4))))
        case 'declined':
          return receive(name, await step(name, () => failIf(random.chance(0.7)), 1).catch(String))
        case 'broken':
          return receive(name, await step(name, () => failIf(!repaired.has(id) && Boolean(repaired.add(id))), 1))
        case 'write': {
          const operation = { type: 'create', path: '/effects/e-', data: id, mode: 'persistent-sequential' } as const
          const result = await step(name, (own) => own.write(operation))
          written.add(id)
          return receive(name, result)
        }
        case 'report': {
          const pages = async (): Promise<string> => {
            receive(name, await step(name, () => {}))
            await run.report(name).catch(() => {})
            return receive(`${name} next`, await step(`${name} next`, () => {}))
          }
          return Promise.race([pages(), run.waitFor(`${name} cancel`)])
        }
        case 'nested': {
          let tries = random.between(0, 1)
          const outer = async (): Promise<void> => {
            const beganAt = ensemble.now
            await step(`${name} inner`, () => failIf(++tries === 1)).finally(() => {
              // The worker's timeout would otherwise hide a hang.
              if (isCalm && ensemble.now - beganAt >= timeoutMs) violations.push(`${id} hung in its inner step`)
            })
            await run.sleep(`${name} pause`, 30)
            await run.child(`${name} child`, coord.jobs('leaves'), 0)
            failIf(random.chance(0.2))
          }
          return receive(name, await step(name, outer))
        }
        case 'any': {
          const primary = step(`${name} primary`, () => Promise.reject(new Error('planned failure')))
          return receive(name, await Promise.any([primary, step(name, () => ensemble.sleep(50))]))
        }
        case 'hopeless':
          return receive(name, await doomed(name, () => ensemble.sleep(random.pick([0, 150]))).catch(String))
        case 'hanging':
          count('calls of a hanging step')
          return receive(name, await doomed(name, untilAborted).catch(String))
        case 'loop':
          for (let index = 0; index < 8; index += 1) {
            const own = `${name} ${index}`
            receive(own, await (index % 2 === 0 ? run.sleep(own, 40) : run.child(own, coord.jobs('leaves'), index)))
          }
          return name
        case 'sleep':
          await run.sleep(name, plan.ms)
          if (ensemble.now + 1 < (reachedAt.get(id) as number) + plan.ms) violations.push(`${id} ended early`)
          return receive(name, 'slept')
        case 'event':
        case 'timed': {
          // Aim the event at the moment of the suspension or the timeout.
          if (!sent.has(id)) {
            sent.set(id, [])
            void send(queue, run.id, name, random.pick([0, plan.ms]) + random.between(0, random.pick([3, 60])))
          }
          const value = await run.waitFor(name, plan.kind === 'timed' ? { timeoutMs: plan.ms } : {})
          received.set(id, value)
          return receive(name, value)
        }
        case 'child':
          count('calls of child')
          return receive(name, await run.child(name, coord.jobs(plan.queue), plan.plan))
        case 'all':
          return (await Promise.all(plan.parts.map(follow))).join()
        case 'race':
          return receive(name, await Promise.race(plan.parts.map(follow)))
        case 'series': {
          const all = []
          for (const part of plan.parts) all.push(await follow(part))
          return all.join()
        }
      }
    }
    return follow(whole).finally(() => {
      isSettled = true
    })
  }

  /** The keys of the jobs that have run each round. A repeated resubmission starts a round twice. */
  const roundKeys = new Map<string, Set<string>>()

  async function renew(coord: Coord, { round, seen: earlier }: Round, run: JobRun): Promise<readonly string[]> {
    roundKeys.set(`${run.id} ${round}`, (roundKeys.get(`${run.id} ${round}`) ?? new Set<string>()).add(run.key))
    const seen = [...earlier]
    for (const name of flags) void run.waitFor(name).then(() => seen.push(name))
    const offers = credits.map((name) => run.waitFor(name, { timeoutMs: 400 }))
    await run.step('charge', () => ensemble.sleep(random.pick([0, 200])))
    await run.sleep('period', round === rounds ? 30_000 : 300)
    for (const [index, name] of credits.entries()) if (await offers[index]) seen.push(name)
    if (round === rounds) return seen
    const next = { round: round + 1, seen: [...seen] }
    await run.step('renew', async ({ signal }) => {
      await ensemble.sleep(random.pick([0, 300]))
      await coord.jobs('renewals').submit(next, { id: run.id, replace: true, keptMs: 1e9, signal })
    })
    return []
  }

  async function runWorker(coord: Coord, queue: string): Promise<void> {
    let isClosing = false
    const options = { capacity: random.between(1, 4), attempts: 100, timeoutMs }
    const fn = (value: unknown, run: JobRun): unknown => {
      if (queue === 'leaves') return value
      if (queue === 'renewals') return renew(coord, value as Round, run)
      return work(coord, queue, value as Plan, run, () => isClosing)
    }
    const worker = await coord.jobs(queue).work(fn, options)
    worker.on('failed', (error) => {
      const id = /^Error: planned failure of (.*)/.exec(String(error))?.[1]
      if (id !== undefined) reportedFailures.set(id, (reportedFailures.get(id) ?? 0) + 1)
      const isExpected =
        queue === 'renewals' || /planned failure|longer than its limit|ended during attempt/.test(String(error))
      if (!isExpected) violations.push(`a run failed: ${(error as Error).stack}`)
    })
    if (isCalm || random.chance(0.7)) return
    await ensemble.sleep(random.between(0, 20_000))
    count('workers closed')
    isClosing = true
    await worker.close()
    return runWorker(coord, queue)
  }
  const keepWorking = (coord: Coord): void => {
    for (const queue of allQueues)
      void (async () => {
        while (await runWorker(coord, queue).catch(() => true)) await ensemble.sleep(500)
      })()
  }
  const untilApplied = async (call: (coord: Coord) => Promise<unknown>): Promise<void> => {
    while ((await attempt((coord) => call(coord).then(() => true))) !== true) await ensemble.sleep(500)
  }

  await ensemble.until(ensemble.coords[0].create('/effects'))
  for (const coord of coords) keepWorking(coord)
  const ids = Array.from({ length: 15 }, (_, index) => `job ${index}`)
  const submissions = ids.map(async (id) => {
    await ensemble.sleep(random.between(0, faultsMs - 10_000))
    const plan = planOf(random, 's', 3, true)
    const options = { id, idKeptMs: 1e9, keptMs: 1e9, delayMs: random.pick([0, 20]) }
    await untilApplied((coord) => coord.jobs('flows').submit(plan, options))
    if (random.chance(0.3)) await attempt((coord) => coord.jobs('flows').job(id).send('unexpected', 0))
    if (random.chance(0.85)) return
    await ensemble.sleep(random.between(0, 1000))
    count('cancellations')
    await untilApplied((coord) => coord.jobs('flows').job(id).cancel())
    cancelled.add(id)
  })

  const renewals = ['ann', 'bob'].map(async (id) => {
    await ensemble.sleep(random.between(0, faultsMs - 10_000))
    const first: Round = { round: 0, seen: [] }
    await untilApplied((coord) => coord.jobs('renewals').submit(first, { id, idKeptMs: 1e9 }))
    const sendLater = (name: string): Promise<unknown> =>
      ensemble.sleep(random.between(0, 3000)).then(() => attempt((coord) => coord.jobs('renewals').job(id).send(name)))
    const answers = await Promise.all(notices.map(sendLater))
    return { id, accepted: notices.filter((_, index) => answers[index] === true) }
  })

  while (hasFaults()) {
    await ensemble.advance(random.between(0, 5000))
    const at = random.between(0, 2)
    const coord = coords[at] as Coord
    const others = coords.filter((other) => other !== coord)
    const fault = random.pick(['crash', 'partition', 'pause', 'expire', 'reset', 'reset'] as const)
    count(fault)
    if (fault === 'crash') {
      ensemble.crash(coord, { loseUnsynced: random.chance(0.5), silently: random.chance(0.5) })
      await ensemble.advance(random.between(0, 3000))
      coords[at] = await ensemble.restart(coord)
      keepWorking(coords[at] as Coord)
    } else if (fault === 'partition') {
      ensemble.partition([coord], others)
      await ensemble.advance(random.between(0, 7000))
      ensemble.heal()
    } else if (fault === 'pause') ensemble.pause(coord, random.between(0, 7000))
    else if (fault === 'expire') expire(coord)
    else ensemble.reset(coord, random.pick(others), { unnoticed: random.chance(0.5) })
  }

  await ensemble.until(Promise.all([...submissions, ...renewals]), 120_000)
  await ensemble.advance(10_000)
  const [coord] = coords as [Coord]
  const flows = coord.jobs('flows')
  /** Retries the parents' dead letters, and resolves with whether any job is still waiting or running. */
  const retryAndCheck = async (): Promise<boolean> => {
    await coord.sync()
    const totals = await Promise.all(allQueues.map((queue) => coord.jobs(queue).counts()))
    const failed = (await Promise.all(queues.map((queue) => coord.jobs(queue).failed()))).flat()
    // A retried job forgets its last failures.
    for (const { id } of failed) {
      sequences.delete(id)
      for (const counted of [executions, reportedFailures])
        for (const step of counted.keys()) if (step.startsWith(`${id} `)) counted.delete(step)
    }
    for (const id of ids) {
      const isIdle = ensemble.now > (activeAt.get(id) ?? ensemble.now) + 60_000
      if (!isIdle || (await flows.job(id).status())?.state !== 'running') continue
      await ensemble.sleep(1000)
      if (ensemble.now > (activeAt.get(id) as number) + 60_000) violations.push(`${id} occupies a worker, but is idle`)
    }
    const parents = failed.filter(({ id }) => ids.includes(id))
    for (const { id } of parents) {
      count('dead letters retried')
      await flows.job(id).retry()
    }
    return parents.length > 0 || totals.some(({ waiting, running }) => waiting + running > 0)
  }
  while (await ensemble.until(retryAndCheck())) {
    await ensemble.advance(3000)
    assert.deepEqual(violations.slice(0, 3), [])
    if (ensemble.now < 600_000) continue
    const steps = await ensemble.until(Promise.all(ids.map((id) => flows.job(id).steps())))
    assert.fail(`some jobs do not end: ${JSON.stringify(steps.filter((list) => list.length > 0))}`)
  }

  for (const id of ids.filter((other) => !cancelled.has(other)))
    assert.equal((await ensemble.until(flows.job(id).status()))?.state, 'done', id)
  for (const [id, value] of received) {
    const all = sent.get(id) ?? []
    const isRight = all.every((event) => event.answer === undefined || event.answer === (event.value === value))
    if (!isRight) violations.push(`${id} received ${String(value)}, but the sends were ${JSON.stringify(all)}`)
  }
  for (const [id, times] of isCalm ? executions : reportedFailures)
    if (times > 2) violations.push(`${id} has two attempts, but failed ${times} times`)
  for (const { id, accepted } of await Promise.all(renewals)) {
    if ([...roundKeys].some(([round, all]) => round.startsWith(id) && all.size > 1)) continue
    count('renewals checked')
    const seen = (await ensemble.until(coord.jobs('renewals').job(id).result())) as readonly string[]
    if (
      notices.some((name) => seen.filter((other) => other === name).length > (flags.includes(name) ? 2 : 1)) ||
      accepted.some((name) => !seen.includes(name))
    )
      violations.push(`${id} accepted the events ${accepted.join()}, but saw ${seen.join()}`)
  }
  const { children } = await ensemble.until(coord.getChildren('/effects'))
  const effects = await ensemble.until(Promise.all(children.map((name) => coord.getData(`/effects/${name}`))))
  const applied = effects.map(({ data }) => data as string)
  if (new Set(applied).size < applied.length || [...written].some((id) => !applied.includes(id)))
    violations.push(`the writes ${[...written].join()} were applied as ${applied.join()}`)
  assert.deepEqual(violations.slice(0, 3), [])
  // The history of the last job is deleted shortly after the job ends.
  await ensemble.advance(5000)
  for (const { state } of ensemble.members())
    for (const queue of allQueues) {
      const [histories, deadLetters] = ['steps', 'failed'].map((name) => state.tree.find(`/jobs/${queue}/${name}`))
      assert.equal(histories?.numChildren ?? 0, deadLetters?.numChildren ?? 0, 'only dead letters keep a history')
    }
}

describe('jobs with steps under random faults @slow', () => {
  // Together, the default seeds kill the mutants of this test.
  const seeds = (process.env['SEEDS'] ?? process.env['START']) === undefined ? [3, 4, 8, 16] : seedsToRun(3)
  for (const seed of seeds)
    it(`run to completion and apply each step's writes exactly once (seed ${seed})`, async () => {
      using _thresholds = thresholdsOf(seed)
      const warnings = await warningsDuring(() => walk(seed))
      const unexpected = warnings.filter(({ message }) => /after it was suspended|cannot be stored/.test(message))
      assert.deepEqual(unexpected, [])
    })
  after(() => process.env['SEEDS'] && console.log(counts))
})
