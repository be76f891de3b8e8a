/** The operation with which an import raises a sequence counter. */
import assert from 'node:assert/strict'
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
})
