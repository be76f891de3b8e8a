/** Mistakes that the compiler does not always catch. */

import assert from 'node:assert/strict'
import { type EventEmitter, once } from 'node:events'
import { mock } from 'node:test'
import { setWarningHandler, type Warning, type WarningCode } from '../../../lib/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const nothing = () => {}

async function parse(value: unknown): Promise<number> {
  if (typeof value !== 'number') throw new TypeError('not a number')
  return value
}

describe('a mistake that compiles', () => {
  const warnings: Warning[] = []
  const takeWarnings = (wanted: WarningCode): string[] =>
    warnings.splice(0).flatMap(({ code, message }) => (code === wanted ? message : []))
  beforeEach(() => setWarningHandler((warning) => warnings.push(warning)))
  afterEach(() => setWarningHandler(undefined))

  it('a listener for an unknown event warns once per object, and is still registered', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const emitters: [object, string][] = [
      [coord, 'state'],
      [coord.member, 'role, leader, members, warning, progress'],
      [coord.openSession(), 'state'],
      [coord.jobs('mails').work(nothing), 'failed'],
      [coord.schedule('daily', { everyMs: 86_400_000 }, nothing), 'fired, missed, failed'],
      [coord.elect('/leader', nothing), 'elected, ended, failed'],
      [coord.group('/team').join(), 'joined, left, updated'],
      [coord.cache('/limit'), 'change, invalid'],
      [coord.treeCache('/flags'), 'update, change, invalid'],
      [coord.services.watch('api'), 'added, removed, updated, change'],
      [coord.names('/names').watch('primary'), 'change'],
    ]
    for (const [opening, events] of emitters) {
      const emitter = (await ensemble.until(Promise.resolve(opening))) as EventEmitter
      for (const event of [...events.split(', '), Symbol('own')]) void once(emitter, event)
      assert.deepEqual(takeWarnings('COORD_WARN_UNKNOWN_EVENT'), [])
      emitter.on('completed', nothing).once('completed', nothing)
      assert.match(takeWarnings('COORD_WARN_UNKNOWN_EVENT').join('\n'), new RegExp(`^.*'completed'.*: ${events}$`))
      assert.equal(emitter.listenerCount('completed'), 2)
    }
  })

  const notSynchronous = { name: 'TypeError', message: /parse must be synchronous/ }

  it('an async function as parse is a TypeError', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    await assert.rejects(coord.cache('/limit', { parse }), notSynchronous)
    await assert.rejects(coord.treeCache('/limits', { parse }), notSynchronous)
    assert.throws(() => coord.jobs('sums', { parse }), notSynchronous)
  })

  it('a parse function that returns a promise accepts no value, and causes no unhandled rejection', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const options = { parse: (value: unknown): unknown => parse(value) }
    const limit = await ensemble.until(coord.cache('/limit', { ...options, default: 5 }))
    await assert.rejects(limit.set('ten'), notSynchronous)
    await ensemble.until(coord.create('/limit', 'ten'))
    assert.equal(limit.value, 5)
    assert.match(takeWarnings('COORD_WARN_INVALID_VALUE').join(), notSynchronous.message)

    const sums = coord.jobs('sums', options)
    await assert.rejects(sums.submit('ten'), notSynchronous)
    const job = await ensemble.until(coord.jobs('sums').submit('ten'))
    await ensemble.until(sums.work(nothing, { attempts: 1 }))
    await assert.rejects(ensemble.until(job.result()), notSynchronous.message)
  })

  it('a value that the cache would ignore is not written', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const options = { parse: (value: unknown) => (typeof value === 'number' ? value : assert.fail('not a number')) }
    const [limit, limits] = [await coord.cache('/limit', options), await coord.treeCache('/limits', options)]
    await limit.set(1)
    const withStep = { name: 'TypeError', message: /not a number.*newer format through a cache without parse/ }
    await assert.rejects(limit.set('ten'), withStep)
    await assert.rejects(limit.set('ten'), ({ cause }: Error) => cause instanceof assert.AssertionError)
    await assert.rejects(limit.set({ toJSON: () => 'ten' }), /not a number/)
    await assert.rejects(limit.rollOut('ten', { percent: 100 }), /not a number/)
    await assert.rejects(limits.publish({ a: 1, b: 'ten' }), /not a number/)
    await assert.rejects(limits.rollOut({ b: 'ten' }, { percent: 100 }), /not a number/)
    assert.deepEqual([(await coord.getData('/limit')).data, limit.error, limits.size], [1, undefined, 0])
    await limit.set(undefined)
    assert.equal(limit.value, undefined)
  })

  it('a query builder that parse returns is not run', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const run = mock.fn()
    const query = new Proxy({}, { get: (_, key) => (key === 'then' ? run : undefined) })
    await ensemble.until(coord.jobs('sums', { parse: () => query }).submit(1))
    assert.equal(run.mock.callCount(), 0)
  })
})
