/** Permission checks that lie off the paths of ordinary reads and writes. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'
import { mayDecideAtLevel4 } from '../../../lib/core/old-rules/jobs-level-4.ts'
import { legacyUses } from '../../../lib/core/old-rules/limit-nodes.ts'
import type { AclEntry } from '../../../lib/core/tree/acl.ts'
import type { EvaluationContext } from '../../../lib/core/tree/evaluate.ts'
import { mayDeleteFromShared, withCreators } from '../../../lib/core/tree/shared-acl.ts'
import { forbiddenReservedPath } from '../../../lib/runtime/sessions/reserved-nodes.ts'
import { create, Fixture, stampOf } from '../../unit/core/tree/fixture.ts'

const anyone = (permissions: string): AclEntry[] => [{ scheme: 'world', id: 'anyone', permissions }]

/** Returns the context of an anonymous writer that has these permissions for `/a`, which has a child. */
function contextWith(permissions: string): EvaluationContext {
  const fixture = new Fixture()
  fixture.create('/a')
  fixture.do(create('/a/marked', { acl: [...anyone('cdrwa'), ...anyone('')] }))
  fixture.do({ type: 'setAcl', path: '/a', acl: anyone(permissions), version: -1 })
  const context: Partial<EvaluationContext> = { tree: fixture.state.tree, identities: [], stamp: stampOf(9) }
  return context as EvaluationContext
}

describe('a missing permission', () => {
  it("prevents setting a node's quota", () => {
    const operation = create('/zookeeper/quota/a/zookeeper_limits')
    const forbidden = ['w', 'cdra'].map((granted) => forbiddenReservedPath(operation, [], contextWith(granted).tree))
    assert.deepEqual(forbidden, [undefined, operation.path])
  })

  it("prevents a gateway client from changing the root's ACL", () => {
    const operation = { type: 'setAcl', path: '/', acl: anyone('r'), version: -1 } as const
    const { tree } = contextWith('r')
    assert.equal(forbiddenReservedPath(operation, [], tree), undefined)
    assert.equal(forbiddenReservedPath(operation, [{ scheme: 'ip', id: '192.0.2.1' }], tree), '/')
  })

  it('prevents deleting a marked child of a shared ancestor', () => {
    const { tree, stamp } = contextWith('r')
    const creator = { scheme: 'digest', id: 'ann:hash' }
    const acl = withCreators(anyone('r'), [creator])
    const allowed = [[creator], []].map((identities) =>
      mayDeleteFromShared({ identities, stamp }, acl, tree.existing('/a/marked')),
    )
    assert.deepEqual(allowed, [true, false])
  })

  it('prevents job operations at feature level 4', () => {
    assert.deepEqual(
      ['cd', 'c', 'd'].map((granted) => mayDecideAtLevel4(contextWith(granted), '/a')),
      [true, false, false],
    )
  })

  it("hides a rate limit's older records at feature level 4", () => {
    assert.deepEqual(
      ['d', 'crwa'].map((granted) => legacyUses(contextWith(granted), '/a', undefined) !== undefined),
      [true, false],
    )
  })

  it("hides changes of a node's children from a stream @slow", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.create('/a'))
    let changes = 0
    const count = async (): Promise<void> => {
      for await (const { type } of coord.watch('/a')) changes += Number(type === 'children')
    }
    void count()
    for (const granted of ['car', 'ca']) {
      await ensemble.advance(100)
      await ensemble.until(coord.setAcl('/a', anyone(granted)))
      await ensemble.until(coord.create(`/a/${granted}`))
      await ensemble.advance(100)
      assert.equal(changes, 1)
    }
  })
})
