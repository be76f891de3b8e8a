/** The async context of jobs is created on first use, which only a new process can show. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const programWith = (workflow: string): string => `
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
const pause = () => new Promise((resolve) => setTimeout(resolve, 1))
const invoice = (run) => run.step('invoice', () => jobs.job(run.id).send('cancel', 'carried'))
const replace = (run) => jobs.submit('next', { id: run.id, replace: true })
const edits = []
const editor = setInterval(async () => edits.shift()?.(), 1)
const untilEdited = (run) => new Promise((resolve) => edits.push(() => resolve(replace(run))))
await coord.withLock('/lock', () => coord.jobs('mails').submit(1))
console.log(String(isUsed))
const observed = (fn) => (value, run) => {
  const result = fn(value, run)
  result.catch(() => {})
  return result
}
await jobs.work(observed(async (value, run) => {
  if (value === 'next') return run.waitFor('cancel', { timeoutMs: 1 })
  ${workflow}
}))
for (const id of ['first', 'second'])
  console.log(String(await (await jobs.submit(id, { id })).result()), String(isUsed))
clearInterval(editor)
await coord.close()
`

const workflows: Record<string, [workflow: string, event: string | undefined]> = {
  'replaces itself': ['await invoice(run); await replace(run)', 'carried'],
  'awaits before its first step, and replaces itself': [
    'await pause(); await invoice(run); await pause(); await replace(run)',
    'carried',
  ],
  'replaces itself in a helper': [
    'return Promise.all([pause().then(async () => { await invoice(run); return pause().then(() => replace(run)) })])',
    'carried',
  ],
  'awaits before its first step, and is edited': [
    'await pause(); await invoice(run); await untilEdited(run)',
    undefined,
  ],
}

describe('only workers use an async context, and the first workflow has the result of the second', () => {
  for (const [title, [workflow, event]] of Object.entries(workflows))
    it(`if it ${title}`, async () => {
      const args = ['--import', 'tsx', '--input-type=module', '--eval', programWith(workflow)]
      const { stdout } = await promisify(execFile)(process.execPath, args)
      assert.equal(stdout, `false\n${event} true\n${event} true\n`)
    })
})
