/** Limits the pages that every new user reads. The other pages are for look-up, and have no limit. */
import assert from 'node:assert/strict'
import { textOf } from './pages.ts'

const introduction = ['README.md', 'docs/getting-started.md', 'docs/concepts.md', 'docs/operations/production.md']

describe('the README, the tutorial, the concepts and the production page', () => {
  it('have at most 4,400 words together', () => {
    const words = introduction.map(textOf).join('\n').trim().split(/\s+/).length
    assert.ok(words <= 4400, `they have ${words} words: move a whole rule, with its reason, to another page`)
  })
})
