import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { mock } from 'node:test'
import cron, { type ScheduledTask, type TaskContext } from 'node-cron'
import { runCoordinator } from '../../../adapters/node-cron/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { timesOf } from '../../../lib/recipes/schedules/schedule-times.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { until } from '../sockets/fixture.ts'

// The titles match rows of test/interop/ecosystem/README.md.
describe('the node-cron adapter', () => {
  it('`shouldRun` is true in one process for each key', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const coordinators = ensemble.coords.map(runCoordinator)
    for (const key of ['report:2026-01-01T00:00:00.000Z', 'report:2026-01-02T00:00:00.000Z']) {
      const answers = await ensemble.until(Promise.all(coordinators.map((one) => one.shouldRun(key, 1000))))
      assert.equal(answers.filter((answer) => answer).length, 1)
    }
  })

  it('a key stays claimed for at least the lease duration', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coordinator] = ensemble.coords.map(runCoordinator)
    assert.equal(await ensemble.until(coordinator?.shouldRun('k', 1) as Promise<boolean>), true)
    await ensemble.advance(600_000)
    assert.equal(await ensemble.until(coordinator?.shouldRun('k', 1) as Promise<boolean>), false)
  })

  it('exactly one of the tasks with the same name runs at each scheduled time', async () => {
    await using coord = await joinEnsemble()
    const ran: string[] = []
    const tasks: ScheduledTask[] = []
    const firing = new Promise<void>((resolve) => {
      for (const process of ['one', 'two', 'three']) {
        const options = { name: 'report', distributed: true, runCoordinator: runCoordinator(coord) }
        const task = cron.schedule(
          '* * * * * *',
          ({ date }) => void ran.push(`${date.toISOString()} ${process}`),
          options,
        )
        task.on('execution:finished', () => resolve())
        tasks.push(task)
      }
    })
    await firing
    for (const task of tasks) await task.destroy()
    const times = ran.map((line) => line.split(' ')[0])
    assert.equal(new Set(times).size, times.length, ran.join())
  })

  it('all processes skip a run that none of them can claim', async () => {
    const coord = await joinEnsemble()
    await coord.close()
    cron.setRunCoordinator(runCoordinator(coord))
    const logger = { info() {}, warn() {}, error() {}, debug() {} }
    const task = cron.schedule('* * * * * *', () => assert.fail('it runs'), {
      name: 'report',
      distributed: true,
      logger,
    })
    const { reason } = await new Promise<TaskContext>((resolve) => task.on('execution:skipped', resolve))
    cron.setRunCoordinator(undefined)
    await task.destroy()
    assert.equal(reason, 'coordinator-error')
  })
})

/**
 * Returns an expression's next three firing times after a date according to node-cron and to `schedule`, or 'refused'
 * if the expression is rejected.
 */
function nextTimes(expression: string, after: string, timeZone = 'UTC'): readonly [theirs: string, here: string] {
  const text = (times: () => readonly Date[]): string => {
    try {
      return times()
        .map((date) => date.toISOString().slice(0, 16))
        .join()
    } catch {
      return 'refused'
    }
  }
  mock.timers.enable({ apis: ['Date'], now: Date.parse(after) })
  try {
    const theirs = text(() => cron.createTask(expression, () => {}, { timezone: timeZone }).getNextRuns(3))
    const here = text(() => {
      const times = timesOf(expression, timeZone)
      const found: Date[] = []
      for (let at: number | undefined = Date.now(); found.length < 3; ) {
        at = times.next(at)
        if (at === undefined) break
        found.push(new Date(at))
      }
      return found
    })
    return [theirs, here]
  } finally {
    mock.timers.reset()
  }
}

