/** Mistakes that the compiler does not always catch. */

import assert from 'node:assert/strict'
import { type EventEmitter, once } from 'node:events'
import { mock } from 'node:test'
import { setWarningHandler, type Warning, type WarningCode } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'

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

  it('an asynchronous parse warns when a cache or submit has accepted an invalid value', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    await ensemble.until(coord.cache('/limit', { parse }))
    await ensemble.until(coord.create('/limit', 'ten'))
    await ensemble.until(coord.jobs('sums', { parse }).submit('ten' as never))
    assert.deepEqual(
      takeWarnings('COORD_WARN_INVALID_VALUE'),
      ['/limit', '/jobs/sums'].map(
        (path) => `${path} accepted an invalid value, because parse must be synchronous: TypeError: not a number`,
      ),
    )
  })

  it('a query builder that parse returns is not run', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const run = mock.fn()
    const query = new Proxy({}, { get: (_, key) => (key === 'then' ? run : undefined) })
    await ensemble.until(coord.jobs('sums', { parse: () => query }).submit(1))
    assert.equal(run.mock.callCount(), 0)
  })

  it('an asynchronous parse fails a job that awaits it, without a warning or an unhandled rejection', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const job = await ensemble.until(coord.jobs('sums').submit('ten'))
    const sums = coord.jobs('sums', { parse })
    assert.equal((await ensemble.until(sums.list('waiting'))).length, 1)
    await ensemble.until(sums.work((parsed) => ensemble.sleep(100).then(() => parsed), { attempts: 1 }))
    await assert.rejects(ensemble.until(job.result()), /not a number/)
    assert.deepEqual(takeWarnings('COORD_WARN_INVALID_VALUE'), [])
  })
})
