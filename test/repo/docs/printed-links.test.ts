/** Errors, warnings and alerts name pages of the manual, which must keep their answers when it is reorganized. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { root, textOf } from './pages.ts'

/** For each printed link, the passages that its messages send the reader to. */
const answers: Readonly<Record<string, readonly RegExp[]>> = {
  'docs/guides/adapters.md': [/runCli\(.*transport: .*storage: /s],
  'docs/guides/frameworks.md#single-executables': [/`thread`.*`joinEnsemble` rejects/],
  'docs/guides/worker-thread.md': [/external package/, /bundle `.*\/worker\.js`/],
  'docs/operations/backups.md': [/new FileStorage\(.*\/store.*restoreFrom/, /^#+ Restore replicas$/m],
  'docs/operations/upgrading.md': [/^#+ Rolling back$/m, /snapshot .* --store /],
}

/** The links to the manual in a source file, without those in comment lines. */
const printedLinksIn = (source: string): string[] =>
  source
    .split('\n')
    .filter((line) => !/^\s*(?:\/?\*|\/\/|# )/.test(line))
    .flatMap((line) => line.match(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? [])

const sourcesIn = (folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(?:ts|yaml)$/.test(name))
    .map((name) => textOf(join(folder, name)))

describe('the links that errors, warnings and alerts print', () => {
  it('are all listed with their answers', () => {
    const current = ['lib', 'adapters', 'examples/monitoring'].flatMap(sourcesIn)
    const printed = new Set(current.flatMap(printedLinksIn))
    assert.deepEqual([...printed].sort(), Object.keys(answers).sort())
  })

  for (const [link, passages] of Object.entries(answers)) {
    it(`lead to the answer in ${link}`, () => {
      const page = textOf(link.replace(/#.*/, ''))
      assert.deepEqual(
        passages.filter((passage) => !passage.test(page)),
        [],
      )
    })
  }
})
