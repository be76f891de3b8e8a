import assert from 'node:assert/strict'
import { metrics } from '../../../adapters/metrics/definitions.ts'
import { withMetricsTable } from '../../../scripts/metrics-table.ts'
import { textOf } from './pages.ts'

describe('docs/reference/metrics.md', () => {
  const page = textOf('docs/reference/metrics.md')

  it('has the current table, with a help text for each metric', () => {
    assert.equal(page, withMetricsTable(page), 'run `npx tsx scripts/metrics-table.ts`')
    for (const { name, help } of metrics) assert.ok(help.length > 10 && page.includes(help), name)
  })

  it('queries only exported metrics', () => {
    const series = metrics.map(({ name, type }) => (type === 'histogram' ? `${name}_bucket` : name))
    for (const name of page.match(/embedded_coord_\w+/g) ?? assert.fail('no queries'))
      assert.ok(series.includes(name), name)
  })
})
