/**
 * Runs the README's programs, the take-over demo and the platform-dependent tests under simulated macOS (imitation.cjs).
 * .github/workflows/platforms.yml runs them on a real Mac.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import {
  ended,
  homeAt,
  readmePrograms,
  runTogether,
  withFreePorts,
  withoutSlowJoinWarning,
} from '../../repo/docs/together.ts'
import { installPacked } from '../../support/install.ts'

const folders = [
  'unit/base',
  'unit/system',
  'unit/modes/share',
  'unit/modes/thread',
  'integration/adapters/cli',
  'integration/adapters/storage-file',
]
const tests = [
  ...folders.flatMap((folder) => readdirSync(`test/${folder}`).map((name) => `test/${folder}/${name}`)),
  ...[
    'integration/processes/sharing',
    'integration/processes/detected-crash',
    'behaviour/modes/host-server',
    'unit/runtime/liveness/liveness-file',
    'unit/runtime/grace/system-holder-files',
  ].map((name) => `test/${name}.test.ts`),
].filter((file) => file.endsWith('.test.ts'))

describe('the package on simulated macOS', () => {
  let folder = ''

  const start = (args: readonly string[], cwd: string, env: Record<string, string> = {}): ChildProcess =>
    spawn(process.execPath, ['--require', resolve('test/package/platforms/imitation.cjs'), ...args], {
      cwd,
      env: { ...process.env, ...env },
    })

  before(function () {
    if (process.platform !== 'linux') this.skip()
    folder = installPacked()
  })
  after(() => folder !== '' && rmSync(folder, { recursive: true }))

  it('runs the README examples', async () => {
    assert.equal(readmePrograms.length, 4)
    for (const [index, program] of readmePrograms.entries()) {
      const ready = await withFreePorts(program.code, program.processes)
      const file = `${index}.mjs`
      writeFileSync(join(folder, file), ready.code)
      if (program.processes > 1) await runTogether(ready, (args, env) => start([file, ...args], folder, env))
      else {
        const { code, output } = await ended(start([file], folder, homeAt(folder)))
        assert.deepEqual([code, withoutSlowJoinWarning(output)], [0, program.output])
      }
    }
  })

  it('runs the take-over demo successfully', async () => {
    const { code, output } = await ended(start(['--import', 'tsx', 'examples/take-over/run.ts'], '.'))
    assert.equal(code, 0, output)
  })

  it('passes the platform-dependent tests', async () => {
    const mocha = ['node_modules/mocha/bin/mocha.js', '--parallel', '--jobs=2', '--reporter=dot', ...tests]
    const { code, output } = await ended(start(mocha, '.'))
    assert.equal(code, 0, output)
  })
})
