import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { folderFor } from '../support/temp-folder.ts'

describe('an unhandled rejection @slow', () => {
  const folder = folderFor('each')

  for (const flag of ['--no-parallel', '--parallel'])
    it(`fails the run with ${flag}, even at the very end of a file`, () => {
      const file = folder.at('rejects.test.mjs')
      writeFileSync(file, "it('rejects', async () => void Promise.reject(new Error('nobody handles this')))")
      const args = ['node_modules/mocha/bin/mocha.js', flag, '--jobs=2', file]
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
      assert.notEqual(status, 0)
      assert.match(stdout + stderr, /nobody handles this/)
    })
})
