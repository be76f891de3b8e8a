/** Runs the demo of `npm start`, and the unit test of its orders service. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const node = (...args: string[]) => promisify(execFile)(process.execPath, ['--import', 'tsx', ...args])

describe('examples/microservices', () => {
  it('bills every order although the leader is killed', async () => {
    const { stdout } = await node('examples/microservices/run.ts')
    assert.match(stdout, /kill -9 of the leader.* (\d+) orders were acknowledged, and all \1 were billed/s)
  })

  it('passes its unit test', async () => {
    const { stdout } = await node('--test', '--test-reporter=tap', 'examples/microservices/orders.test.ts')
    assert.match(stdout, /^# pass 1$/m)
  })
})
