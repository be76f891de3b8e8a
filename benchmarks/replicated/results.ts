/** The operations of the replicated comparison, and its section of the manual. */
import { join } from 'node:path'
import { resultsFolder } from '../report/published.ts'
import { rounded } from '../report/tables.ts'
import type { Report } from '../report/write.ts'
import { median, ratios } from '../statistics.ts'

export const replicatedFolder: string = join(resultsFolder, 'replicated')

/** The labels of the operations, in the order in which they are measured. */
export const operations: Readonly<Record<string, string>> = {
  lock: 'Lock and release',
  'shared-job': 'Job with its result, through `share`',
  set: '`set`',
  job: 'Job with its result',
  message: 'Message to three subscribers',
  limit: 'Rate-limit decision',
  get: 'Linearizable `get`',
  local: 'Local `get`',
  idle: 'One idle second',
}

export const loads = { light: '100 per second', busy: '20 in flight' } as const

export const cpuFigure = 'CPU time µs'

const ours = 'embedded-coord'

/** Renders our CPU time, and its ratio to that of each other contender in windows of the same round. */
export function ratioTable(report: Report): string {
  const all = Object.values(report).flatMap(({ rows }) => rows)
  const others = [...new Set(all.map(({ contender }) => contender))].filter((name) => name !== ours).sort(byColumn)
  const lines = Object.entries(report).flatMap(([name, { rows }]) =>
    [...new Set(rows.map(({ setting }) => setting))].map((setting) => {
      const costsOf = (contender: string): readonly number[] | undefined =>
        rows.find((row) => row.setting === setting && row.contender === contender)?.figures[cpuFigure]
      const own = costsOf(ours) ?? []
      const cells = others
        .map(costsOf)
        .map((costs) => (costs === undefined ? '–' : ratioText(median(ratios(own, costs)))))
      return [[operations[name], setting].filter(Boolean).join(', '), `${rounded(median(own))} µs`, ...cells]
    }),
  )
  const head = ['', 'Our CPU time', ...others.map((name) => `Ratio to ${name}`)]
  return [head, head.map((_, column) => (column === 0 ? '---' : '--:')), ...lines]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n')
}

const ratioText = (ratio: number): string => (ratio < 0.01 ? 'below 0.01' : ratio.toFixed(2))

const byColumn = (a: string, b: string): number => a.localeCompare(b, 'en')

export function replicatedSection(report: Report): string {
  const machines = [...new Set(Object.values(report).map(({ machine }) => machine))].join(' and ')
  return `## Three members, etcd and a replicated Redis

Three application processes each embed a member, or use three etcd servers, or a Redis primary with two replicas. A write is acknowledged once two of the three have synced it. The CPU time per operation is that of all processes, so a ratio below 1 means that embedded-coord is cheaper.

${ratioTable(report)}

The guarantees still differ:

- Redis has no failover here. Its reads check no quorum, and can return writes that are not replicated yet. Its lock has no queue or fencing token, and BullMQ's workers wait for no replica. The tuned Redis pipelines all writes on one connection per process.
- etcd's writes and reads match ours. Its lock here has no queue, and its job is three bare writes, without retries or competing workers.
- The rate limits of both use fixed windows.

\`npm run bench -- replicated --publish\` measured these figures on ${machines}. \`benchmarks/results/replicated/report.md\` has the latencies and ranges.`
}
