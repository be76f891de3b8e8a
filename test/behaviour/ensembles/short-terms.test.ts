/** Maintenance makes progress however briefly each process runs, or each leader leads. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('empty containers', () => {
  it('are deleted although each process ends at once', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, durable: true })
    let [coord] = ensemble.coords
    for (const key of ['a', 'b', 'c']) {
      coord = await ensemble.restart(coord)
      await ensemble.until(coord.withLock(`/locks/${key}`, () => {}))
    }
    assert.deepEqual((await coord.getChildren('/locks')).children, ['c'])
  })

  it('are deleted although the leader changes every second', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.withLock('/locks/a', () => {}))
    for (const { member } of ensemble.coords) {
      await ensemble.until(coord.transferLeadership(member.name))
      await ensemble.advance(1000)
    }
    assert.equal(await coord.exists('/locks'), undefined)
  })
})
