/** No firing starts twice, whatever the leaders' clocks show. */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import {
  completed,
  type FiringRecord,
  firstRecord,
  hasBegun,
  historyMax,
  nextOpen,
  type StoredRecord,
  withFiring,
} from '../../../../lib/recipes/schedules/schedule-record.ts'
import { timesOf } from '../../../../lib/recipes/schedules/schedule-times.ts'

const everyMs = 10
const times = timesOf({ everyMs }, undefined)

function firingOf(at: number): FiringRecord {
  const scheduledAt = new Date(at).toISOString()
  return { scheduledAt, startedAt: scheduledAt, by: 'a', outcome: 'done' }
}

/** Starts the firing that is due at `now`, if any, as a current leader does. */
function fire(stored: StoredRecord, now: number, leavesOpen: boolean, onBegin: (at: number) => void): StoredRecord {
  const record = completed(stored, times)
  const [at] = times.latest(now, 1)
  if (at === undefined || hasBegun(record, at)) return stored
  onBegin(at)
  return withFiring(record, times, firingOf(at), leavesOpen)
}

/** Starts the due firing as release 0.1.0 did, which read and wrote only `through` and `firings`. */
function fireAs010({ through, firings }: StoredRecord, now: number, onBegin: (at: number) => void): StoredRecord {
  const [at] = times.latest(now, 1)
  if (at === undefined || at <= through) return { through, firings }
  onBegin(at)
  return { through: at, firings: [...firings, firingOf(at)].slice(-historyMax) }
}

const step = fc.record({
  leavesOpen: fc.boolean(),
  /** The offset of the leader's clock from the true time. */
  errorMs: fc.oneof(fc.constant(0), fc.constant(0), fc.integer({ min: -500, max: 500 })),
  passedMs: fc.integer({ min: 0, max: 30 }),
})

describe('the stored schedule state', () => {
  it("prevents a scheduled run from starting twice, however skewed the leaders' clocks are @slow", () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
        const begun = new Set<number>()
        const onBegin = (at: number): void => {
          assert.ok(!begun.has(at), `${at} begins twice`)
          begun.add(at)
        }
        let now = 1000
        let record: StoredRecord = firstRecord(now, times)
        for (const { leavesOpen, errorMs, passedMs } of steps) {
          now += passedMs
          record = fire(record, now + errorMs, leavesOpen, onBegin)
        }
      }),
      { numRuns: 3000 },
    )
  })

  it('lets the schedule resume after a clock that was ahead is corrected, without repeating the runs that started early', () => {
    const fired: number[] = []
    const onBegin = (at: number): void => void fired.push(at)
    let record: StoredRecord = firstRecord(1000, times)
    for (const now of [1010, 1020, 5000, 5010, 1040, 1050]) record = fire(record, now, true, onBegin)
    assert.deepEqual(fired, [1010, 1020, 5000, 5010, 1040, 1050])
    const known = completed(record, times)
    assert.equal(nextOpen(known, times, 1050), 1060)
    assert.equal(nextOpen(known, times, 4990), 5020)
  })

  it('lets the schedule resume after version 0.1.0 ran it with a clock that was ahead', () => {
    const fired = [...Array.from({ length: 30 }, (_, index) => 1000 + index * everyMs), 90_000, 90_010]
    const record = fired.reduce<StoredRecord>((last, at) => fireAs010(last, at, () => {}), {
      through: 990,
      firings: [],
    })
    const known = completed(record, times)
    assert.deepEqual(
      fired.filter((at) => !hasBegun(known, at)),
      [],
    )
    assert.equal(nextOpen(known, times, 1290), 1300)
    assert.equal(nextOpen(known, times, 89_990), 90_020)
  })

  it('stays bounded in size over many runs', () => {
    let record: StoredRecord = firstRecord(1000, times)
    for (let now = 1000; now < 100_000; now += 95) record = fire(record, now, true, () => {})
    assert.ok(JSON.stringify(record).length < 4000)
  })
})

describe('cron time calculation', () => {
  const zones = ['UTC', 'Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe']
  const expressions = [
    '* * * * *',
    '30 2 * * *',
    '*/7 * * * * *',
    '15 1,2,3 * * SUN',
    '30 */3 * * *',
    '0,30 2,14 * * *',
  ]

  for (const [expression, inSpring, inAutumn] of [
    ['30 2,14 * * *', 2, 2],
    ['0 30 2,14 * * *', 2, 2],
    ['30 2,14,15 * * *', 3, 3],
    ['0,30 2,14 * * *', 3, 4],
    ['0 0,1,2,3,4,5 * * *', 5, 7],
    ['0,15,30,45 1,2,3 * * *', 8, 16],
    ['0 0-23 * * *', 23, 25],
  ] as const)
    it(`fires ${expression} ${inSpring} times on the shortest day, and ${inAutumn} times on the longest`, () => {
      const times = timesOf(expression, 'Europe/Berlin')
      const count = (midnight: string, hours: number): number =>
        times.latest(Date.parse(midnight) + hours * 3_600_000 - 1, 30).filter((at) => at >= Date.parse(midnight)).length
      assert.deepEqual([count('2026-03-28T23:00Z', 23), count('2026-10-24T22:00Z', 25)], [inSpring, inAutumn])
    })

  it('finds the same occurrences searching forwards and backwards, even across daylight saving changes @slow', () => {
    const change = fc.constantFrom(
      ...['2026-03-29', '2026-10-25', '2026-03-08', '2026-11-01', '2026-04-05'].map(Date.parse),
    )
    const around = fc.tuple(change, fc.integer({ min: -86_400_000, max: 86_400_000 }))
    fc.assert(
      fc.property(fc.constantFrom(...zones), fc.constantFrom(...expressions), around, (zone, expression, [day, ms]) => {
        const cron = timesOf(expression, zone)
        const [latest, before] = cron.latest(day + ms, 2) as [number, number]
        assert.ok(latest <= day + ms)
        assert.equal(cron.next(before), latest)
        assert.ok((cron.next(latest) as number) > day + ms)
      }),
      { numRuns: 300 },
    )
  })

  it('combines the day-of-month and day-of-week fields as cron does', () => {
    const days = (expression: string): string[] => {
      const times = timesOf(expression, 'UTC')
      const found: string[] = []
      for (let at = Date.UTC(2026, 0, 1); found.length < 9; at = times.next(at) ?? Number.NaN)
        found.push(new Date(times.next(at) ?? Number.NaN).toISOString().slice(5, 10))
      return found
    }
    const either = ['01-01', '01-02', '01-03', '01-04', '01-05', '01-06', '01-07', '01-12', '01-19']
    for (const expression of ['0 9 1-7 * 1', '0 0 9 1-7 * MON']) assert.deepEqual(days(expression), either)
    const odd = ['01-05', '01-19', '02-09', '02-23', '03-09', '03-23', '04-13', '04-27', '05-11']
    for (const expression of ['0 9 */2 * 1', '30 0 9 */2 * 1']) assert.deepEqual(days(expression), odd)
    const first = ['01-05', '02-02', '03-02', '04-06', '05-04', '06-01', '07-06', '08-03', '09-07']
    for (const expression of ['0 9 * * 1#1', '0 9 1-7 * +1']) assert.deepEqual(days(expression), first)
    assert.deepEqual(days('0 9 * * 1').slice(0, 2), ['01-05', '01-12'])
    assert.deepEqual(days('@monthly').slice(0, 2), ['02-01', '03-01'])
  })
})
