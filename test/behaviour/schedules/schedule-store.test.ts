/** A schedule's record under concurrent writes and leader changes. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { lateFollower } from '../recipes/late-follower.ts'

describe('the schedule store', () => {
  it("preserves an operator's change that races with the leader's write", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    let fired = 0
    a.schedule('report', { everyMs: 60_000 }, () => {
      fired += 1
    })
    await ensemble.advance(100)
    const { session } = a.recipeContext()
    const multi = session.multi.bind(session)
    const operator = new Operator(a)
    let isPaused = false
    session.multi = (async (...given: Parameters<typeof multi>) => {
      if (!isPaused && given[0][0]?.path === '/schedule/report/record') {
        isPaused = true
        await operator.workAction('/schedule/report', 'pauseSchedule', {})
      }
      return multi(...given)
    }) as typeof multi
    await ensemble.advance(200_000)
    assert.deepEqual([isPaused, fired], [true, 0])
  })

  it('rejects a run started by a deposed leader that still believes it is the leader @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [late, other] = await lateFollower(ensemble)
    const everyMs = 10_000
    let firedAt = 0
    late.schedule('tick', { everyMs }, () => {
      firedAt = ensemble.now
    })
    while (firedAt === 0) await ensemble.advance(100)
    const last = firedAt
    const next = other.elect('/schedule/tick/line', { onElected: () => undefined })
    await ensemble.advance(everyMs - 1000)
    const { holders } = await ensemble.until(other.lockStatus('/schedule/tick/line'))
    // The old leader will start the next firing before it learns of this deletion.
    while (ensemble.now < last + everyMs - 800) await ensemble.advance(10)
    await ensemble.until(other.delete(holders[0]?.path as string))
    await ensemble.advance(10)
    assert.equal(next.isLeader, true)
    await ensemble.advance(2 * everyMs)
    assert.equal(firedAt, last)
  })
})

describe("a schedule's time zone", () => {
  const path = '/schedule/report/record'
  afterEach(() => mock.restoreAll())

  /** Leads a schedule for three minutes in a process whose zone Intl reports as `localZone`. */
  async function lead(
    localZone: string | undefined,
    storedZone?: string,
  ): Promise<{ zone: unknown; warnings: string }> {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const coord = ensemble.coords[0].namespace('/', { valueEncoding: 'json' })
    if (storedZone !== undefined) {
      for (const parent of ['/schedule', '/schedule/report']) await ensemble.until(coord.create(parent))
      const record = { through: 0, firings: [], settled: ensemble.now, times: 'other times', zone: storedZone }
      await ensemble.until(coord.create(path, record))
    }
    const resolved = new Intl.DateTimeFormat().resolvedOptions()
    mock.method(Intl.DateTimeFormat.prototype, 'resolvedOptions', () => ({ ...resolved, timeZone: localZone }))
    const emitWarning = mock.method(process, 'emitWarning', () => undefined)
    let firings = 0
    const failures: unknown[] = []
    coord.schedule('report', '* * * * *', () => void firings++).on('failed', (error) => failures.push(error))
    await ensemble.advance(180_000)
    assert.deepEqual(failures, [])
    assert.ok(firings >= 2, `${firings} firings`)
    const { data } = await ensemble.until(coord.getData<{ zone?: string }>(path))
    return { zone: data?.zone, warnings: emitWarning.mock.calls.map((call) => String(call.arguments[0])).join('\n') }
  }

  for (const invalid of ['Etc/Unknown', 'GMT+03:00', undefined]) {
    it(`is not stored if the leader's local zone is invalid (${invalid})`, async () => {
      assert.deepEqual(await lead(invalid), { zone: undefined, warnings: '' })
    })

    it(`is read from the stored record if the leader's local zone is invalid (${invalid})`, async () => {
      const { zone, warnings } = await lead(invalid, 'Asia/Tokyo')
      assert.equal(zone, 'Asia/Tokyo')
      assert.match(warnings, /in the time zone Asia\/Tokyo/)
    })
  }

  for (const [stored, expected] of [
    ['Etc/Unknown', 'UTC'],
    ['GMT+03:00', 'UTC'],
    ['Europe/Added_Later', 'Europe/Added_Later'],
  ]) {
    it(`is stored as ${expected}, with a warning but no failure, if the previously stored zone ${stored} is unknown`, async () => {
      const { zone, warnings } = await lead('UTC', stored)
      assert.equal(zone, expected)
      assert.ok(warnings.includes(`does not know the stored zone ${stored}`), warnings)
    })
  }
})
