import assert from 'node:assert/strict'
import { CoordError } from '../../../../lib/index.ts'
import { FenceGate, fenceHeaders, sqlGuard } from '../../../../lib/recipes/index.ts'

const held = { token: 42n, assertHeld: (): void => undefined }
const lost = {
  token: 42n,
  assertHeld: (): void => {
    throw new CoordError('COORD_LOCK_LOST')
  },
}

describe('fencing helpers', () => {
  it('sqlGuard builds the SET and WHERE clauses for a fencing token', () => {
    const { stamp, ...fragments } = sqlGuard(held)
    assert.equal(
      stamp('jobs', 'id = ? OR id = ?'),
      'UPDATE jobs SET fence = 42 WHERE (id = ? OR id = ?) AND fence <= 42',
    )
    assert.throws(() => stamp('jobs', undefined as never), /needs a table and a condition/)
    assert.deepEqual(fragments, { set: 'fence = 42', where: 'fence <= 42', token: '42' })
    assert.equal(sqlGuard(held, 'jobs.token').where, 'jobs.token <= 42')
    assert.throws(() => sqlGuard(held, 'x; drop table jobs'), TypeError)
    assert.throws(() => sqlGuard(lost), { code: 'COORD_LOCK_LOST' })
  })

  it('FenceGate rejects tokens that are malformed or lower than the largest seen', () => {
    const gate = new FenceGate()
    assert.ok(gate.admits(7n))
    assert.ok(gate.admits(fenceHeaders(held)['x-fence-token']))
    assert.ok(gate.admits('42'))
    for (const bad of ['41', 7n, undefined, '', 'x', '-1', '9'.repeat(30)]) assert.ok(!gate.admits(bad), String(bad))
    assert.equal(gate.largest, 42n)
    assert.throws(() => fenceHeaders(lost), { code: 'COORD_LOCK_LOST' })
  })
})
