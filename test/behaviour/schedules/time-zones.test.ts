import assert from 'node:assert/strict'
import { timesNamed, timesOf } from '../../../lib/recipes/schedules/schedule-times.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('the timeZone option', () => {
  it('rejects an abbreviation with the zone that it stands for, and a blank zone', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    for (const [timeZone, message] of [
      ['BST', /'BST' is an abbreviation.*Asia\/Dhaka/],
      ['est', /abbreviation/],
      ['CET', /abbreviation/],
      ['', /unknown time zone ""/],
      [' ', /unknown time zone/],
      [null as unknown as string, /unknown time zone null/],
    ] as const) {
      const error = { name: 'TypeError', message }
      assert.throws(() => coord.schedule('report', '0 9 * * *', () => {}, { timeZone }), error)
      assert.throws(() => coord.jobs('mails').schedule('digest', '0 9 * * *', 1, { timeZone }), error)
    }
  })

  it('accepts UTC and the aliases of IANA zones', () => {
    const hours = { UTC: 9, utc: 9, GMT: 9, 'Etc/GMT+3': 12, Japan: 0, 'US/Eastern': 14, EST5EDT: 14, 'Europe/Kyiv': 7 }
    for (const [zone, hour] of Object.entries(hours))
      assert.equal(timesOf('0 9 * * *', zone).next(Date.UTC(2027, 0, 1) - 1), Date.UTC(2027, 0, 1, hour), zone)
  })

  it('does not apply its rules to a stored schedule', () => {
    for (const times of [timesNamed('0 9 * * * CET', undefined), timesNamed('0 9 * * *', 'CET')])
      assert.equal(times?.next(Date.UTC(2027, 0, 1)), Date.UTC(2027, 0, 1, 8))
  })
})

describe('a clock change at midnight', () => {
  const hour = 3_600_000
  const changes = [
    ['America/Nuuk', '2025-03-30T01:00Z'],
    ['America/Nuuk', '2024-10-27T01:00Z'],
    ['America/Santiago', '2024-09-08T04:00Z'],
    ['America/Santiago', '2024-04-07T03:00Z'],
    ['America/Havana', '2024-11-03T05:00Z'],
    ['Asia/Dhaka', '2009-06-19T17:00Z'],
    ['Asia/Pyongyang', '2018-05-04T15:00Z'],
  ] as const

  for (const [zone, at] of changes)
    it(`neither drops nor repeats a daily firing in ${zone} at ${at}`, () => {
      for (const expression of ['0 23 * * *', '59 59 23 * * *', '45 23-23 * * *', '0 0 * * *', '30 0 * * *']) {
        const times = timesOf(expression, zone)
        const firings = [times.next(Date.parse(at) - 60 * hour) as number]
        while (firings.length < 5) {
          const next = times.next(firings[0] as number) as number
          assert.ok(Math.abs(next - (firings[0] as number) - 24 * hour) <= hour, `${expression} ${next}`)
          firings.unshift(next)
        }
        for (const [index, firing] of firings.entries()) {
          assert.equal(times.next(firing - 1), firing)
          for (const count of [1, 2, 3].filter((wanted) => index + wanted <= firings.length))
            assert.deepEqual(times.latest(firing, count), firings.slice(index, index + count), expression)
        }
      }
    })

  it('fires once, at midnight, for the times that it skips on a matching day', () => {
    const midnight = Date.parse('2025-03-30T01:00Z')
    const firesAtMidnight = (expression: string): boolean => {
      const times = timesOf(expression, 'America/Nuuk')
      const isNext = times.next(midnight - 1) === midnight
      assert.equal(times.latest(midnight, 3).filter((at) => at === midnight).length, Number(isNext), expression)
      return isNext
    }
    assert.ok(['30 23 * * 6', '0,30 23 * * *', '30 11,23 * * *', '0 30 23 29 3 * 2025'].every(firesAtMidnight))
    assert.ok(!['30 23 * * 0', '*/30 23 * * *', '30 22 * * *'].some(firesAtMidnight))
    assert.equal(timesOf('30 23 29 3 *', 'America/Nuuk').next(Date.UTC(2024, 6)), midnight)
  })
})
