/** The dashboard and the alert rules use metrics that `observe` exports. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { metrics } from '../../../adapters/metrics/definitions.ts'

const folder = 'examples/monitoring'

const exported = new Set(
  metrics.flatMap(({ name, type }) =>
    type === 'histogram' ? ['_bucket', '_sum', '_count'].map((end) => `${name}${end}`) : [name],
  ),
)

/**
 * Returns the metric names in `text` that are not exported. Prometheus accepts a misspelt name and silently shows no
 * data.
 */
function unknownIn(text: string): string[] {
  return [...text.matchAll(/\bembedded_coord_\w+/g)].map(([name]) => name).filter((name) => !exported.has(name))
}

describe('the monitoring example', () => {
  it('queries only metrics that exist, and shows every metric on the Grafana dashboard', () => {
    const dashboard = readFileSync(`${folder}/grafana-dashboard.json`, 'utf8')
    const rules = readFileSync(`${folder}/alert-rules.yaml`, 'utf8')
    const ruleTests = readFileSync(`${folder}/alert-rules.test.yaml`, 'utf8')
    assert.deepEqual(unknownIn(`${dashboard}\n${rules}\n${ruleTests}`), [])
    assert.deepEqual(unknownIn('embedded_coord_leaders'), ['embedded_coord_leaders'])
    for (const { name } of metrics) assert.ok(dashboard.includes(name), `the dashboard does not show ${name}`)
  })
})
