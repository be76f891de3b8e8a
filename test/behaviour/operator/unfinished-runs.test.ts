/** Operators see that a scheduled run has no outcome. */
import assert from 'node:assert/strict'
import { troublesOf } from '../../../adapters/operator/browser/troubles.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { advanceUntil } from '../../support/until.ts'

describe('the last run of a schedule @slow', () => {
  for (const [what, times, hasStandby, crashes, expected] of [
    ['is running', '0 3 29 2 *', true, false, undefined],
    ['was killed, and another process has taken over', '0 3 29 2 *', true, true, 'interrupted'],
    ['was killed in the only process', '0 3 29 2 *', false, true, 'interrupted'],
    ['holds up the next', { everyMs: 30_000 }, true, false, 'overdue'],
  ] as const)
    it(`is reported as ${expected ?? 'normal'} if it ${what}`, () =>
      warningsDuring(async () => {
        await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
        const [watcher, runner, standby] = ensemble.coords
        const operator = new Operator(watcher)
        let hasStarted = false
        runner.schedule('report', times, () => new Promise(() => (hasStarted = true)))
        await ensemble.advance(1000)
        if (hasStandby) standby.schedule('report', times, () => {})
        await ensemble.until(operator.workAction('/schedule/report', 'runSchedule'))
        await advanceUntil(ensemble, () => hasStarted, 'the run')
        if (crashes) ensemble.crash(runner)
        await ensemble.advance(120_000)
        const work = await ensemble.until(operator.work())
        const [schedule] = work.schedules
        assert.deepEqual([schedule?.firings.at(-1)?.outcome, schedule?.unfinished], ['running', expected])
        assert.equal(schedule?.firings.at(-1)?.state, expected === 'interrupted' ? 'unknown' : 'running')
        const shown = JSON.stringify(troublesOf(work))
        assert.equal(/outcome of the last run is unknown/.test(shown), expected === 'interrupted')
        if (!crashes) ensemble.crash(runner)
      }))
})
