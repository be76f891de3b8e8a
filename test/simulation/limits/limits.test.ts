/**
 * Takes the tree to its documented limits. The full run uses the real counts. Otherwise a few shapes run with smaller
 * counts and a stack that is eight times smaller, so that a spread or a recursion still overflows it.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { built } from '../../support/bundle.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { shapes } from './shapes.ts'

const isFull = process.env['CI_FULL'] !== undefined
const names = isFull
  ? Object.keys(shapes)
  : ['Cyrillic names', 'the deepest path', 'pipelined transactions', 'many long ACLs']
const [flags, scale] = isFull ? [[], 1] : [['--stack-size=120'], 0.17]

describe('data at the documented limits is listed, backed up, copied, restored and deleted', () => {
  const folder = folderFor('each')

  for (const name of names)
    it(name, async () => {
      const program = await built('test/simulation/limits/run-shape.ts')
      const { status, stderr } = spawnSync(process.execPath, [...flags, program, name, `${scale}`, folder.path], {
        encoding: 'utf8',
      })
      assert.equal(status, 0, stderr)
    })
})
