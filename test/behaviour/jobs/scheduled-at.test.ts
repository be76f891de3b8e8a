/** `run.scheduledAt`, the scheduled time of a repeating job. */
import assert from 'node:assert/strict'
import { advanceUntil } from '../../support/until.ts'
import { openHooks } from './group-fixture.ts'

describe('the scheduled time of a job', () => {
  it('is that of its firing, in every attempt and after retry() @slow', async () => {
    await using fixture = await openHooks()
    const { ensemble, hooks } = fixture
    const fired: Date[] = []
    hooks.schedule('report', { everyMs: 30_000 }, 'sales').on('fired', ({ scheduledAt }) => fired.push(scheduledAt))
    await advanceUntil(ensemble, () => fired.length === 1, 'the first firing')
    // The job starts late, and fails twice.
    await ensemble.advance(5000)
    const seen: (Date | undefined)[] = []
    await fixture.work((_, run) => ensemble.sleep(100).then(() => assert.ok(seen.push(run.scheduledAt) > 2)), {
      attempts: 2,
    })
    await ensemble.advance(5000)
    await ensemble.until(hooks.job('report').retry())
    await advanceUntil(ensemble, () => seen.length === 4, 'the second firing')
    const [first, second] = fired as [Date, Date]
    assert.deepEqual(seen, [first, first, first, second])
    assert.equal(second.getTime() - first.getTime(), 30_000)
  })

  it('is the latest of the missed times, and not the time of catching up @slow', async () => {
    await using fixture = await openHooks()
    const { ensemble, hooks } = fixture
    const seen: number[] = []
    await fixture.work((_, run) => seen.push(run.scheduledAt?.getTime() ?? Number.NaN))
    const schedule = hooks.schedule('report', { everyMs: 10_000 }, 'sales')
    await advanceUntil(ensemble, () => seen.length === 1, 'the first firing')
    await ensemble.until(schedule.close())
    await ensemble.advance(35_000)
    hooks.schedule('report', { everyMs: 10_000 }, 'sales').on('missed', () => {})
    await ensemble.advance(1000)
    assert.deepEqual(seen, [seen[0], (seen[0] as number) + 30_000])
  })

  it('is undefined for a submitted job', async () => {
    await using fixture = await openHooks()
    await fixture.work((_, run) => run.scheduledAt ?? 'none')
    const job = await fixture.ensemble.until(fixture.hooks.submit('once'))
    assert.equal(await fixture.ensemble.until(job.result()), 'none')
  })
})
