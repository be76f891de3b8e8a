/** Schedules under wrong clocks, downtime and runs that hang. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import type { Firing, Schedule, ScheduleOptions } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'

const minute = 60_000
const hour = 60 * minute
const day = 24 * hour
const nightly = '0 3 * * *'
const utc = { timeZone: 'UTC' }

const leaderOf = (coords: readonly Coord[], schedules: readonly Schedule[]): Coord =>
  coords[schedules.findIndex(({ isLeader }) => isLeader)] as Coord

/** Records the scheduled time of each firing. */
class Firings {
  readonly times: number[] = []
  readonly job = ({ scheduledAt }: Firing): void => {
    this.times.push(scheduledAt.getTime())
  }

  clear(): void {
    this.times.length = 0
  }
}

const test = testWith(() => createTestEnsemble({ size: 1 }), 'coords')

describe('a schedule on a machine with a wrong wall clock', () => {
  for (const [what, ms] of [
    ['ahead', 3 * hour],
    ['behind', -3 * hour],
  ] as const) {
    test(`resumes without duplicate runs when a clock that was three hours ${what} is corrected`, async (ensemble) => {
      const firings = new Firings()
      const schedules = ensemble.coords.map((coord) => coord.schedule('report', { everyMs: 10 * minute }, firings.job))
      for (const schedule of schedules) schedule.on('missed', () => {})
      await ensemble.advance(hour)
      const [leader] = ensemble.coords
      ensemble.jumpWallClock(leader, ms)
      await ensemble.advance(11 * minute)
      ensemble.jumpWallClock(leader, -ms)
      const before = new Set(firings.times)
      firings.clear()
      // Includes the 1:10 firing, which is a minute late.
      await ensemble.advance(hour)
      assert.equal(firings.times.length, 7)
      // Advance past the times that already fired while the clock was ahead.
      await ensemble.advance(3 * hour)
      assert.equal(new Set(firings.times).size, firings.times.length)
      assert.deepEqual(
        firings.times.filter((at) => before.has(at)),
        [],
      )
    })
  }

  test('keeps running on time if the clock was ahead when the schedule started', async (ensemble, [a]) => {
    const firings = new Firings()
    ensemble.jumpWallClock(a, day)
    a.schedule('report', { everyMs: minute }, firings.job)
    await ensemble.advance(10_000)
    ensemble.jumpWallClock(a, -day)
    await ensemble.advance(10 * minute)
    assert.ok(firings.times.length >= 10)
  })

  it('keeps running on time after failover to a process with a correct clock', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const firings = new Firings()
    const schedules = ensemble.coords.map((coord) => coord.schedule('report', { everyMs: minute }, firings.job))
    await warningsDuring(async () => {
      await ensemble.advance(3 * minute)
      const leader = leaderOf(ensemble.coords, schedules)
      ensemble.jumpWallClock(leader, 30 * day)
      await ensemble.advance(2 * minute)
      ensemble.crash(leader)
      await ensemble.advance(minute)
      firings.clear()
      await ensemble.advance(10 * minute)
    })
    assert.equal(firings.times.length, 10)
  })

  test('keeps running and caps the number of reported missed runs when the clock jumps from 1970 to the present', async (ensemble, [
    a,
  ]) => {
    ensemble.jumpWallClock(a, 1000 - Date.UTC(2026, 0, 1))
    const firings = new Firings()
    const missed: number[] = []
    const schedule = a.schedule('tick', '* * * * * *', firings.job, { timeZone: 'Europe/Berlin' })
    schedule.on('missed', (times) => missed.push(times.length))
    await ensemble.advance(3000)
    ensemble.jumpWallClock(a, Date.UTC(2026, 0, 1))
    firings.clear()
    await ensemble.advance(3000)
    assert.equal(firings.times.length, 3)
    assert.deepEqual(missed, [999])
  })
})

