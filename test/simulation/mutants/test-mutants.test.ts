/**
 * Verifies that each mutant in test/simulation/mutants/test-mutants.ts is killed by the test file that it names.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { partOf } from '../../support/parts.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { applyEdit } from './mutant.ts'
import { type TestMutant, testMutants } from './test-mutants.ts'
import { killedCode } from './verdict.ts'

const copied = ['package.json', 'tsconfig.json', '.mocharc.json', 'lib', 'adapters', 'test']

const mutants = partOf(testMutants)

describe('mutation testing', () => {
  const folder = folderFor('all')

  before(() => {
    for (const part of copied) cpSync(part, folder.at(part), { recursive: true })
    symlinkSync(resolve('node_modules'), folder.at('node_modules'), 'dir')
  })

  it('passes the selected tests on an unmodified copy of the sources', async () => {
    const tests = new Set(mutants.map(({ caughtBy }) => caughtBy))
    // No test hangs without a mutant, so the limits can leave room for a busy machine.
    assert.equal(await runMocha(folder.path, [...tests], 1_200_000), 0)
  }).timeout(1_260_000)

  for (const mutant of mutants) {
    it(`kills the mutant: ${mutant.title}`, async () => {
      const code = await runMutant(folder.path, mutant)
      assert.equal(code, killedCode, `${mutant.caughtBy} ${code === 0 ? 'passes' : 'crashes or hangs'}`)
    })
  }
})

/** Returns the exit code of the mutant's tests. */
async function runMutant(folder: string, mutant: TestMutant): Promise<unknown> {
  const source = join(folder, mutant.file)
  const original = readFileSync(source, 'utf8')
  writeFileSync(source, applyEdit(mutant.title, mutant, original))
  try {
    return await runMocha(
      folder,
      ['--require', './test/simulation/mutants/exit-on-failure.ts', mutant.caughtBy],
      600_000,
    )
  } finally {
    writeFileSync(source, original)
  }
}

async function runMocha(folder: string, args: readonly string[], limitMs: number): Promise<unknown> {
  const mocha = spawn(process.execPath, ['node_modules/mocha/bin/mocha.js', '--bail', ...args], {
    cwd: folder,
    stdio: 'ignore',
    detached: true,
  })
  // Kill the whole process group: Mocha runs the tests in a child process, which a mutant may hang.
  const limit = setTimeout(() => process.kill(-(mocha.pid as number), 'SIGKILL'), limitMs)
  const [code] = await once(mocha, 'exit')
  clearTimeout(limit)
  return code
}
