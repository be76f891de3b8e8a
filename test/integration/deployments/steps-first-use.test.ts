/** The async context of steps is created on first use, which only a new process can show. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const program = `
import { AsyncLocalStorage } from 'node:async_hooks'
import { joinEnsemble } from '${new URL('../../../lib/index.ts', import.meta.url).href}'
let isUsed = false
for (const name of ['run', 'enterWith']) {
  const original = AsyncLocalStorage.prototype[name]
  AsyncLocalStorage.prototype[name] = function (...args) {
    isUsed = true
    return original.apply(this, args)
  }
}
const coord = await joinEnsemble({ valueEncoding: 'json' })
const jobs = coord.jobs('orders')
await jobs.work(async (value, run) => {
  if (value === 'plain') return run.report(1).then(() => 'done')
  if (value === 'next') return run.waitFor('cancel', { timeoutMs: 1 })
  await run.step('invoice', () => jobs.job(run.id).send('cancel', 'carried'))
  await jobs.submit('next', { id: run.id, replace: true })
})
for (const id of ['plain', 'first']) console.log(await (await jobs.submit(id, { id })).result(), String(isUsed))
await coord.close()
`

describe('the async context of steps', () => {
  it('is not used by plain jobs, and covers the first job function that calls a step', async () => {
    const args = ['--import', 'tsx', '--input-type=module', '--eval', program]
    assert.equal((await promisify(execFile)(process.execPath, args)).stdout, 'done false\ncarried true\n')
  })
})
