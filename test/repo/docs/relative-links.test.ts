import assert from 'node:assert/strict'
import manifest from '../../../package.json' with { type: 'json' }
import { linksIn } from '../../support/markdown-links.ts'
import { pages, textOf } from './pages.ts'

const repositoryUrl = manifest.repository.url.replace(/^git\+|\.git$/g, '')

describe('links to the files of this repository', () => {
  it('are relative, so that they work in a checkout', () => {
    const absolute = pages.flatMap((page) => linksIn(textOf(page))).filter((target) => target.startsWith(repositoryUrl))
    assert.deepEqual(absolute, [])
  })
})
