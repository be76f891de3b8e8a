/** A retry or a suspension abandons the code that awaits a durable call, so that code must hold no lock. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'

const open = () => createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
const test = testWith(open, 'coords')
type Work = (coord: Coord<unknown>, run: JobRun) => Promise<unknown>

async function resultOf(ensemble: Awaited<ReturnType<typeof open>>, work: Work, attempts = 1): Promise<unknown> {
  const [coord] = ensemble.coords
  const worker = await ensemble.until(coord.jobs('transfers').work((_, run) => work(coord, run), { attempts }))
  worker.on('failed', () => {})
  const job = await ensemble.until(coord.jobs('transfers').submit(1))
  return ensemble.until(job.result(), 60_000)
}

const mistakes: Record<string, Work> = {
  'a step': (coord, run) => coord.withLock('/ann', () => run.step('book', () => assert.fail('the step has started'))),
  'a sleep': (coord, run) => coord.withLock('/ann', async () => run.sleep('book', 1000)),
  'a later wait': (coord, run) => coord.withLock('/ann', () => coord.exists('/').then(() => run.waitFor('book'))),
  'a step in runOnce': (coord, run) => coord.runOnce('/ann', () => run.step('book', () => {})),
  'a returned child': (coord, run) => coord.withLock('/ann', () => run.child('book', coord.jobs('mails'), 1)),
  'a child that an async function returns': (coord, run) =>
    coord.withLock('/ann', async () => run.child('book', coord.jobs('mails'), 1)),
  'awaiting an earlier wait': (coord, run) => {
    const booked = run.waitFor('book')
    return coord.withLock('/ann', async () => void (await booked))
  },
}

describe("a durable call inside a lock's callback", () => {
  for (const [mistake, work] of Object.entries(mistakes))
    test(`fails the job for ${mistake}, and frees the lock`, async (ensemble) => {
      await assert.rejects(resultOf(ensemble, work), /cannot wait for "book" inside the callback of a lock/)
      assert.equal((await ensemble.until(ensemble.coords[0].lockStatus('/ann'))).isHeld, false)
    })

  test('may be a child that nothing awaits', async (ensemble) => {
    await resultOf(ensemble, (coord, run) =>
      coord.withLock('/ann', () => void run.child('mail', coord.jobs('mails'), 1).catch(() => {})),
    )
    assert.equal((await ensemble.until(ensemble.coords[0].jobs('mails').list('waiting'))).length, 1)
  })

  test('may follow the callback, even in a promise that the callback has begun', async (ensemble) => {
    const result = await resultOf(ensemble, async (coord, run) => {
      const { later } = await coord.withLock('/ann', () => ({
        later: ensemble.sleep(500).then(() => run.step('book', () => 'booked')),
      }))
      return later
    })
    assert.equal(result, 'booked')
  })

  test('is retried if the lock is inside a step', async (ensemble) => {
    let calls = 0
    const book = (): number => (++calls === 1 ? assert.fail('conflict') : calls)
    const work: Work = (coord, run) => run.step('outer', () => coord.withLock('/ann', () => run.step('book', book)))
    assert.equal(await resultOf(ensemble, work, 3), 2)
  })

  for (const ending of ['cancel', 'close'])
    test(`frees a lock inside a step if a ${ending} interrupts its sleep`, async (ensemble) => {
      const [coord] = ensemble.coords
      const work = (_: unknown, run: JobRun): Promise<void> =>
        run.step('outer', () => coord.withLock('/ann', () => run.sleep('book', 3_600_000)))
      const worker = await ensemble.until(coord.jobs('transfers').work(work))
      const job = await ensemble.until(coord.jobs('transfers').submit(1))
      await ensemble.advance(2000)
      assert.equal((await ensemble.until(coord.lockStatus('/ann'))).isHeld, true)
      await ensemble.until<unknown>(ending === 'cancel' ? job.cancel() : worker.close(), 60_000)
      await ensemble.advance(2000)
      assert.equal((await ensemble.until(coord.lockStatus('/ann'))).isHeld, false)
    })
})
