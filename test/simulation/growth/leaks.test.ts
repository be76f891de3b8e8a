/** Every member's heap returns to its baseline after resources come and go. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { ask, Children, startProgram } from '../../support/children.ts'
import type { ChurnName, ChurnResult } from './churn.ts'

/**
 * Background compilation, concurrent sweeping and the flushing of bytecode would make the heap's size depend on timing.
 */
const execArgv = [
  '--import=tsx',
  '--expose-gc',
  '--single-threaded',
  '--no-flush-bytecode',
  '--max-optimized-bytecode-size=0',
]

async function churn(name: ChurnName): Promise<ChurnResult> {
  await using children = new Children()
  const child = children.add(startProgram(new URL('./churn.ts', import.meta.url), [], { execArgv }))
  const failed = once(child, 'exit').then(([code]) => assert.fail(`the program exited with code ${code}`))
  return await Promise.race([ask<ChurnResult>(child, name), failed])
}

const names: readonly ChurnName[] = [
  'sessions that hold nothing',
  'sessions with an ephemeral node and a watch',
  'remote clients',
  'namespaces',
  'watches',
  'locks',
  'jobs',
  'job workers',
  'jobs with the member in a thread',
  'topics',
  'expiring keys',
  'rate-limit keys',
]

describe('memory leak check', () => {
  for (const name of names) {
    it(`the heap returns to its baseline after ${name}`, async () => {
      const { isFlat, growth } = await churn(name)
      assert.ok(isFlat, `growth per cycle, by round: ${growth.join(', ')} bytes`)
    })
  }

  it('detects a deliberate leak of one map entry per cycle', async () => {
    assert.equal((await churn('a deliberate leak')).isFlat, false)
  })
})
