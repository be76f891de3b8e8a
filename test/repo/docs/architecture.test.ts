/** The introduction to the code stays short, the sample test passes, and the pages that comments cite exist. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pages, root, snippetOf, textOf } from './pages.ts'
import { runSnippet } from './run-snippet.ts'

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

  it('show a test that passes @slow', async () => {
    const tests: (() => Promise<void>)[] = []
    const register = (_title: string, run: () => Promise<void>): number => tests.push(run)
    await runSnippet(snippetOf('test/README.md', 'Writing a test'), { it: register })
    assert.equal(tests.length, 1)
    await tests[0]?.()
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
