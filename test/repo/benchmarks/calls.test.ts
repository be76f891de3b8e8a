/** The limit on the function calls of an operation. The `benchmarks` group counts them. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { operationNames } from '../../../benchmarks/calls/count.ts'
import { risenOperations } from '../../../benchmarks/calls/run.ts'

describe('the record of function calls', () => {
  it('rejects a rise of more than 3 %, and an operation without a record', () => {
    const recorded = { calls: 1000, reason: 'a test' }
    const totals = new Map(Object.entries({ fewer: 500, within: 1030, above: 1031, unrecorded: 1 }))
    const record = { fewer: recorded, within: recorded, above: recorded }
    assert.deepEqual(risenOperations(totals, record), ['above', 'unrecorded'])
  })

  it('has a count and a reason for each operation', () => {
    const record = JSON.parse(readFileSync(new URL('../../../benchmarks/calls/record.json', import.meta.url), 'utf8'))
    assert.deepEqual(Object.keys(record), operationNames)
    for (const name of operationNames) assert.ok(record[name].calls > 0 && record[name].reason.length > 0, name)
  })
})