describe('a schedule after downtime', () => {
  const startNightly = async (options: ScheduleOptions = utc) => {
    const ensemble = await createTestEnsemble({ size: 3, durable: true })
    const firings = new Firings()
    const start = (coord: Coord): Schedule => coord.schedule('nightly', nightly, firings.job, options)
    const schedules = ensemble.coords.map(start)
    await ensemble.advance(1000)
    // The virtual clocks start at midnight UTC. Set them to 2:59:55.
    for (const coord of ensemble.coords) ensemble.jumpWallClock(coord, 3 * hour - 5000 - ensemble.now)
    await ensemble.advance(1000)
    return { ensemble, firings, start, schedules }
  }

  it('runs a nightly job on the new leader if the job became due while the old leader was down', async () => {
    const { ensemble, firings, schedules } = await startNightly()
    await using _ = ensemble
    ensemble.crash(leaderOf(ensemble.coords, schedules), { silently: true })
    await ensemble.advance(5 * minute)
    assert.deepEqual(firings.times.length, 1)
  })

  it('catches up on a nightly job that was due during a deployment', async () => {
    const { ensemble, firings, start } = await startNightly()
    await using _ = ensemble
    const coords = [...ensemble.coords]
    for (const coord of coords) ensemble.crash(coord)
    const restarted = await ensemble.until(Promise.all(coords.map((coord) => ensemble.restart(coord))))
    for (const coord of restarted) ensemble.jumpWallClock(coord, 3 * hour + 20 * minute)
    restarted.forEach(start)
    await ensemble.advance(minute)
    assert.equal(firings.times.length, 1)
  })

  it("skips a run that is overdue by more than lateMs, and warns if there is no 'missed' listener", async () => {
    const { ensemble, firings } = await startNightly({ ...utc, lateMs: 5000 })
    await using _ = ensemble
    const warnings = await warningsDuring(async () => {
      for (const coord of ensemble.coords) ensemble.pause(coord, minute)
      await ensemble.advance(3 * minute)
    })
    assert.equal(firings.times.length, 0)
    const [left, ...others] = warnings.filter(({ message }) => /skipped the firing at 2026-01-01T03/.test(message))
    assert.ok(left !== undefined && others.length === 0)
  })

  test('does not run immediately when it is rescheduled to a time of day that has already passed', async (ensemble, [
    a,
  ]) => {
    const firings = new Firings()
    const first = a.schedule('nightly', '0 1 * * *', firings.job, utc)
    ensemble.jumpWallClock(a, 50 * minute)
    await ensemble.advance(80 * minute)
    assert.equal(firings.times.length, 1)
    await ensemble.until(first.close())
    a.schedule('nightly', '0 2 * * *', firings.job, utc)
    await ensemble.advance(hour)
    assert.equal(firings.times.length, 1)
    ensemble.jumpWallClock(a, 22 * hour)
    await ensemble.advance(hour)
    assert.equal(firings.times.length, 2)
  })

  test('keeps running on time if the run history from release 0.1.0 contains future timestamps', async (ensemble, [
    a,
  ]) => {
    const at = (ms: number) => new Date(Date.UTC(2026, 0, 1) + ms).toISOString()
    const firings = [at(-minute), at(0), at(2 * hour)].map((scheduledAt) => ({
      scheduledAt,
      startedAt: scheduledAt,
      by: 'a',
      outcome: 'done',
    }))
    const record = { through: Date.UTC(2026, 0, 1, 2), firings }
    const data = new TextEncoder().encode(JSON.stringify(record))
    await ensemble.until(a.create('/schedule/report/record', data, { parents: true }))
    const fired = new Firings()
    const schedule = a.schedule('report', { everyMs: minute }, fired.job)
    await ensemble.advance(hour)
    assert.ok(fired.times.length >= 59)
    await ensemble.advance(90 * minute)
    assert.ok(!fired.times.includes(Date.UTC(2026, 0, 1, 2)))
    assert.ok(fired.times.includes(Date.UTC(2026, 0, 1, 2, 1)))
    assert.equal((await ensemble.until(schedule.history())).length, 20)
  })

  test('does not repeat runs after its stored run history is deleted', async (ensemble, [a]) => {
    const firings = new Firings()
    a.schedule('report', { everyMs: minute }, firings.job).on('missed', () => {})
    await ensemble.advance(10 * minute)
    await ensemble.until(a.delete('/schedule/report/record'))
    ensemble.jumpWallClock(a, -5 * minute)
    await ensemble.advance(10 * minute)
    assert.equal(new Set(firings.times).size, firings.times.length)
    assert.ok(firings.times.length >= 14)
  })
})

