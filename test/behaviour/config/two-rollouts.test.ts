/** A rollout replaces only an open rollout of the same keys. */
import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(
  () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: 1 }),
  'coords',
)
const canary = { members: ['canary'] }

describe('a second rollout', () => {
  const others = { 'other keys': { host: 'untested' }, 'one more key': { pool: 20, host: 'untested' } }
  for (const [title, values] of Object.entries(others))
    test(`of ${title} is rejected, so that the first publishes only its own values`, async (ensemble, [a, b]) => {
      const [first, second] = await ensemble.until(Promise.all([a.treeCache('/db'), b.treeCache('/db')]))
      await ensemble.until(first.publish({ host: 'db-1', pool: 10 }))
      await ensemble.until(first.rollOut({ pool: 20 }, canary))
      await assert.rejects(ensemble.until(second.rollOut(values, canary)), { code: 'COORD_BAD_ARGUMENTS' })
      await ensemble.until(first.completeRollOut())
      assert.deepEqual([first.get('host'), first.get('pool')], ['db-1', 20])
    })

  test('of other keys is rejected if both start at once', async (ensemble, [a, b]) => {
    const [first, second] = await ensemble.until(Promise.all([a.treeCache('/db'), b.treeCache('/db')]))
    const started = [first.rollOut({ pool: 20 }, canary), second.rollOut({ host: 'db-2' }, canary)]
    const outcomes = await ensemble.until(Promise.allSettled(started))
    assert.deepEqual(outcomes.map(({ status }) => status).sort(), ['fulfilled', 'rejected'])
  })

  test('of the same keys corrects the first', async (ensemble, [a, b]) => {
    const [first, second] = await ensemble.until(Promise.all([a.treeCache('/db'), b.treeCache('/db')]))
    await ensemble.until(first.rollOut({ pool: 20 }, canary))
    await ensemble.until(second.rollOut({ pool: 25 }, canary))
    await ensemble.until(second.completeRollOut())
    assert.equal(second.get('pool'), 25)
  })
})
