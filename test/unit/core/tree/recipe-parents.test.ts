import assert from 'node:assert/strict'
import { featureLevels } from '../../../../lib/core/old-rules/levels.ts'
import { create, Fixture, remove, stampOf } from './fixture.ts'

describe("a recipe's parent that gets a value after the leader has proposed its deletion", () => {
  for (const [release, isKept] of [
    ['0.6.0', true],
    ['0.5.0', false],
  ] as const)
    it(`is ${isKept ? 'kept' : 'deleted'} by an entry of release ${release}`, () => {
      const fixture = new Fixture()
      fixture.multi(create('/a', { mode: 'container', isRecipeParent: true }), create('/a/lock'), remove('/a/lock'))
      const { czxid } = fixture.setData('/a', '').stat
      fixture.state.apply({ ...stampOf(6), level: featureLevels[release] }, { type: 'reap', path: '/a', czxid })
      assert.equal(fixture.state.tree.find('/a') !== undefined, isKept)
    })
})
