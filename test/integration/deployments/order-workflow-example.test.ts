/** Runs examples/order-workflow with real processes. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

describe('the order workflow example', () => {
  it('resumes at the interrupted step after every kill -9, and performs each step once', async () => {
    const args = ['--import', 'tsx', 'examples/order-workflow/run.ts']
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 170_000 })
    const steps = ['charge', 'ship-book', 'survey']
    assert.deepEqual(
      stdout
        .replaceAll(/ [\da-f]{32}-.*/g, '')
        .trimEnd()
        .split('\n'),
      [
        ...steps.flatMap((step) => [`started ${step}`, 'kill -9', `started ${step}`]),
        'finished charge, approved by finance, ship-book, survey',
        'calls of external services:',
        ...steps,
      ],
    )
  })
})
