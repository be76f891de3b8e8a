/** A publish deletes the oldest revisions, and reads no others. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { Revisions, revisionsKept } from '../../../lib/recipes/config/revisions.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('the history of a configuration', () => {
  afterEach(() => mock.restoreAll())

  it('is purged by reading only the oldest record, and keeps foreign nodes @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const context = coord.recipeContext()
    const revisions = new Revisions(context, '/c')
    const publish = (value: number) => ensemble.until(revisions.publish(new Map([['key', Uint8Array.of(value)]])))
    for (let value = 0; value < revisionsKept; value += 1) await publish(value)
    await ensemble.until(coord.create('/c/.history/note'))
    const reads = mock.method(context.session, 'getData')
    await publish(100)
    const paths = reads.mock.calls.map(({ arguments: [path] }) => path)
    assert.deepEqual(
      paths.filter((path) => path.startsWith('/c/.history/')),
      ['/c/.history/r-0000000000'],
    )
    await ensemble.until(coord.setData('/c/.history/r-0000000001', Buffer.from('no revision')))
    await publish(101)
    const { children } = await ensemble.until(coord.getChildren('/c/.history'))
    assert.deepEqual(children.slice(0, 3), ['note', 'r-0000000001', 'r-0000000002'])
    assert.equal((await ensemble.until(revisions.list())).length, revisionsKept)
  })
})
