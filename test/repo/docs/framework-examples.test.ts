import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join, posix } from 'node:path'
import { root, textOf } from './pages.ts'

for (const [page, count] of [
  ['docs/guides/frameworks.md', 2],
  ['docs/operations/systemd.md', 1],
  ['docs/operations/kubernetes.md', 1],
  ['docs/operations/docker-compose.md', 1],
  ['docs/operations/proxies.md', 1],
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
  it('install embedded-coord from either the URL in the README or a local tarball', () => {
    const [, url] = /^npm install (\S+)$/m.exec(textOf('README.md')) ?? []
    const sources = readdirSync(join(root, 'examples'), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('package.json') && !name.includes('node_modules'))
      .flatMap((name) => /"embedded-coord": "(.+)"/.exec(textOf(`examples/${name}`))?.[1] ?? [])
    assert.ok(sources.length > 10)
    assert.deepEqual([...new Set(sources)].sort(), ['file:embedded-coord.tgz', url])
  })
})
