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

  it('show the ranges where the samples disagree about who is ahead', () => {
    const { single } = readResults(resultsFolder) as Record<'single', Measured>
    const samples = { a: [1, 2, 4], b: [3, 5, 6], c: [7, 8, 9] }
    const rows = Object.entries(samples).map(([contender, ms]) => ({ setting: '', contender, figures: { ms } }))
    const table = new Tables({ single: { ...single, rows } }).table(
      { a: ['a'], b: ['b'], c: ['c'], d: ['d'] },
      { latency: { workload: 'single', figure: 'ms', unit: 'ms' } },
    )
    assert.equal(table.split('\n').at(-1), '| latency | 2 ms (1 to 4) | 5 ms (3 to 6) | 8 ms | – |')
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
