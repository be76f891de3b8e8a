/** A holder can fence its last save during a planned stop, but not once it is lost. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Coord } from '../../../lib/index.ts'
import { fenceHeaders, type Held, sqlGuard } from '../../../lib/recipes/index.ts'
import { collectWarnings } from '../../support/warnings.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const open = () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
const test = testWith(open, 'coords')
type Ensemble = Awaited<ReturnType<typeof open>>
type Work = (held: Held) => Promise<unknown>
type Stop = () => Promise<unknown>

function canFence(held: Held): boolean {
  const [sql, http] = [sqlGuard, fenceHeaders].map((fence) => {
    try {
      return Boolean(fence(held))
    } catch (error) {
      assert.equal(Object(error).code, 'COORD_LOCK_LOST')
      return false
    }
  })
  assert.equal(sql, http)
  return sql as boolean
}

async function partition(coord: Coord<unknown>, work: Work) {
  await coord.workers('/work').partition({ x: 1 })
  return coord.workers('/work').work((_, run) => work(run))
}

/** Each starts the work, and resolves with its planned stop. */
const holders: Record<string, (coord: Coord<unknown>, work: Work) => Promise<Stop>> = {
  'a partition that moves': (coord, work) => partition(coord, work).then((worker) => () => worker.drain()),
  'a partition that is dropped': (coord, work) =>
    partition(coord, work).then(() => () => coord.workers('/work').partition({})),
  'a partition whose worker closes': (coord, work) => partition(coord, work).then((worker) => () => worker.close()),
  'a partition whose client closes': (coord, work) => partition(coord, work).then(() => () => coord.close()),
  'a job whose worker closes': async (coord, work) => {
    await coord.jobs('work').submit(1)
    const worker = await coord.jobs('work').work((_, run) => work(run))
    return () => worker.close()
  },
  'a leader that resigns': async (coord, work) => {
    const singleton = coord.singleton('work', work)
    return () => singleton.resign()
  },
  'a leader whose client closes': async (coord, work) => {
    coord.singleton('work', work)
    return () => coord.close()
  },
  'a firing whose client closes': (coord, work) => {
    coord.schedule('work', { everyMs: 500 }, (firing) => work(firing as never))
    return Promise.resolve(() => coord.close())
  },
  'a lock whose client closes': async (coord, work) => {
    coord.withLock('/work', work).catch(() => {})
    return () => coord.close()
  },
}

/** Starts the holder, and resolves once its planned stop has aborted its signal. Its function then runs `last`. */
async function stopping(ensemble: Ensemble, kind: string, last: Work): Promise<Held> {
  let first: Held | undefined
  const work: Work = async (held) => {
    first ??= held
    await once(held.signal, 'abort')
    if (held === first) await last(held)
  }
  const stop = await ensemble.until(holders[kind]?.(ensemble.coords[0], work) as Promise<Stop>)
  await ensemble.advance(1000)
  const aborted = once((first as Held).signal, 'abort')
  stop().catch(() => {})
  await ensemble.until(aborted)
  return first as Held
}

describe('the last save @slow', () => {
  for (const kind of Object.keys(holders)) {
    test(`of ${kind} can be fenced until the function has settled`, async (ensemble) => {
      const held = await stopping(ensemble, kind, () => ensemble.sleep(300))
      await ensemble.advance(200)
      await ensemble.until(ensemble.coords[1].multi([{ type: 'create', path: '/saved' }], { ifHeld: held }))
      assert.deepEqual([held.held, canFence(held)], [false, true])
      await ensemble.advance(200)
      assert.equal(canFence(held), false)
    })

    const losses: Record<string, (ensemble: Ensemble, held: Held) => Promise<unknown>> = {
      'is cut off': (ensemble) => {
        ensemble.partition([ensemble.coords[0]], ensemble.coords.slice(1))
        return ensemble.advance(10_000)
      },
      'is deleted': (ensemble, held) =>
        ensemble.until(ensemble.coords[1].delete(held.path)).then(() => ensemble.advance(100)),
      'takes too long': (ensemble) => ensemble.advance(32_000),
    }
    for (const [loss, lose] of Object.entries(losses))
      test(`of ${kind} is refused if it ${loss}`, async (ensemble) => {
        using _ = collectWarnings()
        const held = await stopping(ensemble, kind, () => new Promise(() => {}))
        await lose(ensemble, held)
        assert.equal(canFence(held), false)
      })

    if (kind.includes('job') || kind.includes('lock')) continue
    const failures = [
      new Error('the disk is full'),
      new Error('Transaction has been aborted.'),
      Object.assign(new Error('the table is throttled'), { name: 'TransactionCanceledException' }),
    ]
    for (const failure of failures)
      test(`of ${kind} is reported if it fails with ${failure}`, async (ensemble, coords) => {
        using warnings = collectWarnings(coords)
        await stopping(ensemble, kind, () => Promise.reject(failure))
        await ensemble.advance(1000)
        assert.deepEqual(
          warnings.map(({ text }) => text.includes(failure.message)),
          [true],
        )
      })

    const aborts: Record<string, (reason: unknown) => unknown> = {
      'the reason': (reason) => reason,
      'an AbortError': () => AbortSignal.abort().reason,
      'wrapped reasons': (cause) => new AggregateError([new Error('cannot read', { cause })]),
      "a library's own error": () => Object.assign(new Error('canceled'), { name: 'CanceledError' }),
    }
    for (const [what, errorFor] of Object.entries(aborts))
      test(`of ${kind} is not reported if it throws ${what}`, async (ensemble, coords) => {
        using warnings = collectWarnings(coords)
        await stopping(ensemble, kind, ({ signal }) => Promise.reject(errorFor(signal.reason) as Error))
        await ensemble.advance(1000)
        assert.deepEqual(warnings, [])
      })
  }

  test('of each partition is reported, although an earlier one has failed in the same way', async (ensemble, [a]) => {
    using warnings = collectWarnings([a])
    const workers = a.workers('/work')
    await ensemble.until(workers.partition({ x: 1, y: 2 }))
    const work = (_: unknown, { signal }: Held) => once(signal, 'abort').then(() => assert.fail('the disk is full'))
    await ensemble.until(workers.work(work, { capacity: 2 }))
    for (const kept of [{ y: 2 }, {}]) {
      await ensemble.advance(60_000)
      await ensemble.until(workers.partition(kept))
    }
    await ensemble.advance(1000)
    assert.deepEqual(
      warnings.map(({ text }) => /partition (\S+)/.exec(text)?.[1]),
      ['k-x', 'k-y'],
    )
  })

  test('of a cancelled job is refused', async (ensemble, [a, b]) => {
    let held: Held | undefined
    await ensemble.until(
      a.jobs('work').work((_, run) => {
        held = run
        return ensemble.sleep(2000)
      }),
    )
    const job = await ensemble.until(b.jobs('work').submit(1))
    await ensemble.advance(500)
    await ensemble.until(job.cancel())
    await ensemble.advance(100)
    assert.equal(canFence(held as Held), false)
  })
})
