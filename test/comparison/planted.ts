/** Checks that the gate's sample of the comparison reports deliberate regressions in a copy of the working tree. */
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { applyEdit } from '../simulation/mutants/mutant.ts'
import { regressions } from './regressions.ts'

const copy = mkdtempSync(join(tmpdir(), 'embedded-coord-planted-'))
process.once('exit', () => rmSync(copy, { recursive: true }))
for (const part of ['package.json', 'tsconfig.json', 'tsconfig.build.json', 'lib', 'adapters', 'scripts'])
  cpSync(part, join(copy, part), { recursive: true })
symlinkSync(resolve('node_modules'), join(copy, 'node_modules'), 'dir')
for (const edit of regressions)
  writeFileSync(join(copy, edit.file), applyEdit(edit.title, edit, readFileSync(edit.file, 'utf8')))
execFileSync(process.execPath, ['--import=tsx', 'scripts/build-package.ts'], { cwd: copy, stdio: 'inherit' })

for (const { title, family, grep, report } of regressions) {
  const args = ['--import=tsx', 'test/comparison/run.ts', family, '--sample', '--grep', grep, '--build', copy]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  assert.match(stdout + stderr, report)
  assert.equal(status, 1)
  console.log(`reported: ${title}`)
}
