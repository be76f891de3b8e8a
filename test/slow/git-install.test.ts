import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { folderFor } from '../temp-folder.ts'

describe('installed from its git repository', () => {
  const folder = folderFor('all')

  // The commit, as `npm install git+https://…` gets it. npm builds it by the script `prepare`.
  before(() => {
    writeFileSync(folder.at('package.json'), '{ "private": true }')
    // The line in README, with the path of this checkout.
    const [, protocol] =
      /^npm install (git\+file:\/\/)\/path\/to\/embedded-coord$/m.exec(readFileSync('README.md', 'utf8')) ?? []
    assert.ok(protocol !== undefined, 'README says how to install it from a checkout')
    const url = `${protocol}${resolve('.')}`
    const quietly = ['--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error']
    execFileSync('npm', ['install', ...quietly, url], { cwd: folder.path, stdio: ['ignore', 'ignore', 'inherit'] })
  })

  for (const program of ['program.mjs', 'program.cjs']) {
    it(`the package joins, writes and locks: ${program}`, () => {
      cpSync(join('test/package', program), folder.at(program))
      execFileSync(process.execPath, [program], {
        cwd: folder.path,
        timeout: 60_000,
        stdio: ['ignore', 'ignore', 'inherit'],
      })
    })
  }
})
