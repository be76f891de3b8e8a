/**
 * The seeded world produces identical traces on every Node version. Runs the same seeds twice on the current version
 * and once on each of two versions installed from npm. Requires registry access.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { folderFor } from '../../support/temp-folder.ts'

const run = promisify(execFile)
const root = fileURLToPath(new URL('../../..', import.meta.url))
const imports = ['--import', 'tsx', '--import', './test/support/thresholds/register.ts']
const seeds = ['--seeds', '5', '--start', '500']

/** The trace hashes by seed, as one line. */
async function hashesOf(node: string): Promise<string> {
  const program = [...imports, 'test/simulation/world/run.ts', ...seeds, '--hashes', '--shrink', '0']
  const { stdout } = await run(node, program, { cwd: root, env: { ...process.env, NODE_OPTIONS: '' } })
  const line = stdout.split('\n').find((text) => text.startsWith('{"500"'))
  assert.ok(line !== undefined, stdout)
  return line
}

describe('simulation determinism', () => {
  const folder = folderFor('all')

  it('produces identical traces for a seed in repeated runs and on Node 20, 22 and 24', async () => {
    const packages = ['node22@npm:node@22', 'node24@npm:node@24']
    await run('npm', ['install', '--no-save', '--no-audit', '--no-fund', '--prefix', folder.path, ...packages])
    const others = ['node22', 'node24'].map((name) => folder.at('node_modules', name, 'bin', 'node'))
    const hashes = await Promise.all([process.execPath, process.execPath, ...others].map(hashesOf))
    const versions = await Promise.all(others.map(async (node) => (await run(node, ['-v'])).stdout.trim()))
    assert.match(versions.join(), /v22\..*v24\./)
    assert.deepEqual(new Set(hashes).size, 1, `traces differ between ${process.version}, ${versions.join()}`)
  })
})
