/** Which due firings survive a deploy that edits their schedule. */
import assert from 'node:assert/strict'
import type { ScheduleOptions, ScheduleTimes } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]

interface Edit {
  /** By default, the old version fires daily at 03:00. */
  readonly from?: ScheduleTimes
  readonly to: ScheduleTimes
  readonly options?: ScheduleOptions
  /** When the old version stops and the new one starts, relative to 03:00. */
  readonly down: readonly [number, number]
  readonly isJob?: boolean
  /** Whether the new version restarts at once, and then runs for another 20 minutes. */
  readonly restarts?: boolean
  readonly events: string
}

const twice = '0 3,15 * * *'
const all = { missed: 'all', lateMs: hour } as const
const edits: Readonly<Record<string, Edit>> = {
  'keeps a firing of both expressions': { to: twice, down: [-minute, minute], events: '03:00' },
  'keeps it for a repeating job': { to: twice, isJob: true, down: [-minute, minute], events: '03:00' },
  'keeps it for an interval': { to: { everyMs: hour }, down: [-minute, minute], events: '03:00' },
  'keeps it in another zone': {
    to: '0 12 * * *',
    options: { timeZone: 'Asia/Tokyo' },
    down: [-minute, minute],
    events: '03:00',
  },
  'keeps it just within lateMs': { to: twice, down: [-minute, hour - 1000], events: '03:00' },
  'drops it just after lateMs': { to: twice, options: all, down: [-minute, hour + 1000], events: '' },
  'drops it once the new expression has had a later firing': {
    to: '*/5 * * * *',
    options: all,
    down: [-minute, 11 * minute],
    events: '',
  },
  'keeps it for the next leader during its jitter': {
    to: twice,
    options: { jitterMs: 15 * minute },
    down: [-minute, 1000],
    restarts: true,
    events: '03:00',
  },
  'does not leave the past of the new expression to the next leader': {
    to: '0,5 3 * * *',
    options: all,
    down: [-minute, 6 * minute],
    restarts: true,
    events: '',
  },
  'keeps only the latest of several common firings': {
    from: '*/10 3 * * *',
    to: '*/5 3 * * *',
    options: all,
    down: [-minute, 11 * minute],
    events: '03:10',
  },
  'drops a firing that only one expression has': {
    to: '1 3 * * *',
    options: all,
    down: [-minute, 2 * minute],
    events: '',
  },
  'neither repeats a firing nor runs its own past': {
    to: '*/5 * * * *',
    options: all,
    down: [minute, 21 * minute],
    events: '03:00',
  },
  'drops the backlog before a timely firing': {
    to: twice,
    options: all,
    down: [-minute, 7 * day + minute],
    events: '03:00',
  },
  'waits for its time if it is a repeating job that was off': {
    to: twice,
    isJob: true,
    down: [-minute, 30 * day + 9 * hour],
    events: '',
  },
  ...Object.fromEntries(
    (['skip', 'once', 'all'] as const).map((missed): [string, Edit] => [
      `neither runs nor reports a stale firing with '${missed}'`,
      { to: twice, options: { missed }, down: [-minute, 7 * day + 9 * hour], events: '' },
    ]),
  ),
}

describe('an edited schedule', () => {
  for (const [title, { from = '0 3 * * *', to, options, down, isJob, restarts, events }] of Object.entries(edits))
    it(title, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const seen: string[] = []
      const setClock = (ms: number): void =>
        ensemble.jumpWallClock(coord, Date.parse('2040-01-01T03:00Z') + ms - coord.recipeContext().clock.wallNow())
      async function run(times: ScheduleTimes, own?: ScheduleOptions, untilMs?: number): Promise<void> {
        const schedule = isJob
          ? coord.jobs('mails').schedule('report', times, 1, { timeZone: 'UTC' })
          : coord.schedule('report', times, () => {}, { timeZone: 'UTC', ...own })
        schedule.on('fired', ({ scheduledAt }) => seen.push(scheduledAt.toISOString().slice(11, 16)))
        schedule.on('missed', () => seen.push('missed'))
        await ensemble.advance(500)
        if (untilMs !== undefined) setClock(untilMs)
        await ensemble.advance(11_000)
        await ensemble.until(schedule.close())
      }
      setClock(-2 * minute)
      await run(from, {}, down[0])
      setClock(down[1])
      await run(to, options)
      if (restarts) await run(to, options, down[1] + 20 * minute)
      assert.equal(seen.join(), events)
    })

  it('does not run a firing from before the schedule existed', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const [coord] = ensemble.coords
    ensemble.jumpWallClock(coord, Date.parse('2040-01-01T03:00:05Z') - coord.recipeContext().clock.wallNow())
    let runs = 0
    for (const times of ['0 3 * * *', twice]) {
      const schedule = coord.schedule('report', times, () => void runs++, { timeZone: 'UTC' })
      await ensemble.advance(15_000)
      await ensemble.until(schedule.close())
    }
    assert.equal(runs, 0)
  })
})
