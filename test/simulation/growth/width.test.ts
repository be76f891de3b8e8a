/** Runs width-cases.ts in a new process, because V8 does not count the work of code that an earlier test has run. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'

function runCases(...filter: string[]): void {
  const mocha = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')
  const command = [mocha, fileURLToPath(new URL('width-cases.ts', import.meta.url)), '--fail-zero', ...filter]
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' })
  assert.equal(status, 0, stdout + stderr)
}

describe('the work grows at most linearly with the number of waiters or names', () => {
  it('for topics and shared locks @sample', () => runCases('--grep', '@sample'))
  it('for the other recipes', () => runCases('--grep', '@sample', '--invert'))
})
