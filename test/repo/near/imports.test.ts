import assert from 'node:assert/strict'
import { importersOfAll, reachedBy } from './imports.ts'
import { nearestTests, untestedSources } from './ranking.ts'

describe('test selection for a changed file', () => {
  const importers = importersOfAll()
  const nearest = (file: string): readonly (readonly [string, number])[] =>
    [...reachedBy([file], importers)].filter(([name]) => name.endsWith('.test.ts'))

  it('orders tests by import distance, direct importers first', () => {
    const found = nearest('lib/core/tree/path.ts')
    assert.equal(new Map(found).get('test/unit/core/tree/path.test.ts'), 1)
    assert.deepEqual(
      found.map(([, distance]) => distance),
      found.map(([, distance]) => distance).sort((a, b) => a - b),
    )
  })

  for (const [source, test] of [
    ['lib/runtime/member-identity.ts', 'member-identity.test.ts'],
    ['lib/recipes/rate-limits/switching.ts', 'switching.test.ts'],
    ['adapters/metrics/open-telemetry.ts', 'open-telemetry.test.ts'],
  ] as const)
    it(`runs ${test} first for ${source}`, () => {
      assert.equal(nearestTests([source], importers)[0]?.split('/').at(-1), test)
    })

  it('runs a changed test before all others', () => {
    const test = 'test/unit/base/errors.test.ts'
    assert.equal(nearestTests(['lib/recipes/rate-limits/switching.ts', test], importers)[0], test)
  })

  it('reports source files without a quick test, unless they are deleted or have only types', () => {
    const changed = ['adapters/cli/main.ts', 'lib/ports/clock.ts', 'lib/deleted.ts', 'lib/base/bytes.ts', 'README.md']
    assert.deepEqual(untestedSources(changed, importers), ['adapters/cli/main.ts'])
  })

  it('includes tests that import an entry point by package name', () => {
    assert.ok(importers.get('lib/index.ts')?.includes('test/integration/deployments/shared-member.test.ts'))
    assert.ok(new Map(nearest('lib/recipes/locks/lock.ts')).has('test/behaviour/locks/lock.test.ts'))
  })

  it('excludes type-only importers, and includes a changed test file itself', () => {
    const only = new Map([['a.ts', ['b.ts']]])
    assert.deepEqual(
      [...reachedBy(['a.ts'], only)],
      [
        ['a.ts', 0],
        ['b.ts', 1],
      ],
    )
    assert.deepEqual(nearest('test/unit/base/errors.test.ts')[0], ['test/unit/base/errors.test.ts', 0])
    assert.ok(!importers.get('lib/ports/storage.ts')?.includes('lib/runtime/store/group-commit.ts'))
  })
})
