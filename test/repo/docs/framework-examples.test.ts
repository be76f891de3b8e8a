import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join, posix } from 'node:path'
import { servingExamples } from '../../package/frameworks/serving-examples.ts'
import { root, textOf } from './pages.ts'

for (const [page, count] of [
  ['docs/operations/production.md', 2],
  ['docs/operations/tls.md', 1],
] as const)
  describe(page, () => {
    const blocks = [...textOf(page).matchAll(/\]\((\.\.\/\.\.\/examples\/[^)]+)\):\n\n```\w+\n(.*?)^```$/gms)]

    it('the documentation page includes code listings from the examples directory', () =>
      assert.ok(blocks.length >= count, `${blocks.length}`))

    for (const [, link = '', code] of blocks) {
      const file = posix.join(posix.dirname(page), link)
      it(`the code listing in the documentation matches the example file ${file}`, () =>
        assert.equal(code, textOf(file)))
    }
  })

describe('the example projects', () => {
  it('install embedded-coord from a tarball, which every version of npm allows', () => {
    const sources = readdirSync(join(root, 'examples'), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('package.json') && !name.includes('node_modules'))
      .flatMap((name) => /"embedded-coord": "(.+)"/.exec(textOf(`examples/${name}`))?.[1] ?? [])
    assert.ok(sources.length > 10)
    assert.deepEqual([...new Set(sources)].sort(), ['file:/path/to/embedded-coord.tgz', 'file:embedded-coord.tgz'])
  })
})

describe('the code that users copy', () => {
  const files = ['examples', 'docs/guides', 'docs/operations']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map(
        (name) => `${folder}/${name.replaceAll('\\', '/')}`,
      ),
    )
    .filter((file) => /\.(m?js|ts|md)$/.test(file) && !file.includes('node_modules'))

  it('keeps its signal handlers, because npm passes a Ctrl-C on a second time', () => {
    assert.deepEqual(
      ['README.md', ...files].filter((file) => /process\.once\((signal|'SIG)/.test(textOf(file))),
      [],
    )
  })

  it('is tested with an outage if it serves requests', () => {
    const folders = Object.keys(servingExamples).map((file) => `examples/${posix.dirname(file)}/`)
    const servers = files.filter((file) => /^examples\/(?!adapters).*s$/.test(file) && /\.listen\(/.test(textOf(file)))
    assert.deepEqual(
      servers.filter((file) => !folders.some((folder) => file.startsWith(folder))),
      [],
    )
  })
})
