/** Writes a run's results as Markdown tables, and as JSON with every window. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spread } from '../statistics.ts'
import type { Row, Sampling } from '../workload.ts'

/** One measured workload. */
export interface Measured {
  readonly what: string
  readonly at: string
  readonly machine: string
  readonly command: string
  /** The commit that was measured, as printed by `git describe`. */
  readonly commit: string
  readonly sampling: Sampling
  readonly rows: readonly Row[]
}

export type Report = Readonly<Record<string, Measured>>

/** Renders a Markdown table with one row per setting and contender. */
export function table(rows: readonly Row[]): string {
  const names = [...new Set(rows.flatMap(({ figures }) => Object.keys(figures)))]
  const lines = [
    `| setting | contender | ${names.join(' | ')} |`,
    `| --- | --- |${' ---: |'.repeat(names.length)}`,
    ...rows.map(({ setting, contender, figures }) => {
      const cells = names.map((name) => (figures[name] === undefined ? '' : spread(figures[name])))
      return `| ${setting} | ${contender} | ${cells.join(' | ')} |`
    }),
  ]
  return lines.join('\n')
}

/** Reads the results stored in `folder`, if any. */
export function readResults(folder: string): Report {
  const file = join(folder, 'report.json')
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Report) : {}
}

/** Stores `fresh` in `folder`, and keeps the stored results of the other `workloads`, in the order of its keys. */
export function writeResults(folder: string, workloads: object, fresh: Report): void {
  mkdirSync(folder, { recursive: true })
  const merged = { ...readResults(folder), ...fresh }
  const report = Object.fromEntries(
    Object.keys(workloads).flatMap((name) => (merged[name] === undefined ? [] : [[name, merged[name]]])),
  )
  writeFileSync(join(folder, 'report.json'), `${JSON.stringify(report, undefined, 2)}\n`)
  writeFileSync(join(folder, 'report.md'), markdown(report))
}

export function markdown(report: Report): string {
  const sections = Object.entries(report).map(([name, { what, sampling, rows, at, commit, machine }]) => {
    const origin = `Measured at ${at} UTC, at commit ${commit}, on ${machine}.`
    return `## ${name}\n\n${what} Sampling: \`${flagsOf(sampling)}\`. ${origin}\n\n${table(rows)}\n`
  })
  const introduction =
    'Cells show the median and, in parentheses, the range. Compare only figures that were measured on the same machine.'
  return `# Benchmark results\n\n${introduction}\n\n${sections.join('\n')}`
}

const flagsOf = ({ seconds, windows, runs, starts, warmUpSeconds }: Sampling): string =>
  `--seconds ${seconds} --windows ${windows} --runs ${runs} --starts ${starts} --warm-up ${warmUpSeconds}`
