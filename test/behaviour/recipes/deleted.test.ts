import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import type { Client } from '../../../lib/index.ts'
import { bothPaths, type Paths, usingPaths } from '../../support/without-commands.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { deletedCases, foldersCases, othersNodesCases } from './cases/deleted.ts'
import { openVirtualStage } from './virtual-stage.ts'

/** Runs `meddle` after the reply which shows that a waiter is first, but before the recipe sees that reply. */
function onceFirst(client: Client, folder: string, paths: Paths, meddle: (path: string) => Promise<void>): void {
  const { session } = client.recipeContext()
  const method = paths === 'with commands' ? 'createWithContainers' : 'getChildren'
  const original = session[method].bind(session) as (...given: unknown[]) => Promise<unknown>
  let isDone = false
  const delayed = async (path: string, ...rest: unknown[]) => {
    const reply = await original(path, ...rest)
    const [first] = isDone || !path.startsWith(folder) ? [] : (await client.getChildren(folder)).children
    if (first === undefined) return reply
    isDone = true
    await meddle(`${folder}/${first}`)
    return reply
  }
  Object.assign(session, { [method]: delayed })
}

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

  for (const paths of bothPaths)
    for (const isReplaced of [false, true]) {
      it(`is acquired again if its node is ${isReplaced ? 'replaced' : 'deleted'} just before lock() resolves, ${paths}`, async () => {
        using _ = usingPaths(paths)
        await using ensemble = await createTestEnsemble({ size: 1 })
        const [a] = ensemble.coords
        let deleted: string | undefined
        onceFirst(a, '/locks/ledger', paths, async (path) => {
          deleted = path
          await a.delete(path)
          if (isReplaced) await a.create(path)
        })
        const held = await ensemble.until(a.lock('/locks/ledger'))
        assert.ok(deleted !== undefined && held.path !== deleted)
        assert.equal(held.held, true)
      })
    }
})

describe('an election candidate', () => {
  for (const paths of bothPaths)
    it(`does not start a term if its node has already been deleted, ${paths}`, async () => {
      using _ = usingPaths(paths)
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [a] = ensemble.coords
      let isDeleted = false
      onceFirst(a, '/election', paths, async (path) => {
        isDeleted = true
        await a.delete(path)
      })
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
