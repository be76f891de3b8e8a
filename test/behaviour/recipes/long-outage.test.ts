/** With default options, every recipe that calls a function resumes by itself after that function has thrown for hours. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

type Start = (coord: Coord<unknown>, call: () => void) => unknown

const recipes: Record<string, Start> = {
  job: (coord, call) => Promise.all([coord.jobs('mails').work(call), coord.jobs('mails').submit(1)]),
  step: (coord, call) =>
    Promise.all([coord.jobs('mails').work((_, run) => run.step('send', call)), coord.jobs('mails').submit(1)]),
  'repeating job': (coord, call) => {
    coord.jobs('mails').schedule('newsletter', '0 * * * *', 1)
    return coord.jobs('mails').work(call)
  },
  task: (coord, call) => Promise.all([coord.workers('/tasks').work(call), coord.workers('/tasks').submit(1)]),
  partition: (coord, call) =>
    Promise.all([
      coord.workers('/shards').work((_, { signal }) => {
        call()
        return once(signal, 'abort')
      }),
      coord.workers('/shards').partition({ a: 1 }),
    ]),
  singleton: (coord, call) => coord.singleton('mailer', call),
  schedule: (coord, call) => coord.schedule('report', '0 * * * *', call),
}

describe('a function that throws for six hours @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [recipe, start] of Object.entries(recipes))
    it(`is called again by a ${recipe}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      let [isDown, successes] = [true, 0]
      const call = (): void => {
        assert.ok(!isDown, 'the database is down')
        successes += 1
      }
      const wait = async (minutes: number): Promise<void> => {
        for (let passed = 0; passed < minutes; passed += 1) {
          await ensemble.skip(59_000)
          await ensemble.advance(1000)
        }
      }
      await ensemble.until(Promise.resolve(start(ensemble.coords[0], call)))
      await wait(360)
      isDown = false
      await wait(90)
      assert.ok(successes > 0)
    })
})
