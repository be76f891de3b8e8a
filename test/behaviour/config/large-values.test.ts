/** A configuration value whose copy does not fit into the transaction that replaces it. */
import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { type Coord, digestId, joinEnsemble } from '../../../lib/index.ts'
import { operatorCallOf } from '../../../lib/operator/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { otherClient } from '../../support/other-client.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const [large, medium] = ['x'.repeat(900_000), 'y'.repeat(380_000)]
const notKept = { code: 'COORD_TOO_LARGE', message: /too large/ }

async function start() {
  const ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
  const [coord] = ensemble.coords
  const tree = await ensemble.until(coord.treeCache('/rules'))
  const dataOf = async (key: string) => (await ensemble.until(coord.getData(`/rules/${key}`))).data
  return { ensemble, coord, tree, dataOf, [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose]() }
}

describe('a large configuration value @slow', () => {
  it('can be replaced by its like, removed and rolled back, but a rollback does not restore it', async () => {
    await using stage = await start()
    const { ensemble, tree, dataOf } = stage
    const first = await ensemble.until(tree.publish({ a: 'short' }))
    const second = await ensemble.until(tree.publish({ a: large }))
    await ensemble.until(tree.publish({ a: `${large}!` }))
    await assert.rejects(ensemble.until(tree.rollback(second)), notKept)
    assert.ok((await dataOf('a')) === `${large}!`)
    await ensemble.until(tree.rollback(first))
    assert.equal(await dataOf('a'), 'short')
    await ensemble.until(tree.publish({ a: large }))
    await ensemble.until(tree.publish({ a: undefined }))
    await assert.rejects(dataOf('a'), { code: 'COORD_NO_NODE' })
    assert.deepEqual(
      (await ensemble.until(tree.revisions())).flatMap(({ keys }) => keys),
      Array(6).fill('a'),
    )
  })

  it('is restored if its copy fits, and is never omitted from a revision of several keys', async () => {
    await using stage = await start()
    const { ensemble, tree, dataOf } = stage
    const first = await ensemble.until(tree.publish({ a: medium }))
    await ensemble.until(tree.publish({ a: `${medium}!` }))
    await ensemble.until(tree.rollback(first))
    assert.ok((await dataOf('a')) === medium)
    await ensemble.until(tree.publish({ b: large }))
    await assert.rejects(ensemble.until(tree.publish({ b: 'short', c: 'new' })), { code: 'COORD_TOO_LARGE' })
  })

  it('can be replaced and deleted by an operator, who cannot revert that', async () => {
    await using stage = await start()
    const { ensemble, coord, tree } = stage
    const [operate, path] = [operatorCallOf(coord as Coord<unknown>), '/rules/a']
    for (const change of [() => operate('setData', path, new Uint8Array(1)), () => operate('delete', path)]) {
      const number = await ensemble.until(tree.publish({ a: large }))
      await ensemble.until<unknown>(change())
      await assert.rejects(ensemble.until(operate('revert', path)), notKept)
      await assert.rejects(ensemble.until(tree.rollback(number)), notKept)
    }
    const { keys = [] } = await ensemble.until(operate('history', '/rules'))
    assert.deepEqual(
      keys.map(({ path, was }) => [path, was]),
      ['cut', undefined, 'cut', undefined].map((was) => [path, was]),
    )
  })

  it("keeps its key's ACL through a removal and a rollback, and is listed for a reader of other keys", async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json', sessionTimeoutMs: 60_000 })
    await coord.addAuth('digest', 'owner:pw')
    const acl = [{ scheme: 'digest', id: digestId('owner', 'pw'), permissions: 'cdrwa' }]
    await coord.create('/rules')
    await coord.create('/rules/a', 'first', { acl })
    const tree = await coord.treeCache('/rules')
    const number = await tree.publish({ a: 'secret' })
    for (const a of [large, `${large}!`, undefined]) await tree.publish({ a })
    const other = await otherClient(coord, 'eve')
    const theirs = await other.treeCache('/rules')
    assert.deepEqual(
      (await theirs.revisions()).map(({ keys }) => keys),
      Array(4).fill(['a']),
    )
    await assert.rejects(theirs.rollback(number + 2), { code: 'COORD_NO_AUTH' })
    await tree.rollback(number)
    assert.equal((await coord.getData('/rules/a')).data, 'secret')
    await assert.rejects(other.getData('/rules/a'), { code: 'COORD_NO_AUTH' })
  })

  it('is not deleted by a rollback of the last release', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    await using server = await serveClients(coord, { port: 0 })
    const options = { valueEncoding: 'utf8', sessionTimeoutMs: 60_000 } as const
    await using current = await connect(server.address, options)
    await using earlier = await (await releasedWithClients(lastRelease)).connect([server.address], options)
    const tree = await current.treeCache('/rules')
    const number = await tree.publish({ a: large })
    await tree.publish({ a: 'short' })
    await assert.rejects((await earlier.treeCache('/rules')).rollback(number), notKept)
    assert.equal((await coord.getData('/rules/a')).data, 'short')
  })
})
