import assert from 'node:assert/strict'
import { timesOf } from '../../../../lib/recipes/schedules/schedule-times.ts'

describe('cron expression parsing', () => {
  for (const aws of ['0 12 * * ? *', 'cron(0 12 * * * *)', '15 10 ? * 2-6 *', '0 8 ? * 2#1 *', '0 9 1 3 * 2028'])
    it(`rejects the AWS-style expression ${aws}, and says what to change`, () => {
      for (const zone of [undefined, 'UTC'])
        assert.throws(() => timesOf(aws, zone), { name: 'TypeError', message: /omit the year, and name the weekdays/ })
    })

  it('does not mistake a standard expression with ? as the day or weekday for AWS syntax', () => {
    for (const expression of ['0 0 12 * * ?', '0 0 12 ? * FRI', '0 12 * * ?'])
      assert.equal(timesOf(expression, 'UTC').next(Date.UTC(2027, 0, 1)), Date.UTC(2027, 0, 1, 12))
  })
})
