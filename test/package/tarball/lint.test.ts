/** Runs the package linters on the tarball. Both linters check every entry point in package.json's `exports`. */

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { listEntryPoints } from '../../../scripts/entry-points.ts'
import { packed } from '../../support/install.ts'

function assertPasses(command: string, ...args: string[]): void {
  const { status, error, stdout, stderr } = spawnSync(`node_modules/.bin/${command}`, args, { encoding: 'utf8' })
  assert.equal(status, 0, `${error ?? ''}${stdout}${stderr}`)
}

/** attw does not expand subpath patterns. */
const subpaths = listEntryPoints().map(({ subpath }) => subpath)

describe('the tarball', () => {
  it('has no publint errors or warnings', () => assertPasses('publint', 'run', packed(), '--strict'))

  it('resolves to matching types in every module resolution mode, according to @arethetypeswrong/cli', () =>
    assertPasses('attw', packed(), '--no-definitely-typed', '--format', 'ascii', '--entrypoints', ...subpaths))
})