describe('a schedule whose job hangs', () => {
  const hang = (): Promise<void> => new Promise(() => {})

  for (const [name, times, after] of [
    ['each minute', { everyMs: minute }, 10 * minute],
    ['every hour', '0 * * * *', 2.6 * hour],
  ] as const) {
    test(`warns that the previous run is still in progress if there is no 'missed' listener (job runs ${name})`, async (ensemble, [
      a,
    ]) => {
      const warnings = await warningsDuring(async () => {
        a.schedule('report', times, hang, typeof times === 'string' ? utc : {})
        await ensemble.advance(after)
      })
      assert.ok(warnings.some(({ detail }) => /is still in progress.*timeoutMs/.test(detail)))
    })
  }

  test('reports each missed run exactly once', async (ensemble, [a]) => {
    const missed: number[] = []
    const schedule = a.schedule('report', { everyMs: minute }, () => ensemble.sleep(5 * minute - 1000))
    schedule.on('missed', (times) => missed.push(...times.map((time) => time.getTime())))
    await ensemble.advance(4 * minute - 1 - ensemble.now)
    assert.equal(missed.length, 2)
    await ensemble.advance(18 * minute)
    assert.equal(new Set(missed).size, missed.length)
    assert.equal(missed.length % 4, 0)
  })

  test('aborts the job and revokes its lock after timeoutMs, and then starts the next run', async (ensemble, [a]) => {
    const firings: Firing[] = []
    const failures: string[] = []
    const job = (firing: Firing): Promise<void> => {
      firings.push(firing)
      return hang()
    }
    const schedule = a.schedule('report', { everyMs: minute }, job, { timeoutMs: 10_000 })
    schedule.on('failed', (error) => failures.push((error as { code: string }).code))
    await ensemble.advance(minute + 5000 - ensemble.now)
    assert.deepEqual(
      firings.map(({ held, signal }) => [held, signal.aborted]),
      [[true, false]],
    )
    await ensemble.advance(10_000)
    assert.deepEqual(
      firings.map(({ held, signal }) => [held, signal.aborted]),
      [[false, true]],
    )
    assert.throws(() => firings[0]?.assertHeld(), { code: 'COORD_LOCK_LOST' })
    await ensemble.advance(2 * minute)
    assert.equal(firings.length, 3)
    assert.deepEqual(failures, ['COORD_TIMEOUT', 'COORD_TIMEOUT', 'COORD_TIMEOUT'])
    assert.equal((await ensemble.until(schedule.history())).at(-1)?.outcome, 'failed')
    await ensemble.until(schedule.close())
  })
})

