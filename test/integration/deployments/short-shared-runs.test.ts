/** behaviour/ensembles/short-terms.test.ts has the same rule for a member that is not shared. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { built } from '../../support/bundle.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('a shared member whose hosts exit without closing', () => {
  it('finishes its checkpoint', async () => {
    using folder = new TempFolder()
    const program = await built('test/integration/processes/short-shared-run.ts')
    const run = (mode: string) => execFileSync(process.execPath, [program, folder.at('shared'), mode]).toString()
    for (let runs = 0; !run(runs === 0 ? 'fill' : 'idle').includes('checkpointed'); runs++)
      assert.ok(runs < 6, 'every run began the checkpoint again')
  })
})
