import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { ended } from '../../repo/docs/together.ts'

describe('examples/log-collection', () => {
  it('prints every step and exits with code 0', async () => {
    const runner = spawn(process.execPath, ['--import', 'tsx', 'examples/log-collection/run.ts'])
    const { code, output } = await ended(runner)
    assert.equal(code, 0, output)
    const steps = [...output.matchAll(/^ *\d+\.\d\d s {2}(?<step>\w+) /gm)].map(({ groups }) => groups?.['step'])
    assert.deepEqual(steps, ['submit', 'assign', 'collect', 'kill', 'join', 'verify', 'stop'], output)
    assert.match(output, /verify +(?<count>\d+) lines were written and \k<count> collected/)
  })
})
