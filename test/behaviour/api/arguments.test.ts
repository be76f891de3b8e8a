import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(() => createTestEnsemble({ size: 3 }), 'coords')

describe('arguments that are easy to misread', () => {
  test('setAcl compares the ACL version of a stat, and not its data version', async (_, [coord]) => {
    await coord.create('/limits')
    await coord.setData('/limits', undefined)
    const { acl, stat } = await coord.getAcl('/limits')
    await coord.setAcl('/limits', acl, stat)
    await assert.rejects(coord.setAcl('/limits', acl, stat), { code: 'COORD_BAD_VERSION' })
  })

  test('create names the namespace whose root is missing', async (_, [coord]) => {
    await assert.rejects(coord.namespace('/orders').create('/x'), /\/orders, the root of the namespace/)
  })

  test('partition separates every group from every other', async (ensemble, [a, b, c]) => {
    assert.throws(() => ensemble.partition([a], [b], c as never), /arrays of coords/)
    ensemble.partition([a], [b], [c])
    await ensemble.advance(15_000)
    assert.deepEqual([a.state, b.state, c.state], ['lost', 'lost', 'lost'])
  })
})
