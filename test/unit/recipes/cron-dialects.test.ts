import assert from 'node:assert/strict'
import { timesOf } from '../../../lib/recipes/schedules/schedule-times.ts'

describe('a cron expression from Quartz', () => {
  for (const line of ['0 0 12 ? * 2 *', '0 15 10 ? * 6L *', '0 30 17 ? * 2#3 2026', ' 0 0 8 ? * MON,4 *\r'])
    it(`is rejected with a year and a numeric weekday: ${JSON.stringify(line)}`, () => {
      assert.throws(() => timesOf(line, 'UTC'), { name: 'TypeError', message: /Quartz.*name the weekdays/ })
    })

  for (const line of ['0 0 8 ? * 1', '0 0 8 ? * MON *', '0 0 8 ? * MON#2 *', '0 0 8 * * 1 *'])
    it(`fires on Monday if it is unambiguous or may be Spring's: ${line}`, () => {
      assert.equal(new Date(timesOf(line, 'UTC').next(0) ?? Number.NaN).getUTCDay(), 1)
    })
})
