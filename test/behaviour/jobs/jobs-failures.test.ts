/** How workers report failures and warnings. */
import assert from 'node:assert/strict'
import { textOfError } from '../../../lib/api/errors/error-text.ts'
import type { Coord } from '../../../lib/index.ts'
import { emitWarning, setWarningHandler, type Warning } from '../../../lib/system/warnings.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { textOf } from '../../repo/docs/pages.ts'
import { warningsDuring } from '../../support/uncaught.ts'

const kinds = {
  job: (coord: Coord<unknown>, attempts: number) => ({
    submit: () => coord.jobs('work').submit(1),
    work: (fn: () => unknown) => coord.jobs('work').work(fn, { attempts }),
  }),
  task: (coord: Coord<unknown>, attempts: number) => ({
    submit: () => coord.workers('/work', { attempts }).submit(1),
    work: (fn: () => unknown) => coord.workers('/work', { attempts }).work(fn),
  }),
}

for (const [kind, queueOf] of Object.entries(kinds))
  describe(`a ${kind} worker @slow`, () => {
    for (const attempts of [1, 2])
      it(`emits one failed event for a crash and for each error, with attempts: ${attempts}`, async () => {
        await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', seed: 1 })
        const [doomed, survivor] = ensemble.coords
        await ensemble.until(queueOf(doomed, attempts).work(() => new Promise(() => {})))
        await ensemble.until<unknown>(queueOf(survivor, attempts).submit())
        await ensemble.advance(1000)
        const worker = await ensemble.until(queueOf(survivor, attempts).work(() => Promise.reject(new Error('no'))))
        const events: unknown[] = []
        worker.on('failed', (error, _id, attempt, isPermanent) =>
          events.push([/ended during/.test(String(error)), attempt, isPermanent]),
        )
        ensemble.crash(doomed)
        await ensemble.advance(60_000)
        assert.deepEqual(
          events,
          attempts === 1
            ? [[true, 1, true]]
            : [
                [true, 1, false],
                [false, 2, true],
              ],
        )
      })
  })

describe('a failed job', () => {
  it('does not count interrupted runs as failures, and keeps the cause and stack of its error', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const mails = ensemble.coords[0].jobs('mails')
    await ensemble.until(mails.submit(1))
    const first = await ensemble.until(
      mails.work((_, { signal }) => new Promise((_, end) => signal.addEventListener('abort', end))),
    )
    await ensemble.advance(1000)
    await ensemble.until(first.close())
    const seen: unknown[] = []
    const worker = await ensemble.until(
      mails.work(
        async (_, { attempt, failures }) => {
          seen.push([attempt, failures])
          await ensemble.sleep(100)
          throw new TypeError('fetch failed', { cause: new Error('ECONNREFUSED') })
        },
        { attempts: 2 },
      ),
    )
    worker.on('failed', (_error, _id, attempt, isPermanent) => seen.push([attempt, isPermanent]))
    await ensemble.advance(5000)
    assert.deepEqual(seen, [
      [2, 0],
      [1, false],
      [3, 1],
      [2, true],
    ])
    const [letter] = await ensemble.until(mails.failed())
    assert.equal(letter?.error, 'TypeError: fetch failed, caused by Error: ECONNREFUSED')
    assert.match(letter?.stack ?? '', /Caused by: Error: ECONNREFUSED\n\s+at /)
  })

  it('describes aggregate errors, cyclic causes and values that are not errors', () => {
    assert.match(textOfError(new Error('x'.repeat(5000), { cause: 'why' })).slice(0, 1000), /caused by why$/)
    const cyclic = new Error('a')
    cyclic.cause = new Error('b', { cause: cyclic })
    assert.deepEqual([new AggregateError([new Error('a'), 'b']), cyclic, { status: 503 }].map(textOfError), [
      'AggregateError [Error: a; b]',
      'Error: a, caused by Error: b',
      '{ status: 503 }',
    ])
  })

  it('includes the codes of causes, unless their messages do', () => {
    const coded = (message: string, code: unknown) => Object.assign(new Error(message), { code })
    const errors = [
      new TypeError('fetch failed', { cause: coded('other side closed', 'UND_ERR_SOCKET') }),
      new TypeError('fetch failed', { cause: coded('connect ECONNREFUSED', 'ECONNREFUSED') }),
      new Error('no insert: duplicate key', { cause: coded('duplicate key', 23_505) }),
      new AggregateError([coded('too slow', 'ETIMEDOUT')]),
    ]
    assert.deepEqual(errors.map(textOfError), [
      'TypeError: fetch failed, caused by Error: other side closed (UND_ERR_SOCKET)',
      'TypeError: fetch failed, caused by Error: connect ECONNREFUSED',
      'Error: no insert: duplicate key (23505)',
      'AggregateError [Error: too slow (ETIMEDOUT)]',
    ])
  })
})

describe('setWarningHandler()', () => {
  afterEach(() => setWarningHandler(undefined))

  it('receives a warning with its code, in place of the process', async () => {
    const received: Warning[] = []
    setWarningHandler((warning) => received.push(warning))
    const printed = await warningsDuring(async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      await ensemble.until(ensemble.coords[0].jobs('mails').submit(1))
      await ensemble.advance(61_000)
    })
    assert.deepEqual([received.map(({ code }) => code), printed], [['COORD_WARN_NO_WORKERS'], []])
  })

  const failing = {
    throws: () => assert.fail('the log is closed'),
    rejects: async () => assert.fail('the log is closed'),
  }
  for (const [how, handler] of Object.entries(failing))
    it(`prints the warning and the error of a handler that ${how}`, async () => {
      setWarningHandler(handler as () => void)
      const printed = await warningsDuring(async () => emitWarning('COORD_WARN_QUOTA', 'too many nodes', 'advice'))
      assert.deepEqual(
        printed.map(({ message }) => message),
        ['too many nodes'],
      )
      assert.match(printed[0]?.detail ?? '', /^advice\nThe warning handler failed: .*the log is closed/)
    })

  it('has every code in the manual', () => {
    const codesIn = (file: string) => [...new Set(textOf(file).match(/COORD_WARN_\w+/g))].sort()
    assert.deepEqual(codesIn('docs/reference/warnings.md'), codesIn('lib/system/warnings.ts'))
  })
})
