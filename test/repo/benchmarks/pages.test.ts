/** The published figures must match the stored results, so that nobody edits a number by hand. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { renderPages } from '../../../benchmarks/report/pages.ts'
import { publishedWorkloads, resultsFolder } from '../../../benchmarks/report/published.ts'
import { Tables } from '../../../benchmarks/report/tables.ts'
import { type Measured, readResults } from '../../../benchmarks/report/write.ts'

describe('the published benchmark figures', () => {
  it('match the output of `npm run bench -- pages`', () => {
    for (const [path, text] of renderPages()) assert.equal(readFileSync(path, 'utf8').replaceAll('\r\n', '\n'), text)
  })

  it('include every published workload', () => {
    assert.deepEqual(Object.keys(readResults(resultsFolder)).sort(), Object.keys(publishedWorkloads).sort())
  })

  it('never mix two machines in one table', () => {
    const { durable, single } = readResults(resultsFolder) as Record<'durable' | 'single', Measured>
    const tables = new Tables({ durable, single: { ...single, machine: 'another machine' } })
    const rows = {
      one: { workload: 'durable', figure: 'ops per CPU-s' },
      other: { workload: 'single', figure: 'p50 ms' },
    }
    assert.throws(
      () => tables.table({ ours: ['embedded-coord'] }, rows),
      /a table mixes the results of .*another machine/,
    )
  })
})
