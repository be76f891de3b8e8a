/** The checks that CI and the release script apply to commit subjects, the changelog and the version. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { version } from '../../lib/base/version.ts'
import { violationOf } from '../../scripts/commit-subject.ts'
import { releaseNotes } from '../../scripts/release-notes.ts'
import { releases } from '../released/build.ts'

describe('the commit subject check', () => {
  it('rejects a subject that is too short, too long, starts in lowercase or ends with a period', () => {
    assert.equal(violationOf('Warn about a schedule that never fires'), undefined)
    for (const subject of ['Wip', 'fix the lock of a closed session', 'Fix the lock.', `Fix ${'a lock '.repeat(12)}`])
      assert.ok(violationOf(subject), subject)
  })
})

describe('release notes', () => {
  const url = 'https://example.com/project'

  it('contain the first changelog section, with relative links that point at the release tag', () => {
    const changelog = '# Changelog\n\n## 1.1.0\n\n### Added\n\n[a](docs/a.md#b) [c](https://c)\n\n## 1.0.0\n\nOld.\n'
    assert.equal(
      releaseNotes(changelog, '1.1.0', url),
      `### Added\n\n[a](${url}/blob/v1.1.0/docs/a.md#b) [c](https://c)\n`,
    )
  })

  it('cannot be created if the first changelog section is empty or describes another version', () => {
    assert.throws(() => releaseNotes('## 1.1.0\n\n## 1.0.0\n\nOld.', '1.1.0', url), /is empty/)
    assert.throws(() => releaseNotes('## 1.0.0\n\nOld.', '1.1.0', url), /must start with "## 1.1.0"/)
  })
})

describe('the first installation command', () => {
  for (const page of ['README.md', 'docs/getting-started.md'])
    it(`of ${page} names the tarball that npm pack writes`, () => {
      const [, source] = /^npm install (?!&&)(.*)$/m.exec(readFileSync(page, 'utf8')) ?? []
      assert.equal(source, `/path/to/embedded-coord/embedded-coord-${version}.tgz`)
    })
})

describe('CHANGELOG.md', () => {
  it('has one section for the version in package.json and for each release, newest first', () => {
    const text = readFileSync('CHANGELOG.md', 'utf8')
    const headings = [...text.matchAll(/^## (.*)$/gm)].map(([, heading]) => heading)
    assert.deepEqual(headings, [...new Set([...releases, version])].reverse())
  })
})
