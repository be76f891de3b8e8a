import assert from 'node:assert/strict'
import { Shared } from '../../../../lib/recipes/common/shared.ts'

describe('a reference-counted cache entry', () => {
  const owner = {}
  const visit = (shared: Shared<object, object>, path: string): object => {
    const { value, leave } = shared.enter(owner, path, () => ({}))
    leave()
    return value
  }

  it('is discarded when its last reference is released', () => {
    const shared = new Shared<object, object>()
    const first = shared.enter(owner, '/a', () => ({}))
    assert.equal(visit(shared, '/a'), first.value)
    first.leave()
    assert.notEqual(visit(shared, '/a'), first.value)
  })

  it('is kept for reuse if retention is enabled, until 1,000 more recently used entries evict it', () => {
    const shared = new Shared<object, object>(() => true)
    const values = Array.from({ length: 1001 }, (_, index) => visit(shared, `/${index}`))
    assert.equal(visit(shared, '/1'), values[1])
    assert.notEqual(visit(shared, '/0'), values[0])
  })

  it('is discarded by a later release once it is no longer worth keeping', () => {
    const expired = new Set<object>()
    const shared = new Shared<object, object>((value) => !expired.has(value))
    const values = ['/0', '/1', '/2'].map((path) => visit(shared, path))
    for (const value of values.slice(0, 2)) expired.add(value)
    visit(shared, '/later')
    assert.deepEqual(
      ['/0', '/1', '/2'].map((path) => shared.find(owner, path) !== undefined),
      [false, false, true],
    )
  })
})