// The titles match rows of docs/guides/from-redis.md, or the doc comment of `Client.schedule`.
describe("node-cron's syntax and behaviour, compared with coord.schedule", () => {
  const newYear = '2026-01-01T00:00Z'

  it('five or six fields, lists, steps, `?`, `L`, `W`, `#`, `@daily`', () => {
    const same = ['*/15 9-17 * * 1-5', '0 30 9 1,15 * *', '0 9 ? jan,jul mon', '0 9 * * sat-sun', '0 9 * * 7', '@daily']
    for (const expression of [...same, '0 9 L * *', '0 9 LW * *', '0 9 15W * *', '0 9 * * 5L', '0 9 * * 1#1']) {
      const [theirs, here] = nextTimes(expression, newYear)
      assert.match(here, /^2026-/)
      assert.equal(here, theirs, expression)
    }
  })

  it('a day of the month and a weekday must both match', () => {
    const [firstMondays, each] = nextTimes('0 9 1-7 * 1', newYear)
    assert.equal(firstMondays, '2026-01-05T09:00,2026-02-02T09:00,2026-03-02T09:00')
    assert.equal(each, '2026-01-01T09:00,2026-01-02T09:00,2026-01-03T09:00')
    for (const expression of ['0 9 1-7 * +1', '0 9 * * 1#1'])
      assert.equal(nextTimes(expression, newYear)[1], firstMondays)
  })

  it('`monday`, `january`', () => {
    assert.deepEqual(nextTimes('0 9 * * monday', newYear), [nextTimes('0 9 * * mon', newYear)[1], 'refused'])
    assert.deepEqual(nextTimes('0 9 1 january *', newYear), [nextTimes('0 9 1 jan *', newYear)[1], 'refused'])
  })

  it('`22-2` wraps around midnight', () => {
    assert.deepEqual(nextTimes('0 22-2 * * *', newYear), [nextTimes('0 22,23,0-2 * * *', newYear)[1], 'refused'])
  })

  it('`L-3` is three days before the last day of the month', () => {
    assert.deepEqual(nextTimes('0 9 L-3 * *', newYear), [
      '2026-01-28T09:00,2026-02-25T09:00,2026-03-28T09:00',
      'refused',
    ])
  })

  it('`1,LW` is the first day of a month and its last weekday', () => {
    const [theirs, here] = nextTimes('0 9 1,LW * *', newYear)
    assert.match(theirs, /^2026-01-01T09:00,2026-01-30T09:00/)
    const { version } = JSON.parse(readFileSync('node_modules/croner/package.json', 'utf8'))
    assert.equal(here, /^11\.[01]\./.test(version) ? 'refused' : theirs)
  })

  it('a time that daylight saving time skips does not fire on that day', () => {
    const [theirs, here] = nextTimes('30 2 * * *', '2026-03-28T12:00Z', 'Europe/Berlin')
    assert.match(theirs, /^2026-03-30T00:30/)
    assert.match(here, /^2026-03-29T01:00,2026-03-30T00:30/)
  })

  it('the hour that repeats at the end of daylight saving time fires once', () => {
    const [theirs, here] = nextTimes('0 * * * *', '2026-10-24T22:30Z', 'Europe/Berlin')
    assert.equal(theirs, '2026-10-24T23:00,2026-10-25T01:00,2026-10-25T02:00')
    assert.equal(here, '2026-10-24T23:00,2026-10-25T00:00,2026-10-25T01:00')
  })

  it('every process runs the task, even while its previous run is in progress', async () => {
    let [running, most] = [0, 0]
    const run = async (pause: () => Promise<void>): Promise<void> => {
      running += 1
      most = Math.max(most, running)
      await pause()
      running -= 1
    }
    const second = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 1500))
    const tasks = [1, 2].map(() => cron.schedule('* * * * * *', () => run(second)))
    await until('both run twice at a time', () => most >= 4)
    for (const task of tasks) await task.destroy()

    await using ensemble = await createTestEnsemble({ size: 3 })
    ;[running, most] = [0, 0]
    const schedules = ensemble.coords.map((coord) =>
      coord.schedule('report', { everyMs: 1000 }, () => run(() => ensemble.sleep(1500))),
    )
    for (const schedule of schedules) schedule.on('missed', () => {})
    await ensemble.advance(20_000)
    assert.equal(most, 1)
  })

  it('runs that were due while no process was running are lost', async () => {
    const [theirs] = nextTimes('0 3 * * *', '2026-01-01T03:10Z')
    assert.match(theirs, /^2026-01-02T03:00/)

    await using ensemble = await createTestEnsemble({ size: 1, durable: true })
    const [before] = ensemble.coords
    const times: string[] = []
    const schedule = (coord: typeof before): void => {
      coord.schedule('report', '0 3 * * *', (firing) => void times.push(firing.scheduledAt.toISOString()), {
        timeZone: 'UTC',
      })
    }
    schedule(before)
    await ensemble.advance(1000)
    ensemble.crash(before)
    await ensemble.advance(3 * 3_600_000 + 600_000)
    schedule(await ensemble.until(ensemble.restart(before)))
    await ensemble.advance(20_000)
    assert.deepEqual(times, ['2026-01-01T03:00:00.000Z'])
  })
})
