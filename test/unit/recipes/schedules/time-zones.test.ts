import assert from 'node:assert/strict'
import { timesNamed, timesOf } from '../../../../lib/recipes/schedules/schedule-times.ts'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'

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
