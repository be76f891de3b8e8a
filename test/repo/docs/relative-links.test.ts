import assert from 'node:assert/strict'
import manifest from '../../../package.json' with { type: 'json' }
import { linkedFiles, linksIn } from '../../support/markdown-links.ts'
import { pages, textOf } from './pages.ts'

const repositoryUrl = manifest.repository.url.replace(/^git\+|\.git$/g, '')

describe('links to the files of this repository', () => {
  it('are relative, so that they work in a checkout', () => {
    const absolute = pages.flatMap((page) => linksIn(textOf(page))).filter((target) => target.startsWith(repositoryUrl))
    assert.deepEqual(absolute, [])
  })

  it('stay within the package if their page is part of it', () => {
    const isPacked = (path: string): boolean =>
      /^(?:docs\/(?!site)|examples\b|(?:README|CHANGELOG|SECURITY)\.md$|LICENSE$)/.test(path)
    const targets = pages.filter(isPacked).flatMap((page) => linkedFiles(page, textOf(page)))
    assert.deepEqual(
      targets.filter((target) => !isPacked(target)),
      [],
    )
  })
})
