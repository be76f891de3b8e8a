/** Checks the node-cron example and the table of clock changes in docs/guides/schedules.md. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { timesOf } from '../../../lib/recipes/schedules/schedule-times.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { snippetOf, textOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { advanceUntil } from '../../support/until.ts'

const page = 'docs/guides/schedules.md'

describe('the page on schedules', () => {
  it('runs a node-cron task once for three members', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    // node-cron has a copy for each module system, and the example loads it with `import()`.
    const { default: cron } = await import('node-cron')
    const writeReport = mock.fn()
    // node-cron's coordinator is global, so the members reach the same firing one after another.
    for (const coord of ensemble.coords) {
      mock.timers.enable({ apis: ['Date', 'setTimeout'], now: new Date(2026, 0, 1, 2, 59, 59).getTime() })
      try {
        await runSnippet(snippetOf(page, 'Using another scheduler'), { coord, writeReport })
        const ended = mock.fn()
        for (const task of cron.getTasks().values())
          for (const event of ['execution:finished', 'execution:skipped'] as const) task.on(event, ended)
        mock.timers.tick(1000)
        const advance = (ms: number): Promise<void> => ensemble.advance(ms).then(() => mock.timers.tick(1))
        await advanceUntil({ advance }, () => ended.mock.callCount() > 0, 'the task runs or is skipped')
      } finally {
        for (const task of cron.getTasks().values()) await task.destroy()
        cron.setRunCoordinator(undefined)
        mock.timers.reset()
      }
    }
    assert.equal(writeReport.mock.callCount(), 1)
  })

  it('lists the firings on the days when the clocks change', () => {
    const timeZone = 'Europe/Berlin'
    const format = new Intl.DateTimeFormat('en-GB', { timeZone, timeStyle: 'short' })
    const rows = [...textOf(page).matchAll(/^\| `(30 .*?)` \| .*? \| (.*?) \| (.*?) \|$/gm)]
    assert.equal(rows.length, 3)
    for (const [, expression = '', ...cells] of rows) {
      const times = timesOf(expression, timeZone)
      const days = ['2026-03-28T22:00Z', '2026-10-24T22:00Z'].map(Date.parse).map((start) => {
        const firings: string[] = []
        for (let at = times.next(start); at !== undefined && at < start + 86_400_000; at = times.next(at))
          firings.push(format.format(at).replace(/^0/, ''))
        return firings
      })
      assert.deepEqual(
        days,
        cells.map((cell) => cell.match(/\d+:\d+/g)),
        expression,
      )
    }
  })
})
