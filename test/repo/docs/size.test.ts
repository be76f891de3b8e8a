/** Limits the size of the manual, and of the pages that every new user reads. Words are counted as by `wc -w`. */
import assert from 'node:assert/strict'
import { pages, textOf } from './pages.ts'

const introduction = ['README.md', 'docs/getting-started.md', 'docs/concepts.md', 'docs/operations/production.md']
const manual = pages.filter((page) => page.startsWith('docs/'))

const wordsIn = (files: readonly string[]): number => files.map(textOf).join('\n').trim().split(/\s+/).length

describe('the README, the tutorial, the concepts and the production page', () => {
  it('have at most 4,400 words together', () => {
    const words = wordsIn(introduction)
    assert.ok(words <= 4400, `they have ${words} words: move a whole rule, with its reason, to another page`)
  })
})

describe('the manual in docs/', () => {
  it('has at most 56 pages', () => {
    assert.ok(manual.length <= 56, `it has ${manual.length} pages: merge two pages that serve one task`)
  })

  it('has at most 60,000 words', () => {
    const words = wordsIn(manual)
    assert.ok(words <= 60_000, `it has ${words} words: remove a repetition, or move a rare case to its doc comment`)
  })
})
