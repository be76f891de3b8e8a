/** `engines`, the runtime matrix and docs/reference/limits.md must describe the same runtimes. */
import assert from 'node:assert/strict'
import { textOf } from '../../repo/docs/pages.ts'
import { allRuntimes } from './runtimes.ts'

describe('the runtime matrix', () => {
  const { engines } = JSON.parse(textOf('package.json')) as { engines: { node: string } }
  const ranges = engines.node.split(' || ').map((range) => {
    const [, operator, major, minor] = /^(\^|>=)(\d+)\.(\d+)$/.exec(range) ?? assert.fail(`unsupported range ${range}`)
    return { isOpenEnded: operator === '>=', major: Number(major), minor: Number(minor) }
  })

  it('includes the oldest Node.js release of each range in package.json engines', () => {
    const names = allRuntimes.map(({ name }) => name)
    for (const { major, minor } of ranges) assert.ok(names.includes(`node-${major}.${minor}.0`), `${major}.${minor}`)
  })

  it('excludes Node.js 21 to 22.1 from engines, because they lack zlib.crc32', () => {
    const admits = (major: number, minor: number): boolean =>
      ranges.some((range) => (major === range.major ? minor >= range.minor : range.isOpenEnded && major > range.major))
    assert.deepEqual([admits(21, 7), admits(22, 1), admits(22, 2)], [false, false, true])
  })

  it('is listed in docs/reference/limits.md', () => {
    const page = textOf('docs/reference/limits.md')
    for (const { version } of allRuntimes) assert.ok(page.includes(version), version)
  })
})
