/**
 * The exhaustive search detects mutants (test/simulation/mutants) through the expected check and reports the events
 * that lead to the violation. Some mutants only show after a fault.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Copy } from '../mutants/copy.ts'
import { coreMutants } from '../mutants/table.ts'
import { type Bounds, defaultBounds } from '../search/bounds.ts'
import type { Result } from '../search/search.ts'

const one: Bounds = { ...defaultBounds, deviations: 1 }
const small: Bounds = { ...one, crashes: 0, partitions: 0, timeouts: 0 }

const bugs: readonly (readonly [id: string, bounds: Bounds, check: string])[] = [
  ['M1', small, 'PromisesAreDurable'],
  ['M19', small, 'PromisesAreDurable'],
  ['M29a', small, 'PromisesAreDurable'],
  ['M40', small, 'Integrity'],
  ['X12', small, 'PossibleMessages'],
  ['M16', one, 'PossibleMessages'],
  ['M17', one, 'CommittedLogDurability'],
  ['M35', one, 'MoreUpToDate'],
  ['X2', one, 'PromisesAreDurable'],
]

describe('the exhaustive state search', () => {
  // Each mutant needs a directory of its own, because this process caches the modules that it imports.
  let copy: Copy
  beforeEach(() => {
    copy = new Copy()
  })
  afterEach(() => copy.remove())

  for (const [id, bounds, check] of bugs) {
    const mutant = coreMutants.find((each) => each.id === id)
    it(`kills mutant ${id} with fault injection ${bounds === small ? 'disabled' : 'enabled'}: ${mutant?.title}`, async () => {
      assert.ok(mutant !== undefined)
      copy.apply(mutant)
      const file = pathToFileURL(join(copy.folder, 'test/simulation/search/search.ts')).href
      const { found } = ((await import(file)) as { search(this: void, bounds: Bounds): Result }).search(bounds)
      assert.equal(found?.check, check)
      assert.ok(found.events.length > 0)
    })
  }
})
