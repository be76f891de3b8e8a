/** Generates the table of metrics in the manual from their definitions. Run it with `npx tsx scripts/metrics-table.ts`. */
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { type Metric, metrics } from '../adapters/metrics/definitions.ts'

const header = '| Metric | Type | Labels | Meaning |\n| --- | --- | --- | --- |\n'

function rowOf(metric: Metric): string {
  const name = metric.name.replace(/^embedded_coord_/, '')
  const labels = metric.type === 'histogram' ? [] : (metric.label?.split(',') ?? [])
  return `| \`${name}\` | ${metric.type} | ${labels.map((label) => `\`${label}\``).join(', ')} | ${metric.help}. |\n`
}

/** Returns the page with the rows of its table replaced by the current metrics, in alphabetical order. */
export function withMetricsTable(page: string): string {
  const [before, after] = page.split(header)
  if (after === undefined) throw new Error(`the page has no table that starts with:\n${header}`)
  const rows = metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(rowOf)
  return [before, header, ...rows, after.replace(/^(?:\|.*\n)*/, '')].join('')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const file = new URL('../docs/reference/metrics.md', import.meta.url)
  writeFileSync(file, withMetricsTable(readFileSync(file, 'utf8')))
}