describe('coord.schedule()', () => {
  it('delays each run by a random jitter of at most jitterMs, capped at half the interval', async () => {
    for (const [jitterMs, delayMax] of [
      [20_000, 20_000],
      [day, 30_000],
    ] as const) {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [a] = ensemble.coords
      const delays: number[] = []
      const job = ({ scheduledAt }: Firing) => delays.push(Date.UTC(2026, 0, 1) + ensemble.now - scheduledAt.getTime())
      a.schedule('report', { everyMs: minute }, job, { jitterMs })
      await ensemble.advance(50 * minute + delayMax)
      assert.ok(delays.length >= 50)
      assert.ok(delays.every((ms) => ms >= 0 && ms <= delayMax + 1))
      assert.ok(Math.max(...delays) - Math.min(...delays) > delayMax / 2)
    }
  })

  it('rejects a second schedule with the same name and path in one process', async () => {
    await using ensemble = await createTestEnsemble({ size: 2 })
    const [a, b] = ensemble.coords
    const job = (): void => {}
    const warningsOf = async (run: () => Promise<unknown>): Promise<number> =>
      (await warningsDuring(async () => void (await run()))).length
    const first = a.schedule('report', nightly, job)
    assert.equal(await warningsOf(async () => b.schedule('report', nightly, job)), 0)
    assert.equal(await warningsOf(async () => a.schedule('other', nightly, job)), 0)
    assert.equal(await warningsOf(async () => a.namespace('/app').schedule('report', nightly, job)), 0)
    assert.throws(() => a.namespace('/').schedule('report', nightly, () => {}), /^TypeError: .*already has a schedule/)
    await ensemble.until(first.close())
  })

  test('rejects misspelled or misplaced options with a hint', async (_, [a]) => {
    const job = (): void => {}
    // biome-ignore lint/suspicious/noExplicitAny: what JavaScript lets users write
    const schedule = (...given: unknown[]) => (a.schedule as any).call(a, ...given)
    assert.throws(() => schedule('report', nightly, job, { timezone: 'UTC' }), /'timezone'.*did you mean 'timeZone'/)
    assert.throws(
      () => schedule('report', nightly, job, { timeZone: 'Berlin' }),
      /^TypeError: unknown time zone "Berlin": use an IANA name such as 'Europe\/Berlin'$/,
    )
    assert.throws(() => schedule('report', nightly, job, { jitter: 5 }), /did you mean 'jitterMs'/)
    assert.throws(
      () => schedule('report', nightly, job, { timeoutMs: '5' }),
      /timeoutMs must be a number of milliseconds/,
    )
    assert.throws(() => schedule('report', 60_000, job), /write \{ everyMs: 60000 \}/)
    assert.throws(() => schedule('report', { everyMs: '60000' }, job), /everyMs must be a positive number, not "60000"/)
    assert.throws(() => schedule('report', { every: 5 }, job), /unknown option 'every'/)
    assert.throws(() => schedule(nightly, job), /the name argument is missing before "0 3 \* \* \*"/)
    assert.throws(() => schedule('report', job, nightly), TypeError)
    assert.throws(() => schedule('report', nightly, job, 'UTC'), /must be an object/)
  })
})

describe('a nightly job without a time zone', () => {
  it('runs once per night and warns after failover to a host in another time zone', async () => {
    const { TZ } = process.env
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = ensemble.coords
    const seen: string[] = []
    const job = ({ scheduledAt }: Firing): void => void seen.push(scheduledAt.toISOString())
    const at = async (ms: number): Promise<void> => {
      for (const coord of ensemble.coords) ensemble.jumpWallClock(coord, ms)
      await ensemble.advance(70_000)
    }
    try {
      process.env['TZ'] = 'Europe/Berlin'
      a.schedule('report', nightly, job)
      await ensemble.advance(1000)
      await at(2 * hour)
      assert.deepEqual(seen, ['2026-01-01T02:00:00.000Z'])
      process.env['TZ'] = 'UTC'
      const warnings = await warningsDuring(async () => {
        b.schedule('report', nightly, job)
        ensemble.crash(a)
        await ensemble.advance(20_000)
      })
      assert.match(String(warnings[0]?.message), /\/schedule\/report runs in the time zone Europe\/Berlin, .* uses UTC/)
      await at(hour)
      assert.equal(seen.length, 1)
      await at(23 * hour)
      assert.deepEqual(seen.slice(1), ['2026-01-02T02:00:00.000Z'])
    } finally {
      if (TZ === undefined) delete process.env['TZ']
      else process.env['TZ'] = TZ
    }
  })
})
