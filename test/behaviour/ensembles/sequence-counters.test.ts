/** The operation with which an import raises a sequence counter. */
import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const raise = (counter: number) => ({ of: 'sequence', counter }) as const

describe('raising a sequence counter', () => {
  it('never lowers the counter, and needs a node in which the session may create children', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await coord.create('/log')
    for (const next of [500, 7]) assert.equal((await coord.decide('/log', raise(next))).counter, 500)
    assert.equal(await coord.create('/log/n-', undefined, { mode: 'persistent-sequential' }), '/log/n-0000000500')
    await coord.create('/closed', undefined, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'rwda' }] })
    await coord.create('/own', undefined, { mode: 'ephemeral' })
    await assert.rejects(coord.decide('/closed', raise(1)), { code: 'COORD_NO_AUTH' })
    await assert.rejects(coord.decide('/own', raise(1)), { code: 'COORD_NO_CHILDREN_FOR_EPHEMERALS' })
    await assert.rejects(coord.decide('/missing', raise(1)), { code: 'COORD_NO_NODE' })
    await assert.rejects(coord.decide('/log', raise(2 ** 48)), { code: 'COORD_BAD_ARGUMENTS' })
  })

  it('is not logged at the feature level of the previous release', async () => {
    await using coord = await joinEnsemble({ compatibleWith: '0.6.0' })
    const { stat } = await coord.getData(await coord.create('/log'))
    await assert.rejects(coord.decide('/log', raise(5)), { code: 'COORD_UNIMPLEMENTED' })
    assert.equal((await coord.setData('/log', undefined)).mzxid, stat.mzxid + 1n)
  })
})
