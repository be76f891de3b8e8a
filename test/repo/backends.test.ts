/** A client chooses its backend once, so the recipes that have backends must not choose again. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'

describe('jobs and rate limits', () => {
  it('call their backend, and do not test which servers they have', () => {
    const files = ['lib/recipes/jobs', 'lib/recipes/rate-limits'].flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((name) => name.endsWith('.ts'))
        .map((name) => `${folder}/${name}`),
    )
    assert.deepEqual(
      files.filter((file) => /\b(?:canDecide|requireEnsemble)\b/.test(readFileSync(file, 'utf8'))),
      [],
    )
  })
})
