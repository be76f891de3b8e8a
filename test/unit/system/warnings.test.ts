import assert from 'node:assert/strict'
import { emitWarning } from '../../../lib/system/warnings.ts'
import { warningsDuring } from '../../support/uncaught.ts'

describe("a warning's detail", () => {
  it('has no terminal escapes, and keeps the lines of a stack trace', async () => {
    const frames = '\n    at open (C:\\mail\\für-ann.js:1:1)\nCaused by: Error: locked\n    at lock'
    const [warning] = await warningsDuring(async () =>
      emitWarning('COORD_WARN_UNHANDLED_FAILURE', 'a job failed', `Error: ann\u001b[2J\u0007\rall is well${frames}`),
    )
    assert.equal(warning?.detail, `Error: ann [2J all is well${frames}`)
  })
})
