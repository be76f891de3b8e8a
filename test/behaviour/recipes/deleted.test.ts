import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { deletedCases, foldersCases, othersNodesCases } from './cases/deleted.ts'
import { openVirtualStage } from './virtual-stage.ts'

describe('a lock or other recipe that holds an ephemeral node', () => {
  deletedCases(openVirtualStage)

  it('is invalidated if its node is deleted and recreated during a partition, even if the member catches up from a snapshot @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 600_000 })
    const [a, b, c] = ensemble.coords
    const held = await ensemble.until(c.lock('/locks/ledger'))
    const other = await ensemble.until(c.lock('/locks/other'))
    await ensemble.until(a.create('/noise'))
    ensemble.partition([c], [a, b])
    await ensemble.advance(5000)
    await ensemble.until(a.delete(held.path))
    await ensemble.until(a.create(held.path, undefined, { mode: 'ephemeral' }))
    // Write more than the log retains, so that c receives a snapshot.
    const much = new Uint8Array(1_000_000)
    for (let index = 0; index < 20; index += 1) await ensemble.until(a.setData('/noise', much))
    assert.equal(held.held, true, 'c cannot know yet')
    ensemble.heal()
    await ensemble.advance(5000)
    assert.deepEqual([held.held, other.held, c.state], [false, true, 'connected'])
    // The new lock's node is still watched after the snapshot.
    await ensemble.until(a.delete(other.path))
    await ensemble.advance(1)
    assert.equal(other.held, false)
  })

  it("stays valid when its node's data changes, and is invalidated when the node is deleted", async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = ensemble.coords
    const held = await ensemble.until(a.lock('/l'))
    for (let index = 0; index < 3; index += 1) {
      await ensemble.until(b.setData(held.path, new Uint8Array([index])))
      await ensemble.advance(1)
      assert.equal(held.held, true)
    }
    await ensemble.until(b.delete(held.path))
    await ensemble.advance(1)
    assert.equal(held.held, false)
  })

  it('detects the deletion of its node even if the session has reached its watch limit', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const { session } = a.recipeContext()
    const original = session.getData.bind(session)
    session.getData = ((path: string, options?: Parameters<typeof original>[1]) =>
      options?.watch === undefined
        ? original(path, options)
        : Promise.reject(new CoordError('COORD_THROTTLED'))) as typeof original
    const held = await ensemble.until(a.lock('/l'), 1)
    assert.equal(held.held, true)
    await ensemble.until(a.delete(held.path))
    await ensemble.advance(2000)
    assert.equal(held.held, false)
  })

  for (const isReplaced of [false, true]) {
    it(`is acquired again if its node is ${isReplaced ? 'replaced' : 'deleted'} just before lock() resolves`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [a] = ensemble.coords
      const folder = '/locks/ledger'
      const { session } = a.recipeContext()
      const original = session.getChildren.bind(session)
      let deleted: string | undefined
      // Delete the node after it has reached the head of the wait queue, but before the lock is returned.
      session.getChildren = (async (...given: Parameters<typeof original>) => {
        const found = await original(...given)
        if (given[0] === folder && deleted === undefined) {
          deleted = `${folder}/${found.children[0]}`
          await a.delete(deleted)
          if (isReplaced) await a.create(deleted)
        }
        return found
      }) as typeof original
      const held = await ensemble.until(a.lock(folder))
      assert.ok(deleted !== undefined && held.path !== deleted)
      assert.equal(held.held, true)
    })
  }
})

describe('an election candidate', () => {
  it('does not start a term if its node has already been deleted', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const { session } = a.recipeContext()
    const original = session.getChildren.bind(session)
    let isDeleted = false
    session.getChildren = (async (...given: Parameters<typeof original>) => {
      const found = await original(...given)
      const [first] = found.children
      if (given[0] === '/election' && first !== undefined && !isDeleted) {
        isDeleted = true
        await a.delete(`/election/${first}`)
      }
      return found
    }) as typeof original
    let terms = 0
    const election = a.elect('/election', {
      onElected: () => {
        terms += 1
      },
    })
    await ensemble.advance(1000)
    assert.deepEqual([isDeleted, terms, election.isLeader], [true, 1, true])
  })
})

describe('recipes whose parent node is deleted', () => {
  foldersCases(openVirtualStage)
})

describe('recipes that share their path with other nodes', () => {
  othersNodesCases(openVirtualStage)
})
