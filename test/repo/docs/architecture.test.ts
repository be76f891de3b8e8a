/** The introduction to the code stays short, and the comments' references to the contributors' pages resolve. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pages, root, textOf } from './pages.ts'

const sources = ['lib', 'adapters'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => textOf(`${folder}/${name}`)),
)

/** Returns the distinct matches in the sources, of which there must be some. */
function cited(pattern: RegExp): string[] {
  const matches = [...new Set(sources.flatMap((text) => text.match(pattern) ?? []))]
  assert.notDeepEqual(matches, [])
  return matches
}

describe("the contributors' pages", () => {
  it('begin with an introduction of at most 2,500 words', () => {
    const words = textOf('lib/README.md').trim().split(/\s+/).length
    assert.ok(words <= 2500, `lib/README.md has ${words} words: move details to their folder's README`)
  })

  it('have every design decision that a comment cites', () => {
    const design = textOf('lib/DESIGN.md')
    const missing = cited(/(?<=design (?:D\d+, )*)D\d+/gi).filter((number) => !design.includes(`\n## ${number} `))
    assert.deepEqual(missing, [])
  })

  it('include every page of lib that a comment names', () => {
    assert.deepEqual(
      cited(/\blib\/[\w/-]+\.md\b/g).filter((page) => !pages.includes(page)),
      [],
    )
  })
})
