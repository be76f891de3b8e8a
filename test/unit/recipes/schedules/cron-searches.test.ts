/** Searching a cron expression for run times is slow, so schedules share the results. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { timesOf } from '../../../../lib/recipes/schedules/schedule-times.ts'

describe('the times of a cron expression', () => {
  afterEach(() => mock.restoreAll())

  it('are the same for every millisecond of a second, in any order of the queries', () => {
    const times = timesOf('*/2 * * * * *', 'Asia/Tokyo')
    for (const at of [
      10_000,
      10_999,
      9999,
      11_000,
      ...Array.from({ length: 30 }, (_, index) => 50_000 - 700 * index),
    ]) {
      const last = at - (at % 2000)
      assert.equal(times.next(at), last + 2000)
      for (const count of [1, 2, 3])
        assert.deepEqual(times.latest(at, count), [last, last - 2000, last - 4000].slice(0, count))
    }
  })

  it('need no formatter for a time zone and a search that are already known', () => {
    const first = timesOf('0 3 * * *', 'Asia/Tokyo')
    const next = first.next(1_700_000_000_000)
    const formatters = mock.method(Intl, 'DateTimeFormat')
    const dates = mock.method(Date.prototype, 'getTime')
    const second = timesOf('0 3 * * *', 'Asia/Tokyo')
    assert.equal(second.next(1_700_000_000_500), next)
    assert.deepEqual([second, formatters.mock.callCount(), dates.mock.callCount()], [first, 0, 0])
  })

  it('are repeated after the program has changed its time zone', () => {
    const { TZ } = process.env
    const nextIn = (zone: string): number | undefined => {
      process.env['TZ'] = zone
      return timesOf('0 3 * * *', undefined).next(Date.UTC(2027, 0, 1))
    }
    try {
      assert.deepEqual([nextIn('UTC'), nextIn('Europe/Berlin')], [Date.UTC(2027, 0, 1, 3), Date.UTC(2027, 0, 1, 2)])
    } finally {
      if (TZ === undefined) delete process.env['TZ']
      else process.env['TZ'] = TZ
    }
  })
})
