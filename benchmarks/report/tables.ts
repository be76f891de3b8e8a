/** Builds the Markdown tables of the published pages from a report. */
import { median } from '../statistics.ts'
import type { Report } from './write.ts'

/** Column headings, each with the names that its contender has in the workloads. The first name with a result is used. */
export type Columns = Readonly<Record<string, readonly string[]>>

/** Selects a figure. `setting` is any part of the setting's text. */
export interface Figure {
  readonly workload: string
  readonly setting?: string
  readonly figure: string
  /** Appended to the number. */
  readonly unit?: string
}

type Samples = readonly number[]

/** Rounds to three significant digits, because the runs cannot resolve more. */
export const rounded = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })

export class Tables {
  readonly #report: Report

  constructor(report: Report) {
    this.#report = report
  }

  /** Returns the formatted median of a figure, and throws if the report lacks it. */
  text(figure: Figure, contenders: readonly string[]): string {
    return format(this.#required(figure, contenders), figure)
  }

  /** Like `text`, with the lowest and highest sample. */
  textWithRange(figure: Figure, contenders: readonly string[]): string {
    return formatWithRange(this.#required(figure, contenders), figure)
  }

  /**
   * Renders a table. A contender that cannot run a workload gets a dash. A row without any result is an error, and so
   * are rows from different commits or machines. Contenders whose samples overlap are shown with their ranges.
   */
  table(columns: Columns, rows: Readonly<Record<string, Figure>>): string {
    const measured = Object.values(rows).flatMap(({ workload }) => this.#report[workload] ?? [])
    const runs = new Set(measured.map(({ commit, machine }) => `${commit} on ${machine}`))
    if (runs.size > 1) throw new Error(`a table mixes the results of ${[...runs].join(' and ')}: measure them together`)
    const lines = Object.entries(rows).map(([label, figure]) => {
      this.#required(figure, Object.values(columns).flat())
      const row = Object.values(columns).map((contenders) => this.#samples(figure, contenders))
      const cells = row.map((samples) => {
        if (samples === undefined) return '–'
        const isClose = row.some((other) => other !== undefined && other !== samples && overlap(samples, other))
        return isClose ? formatWithRange(samples, figure) : format(samples, figure)
      })
      return [label, ...cells]
    })
    const headings = Object.keys(columns)
    const all = [['', ...headings], ['---', ...headings.map(() => '--:')], ...lines]
    return all.map((cells) => `| ${cells.join(' | ')} |`).join('\n')
  }

  #required(figure: Figure, contenders: readonly string[]): Samples {
    const samples = this.#samples(figure, contenders)
    if (samples !== undefined) return samples
    throw new Error(`the report has no result for ${JSON.stringify(figure)} and ${contenders.join(' or ')}`)
  }

  #samples({ workload, setting = '', figure }: Figure, contenders: readonly string[]): Samples | undefined {
    const rows = this.#report[workload]?.rows.filter((row) => row.setting.includes(setting)) ?? []
    for (const contender of contenders) {
      const values = rows.find((row) => row.contender === contender && figure in row.figures)?.figures[figure]
      if (values !== undefined) return values
    }
    return undefined
  }
}

const overlap = (a: Samples, b: Samples): boolean =>
  Math.min(...a) <= Math.max(...b) && Math.min(...b) <= Math.max(...a)

const format = (samples: Samples, { unit }: Figure): string => `${rounded(median(samples))}${unit ? ` ${unit}` : ''}`

function formatWithRange(samples: Samples, figure: Figure): string {
  const [lowest, highest] = [rounded(Math.min(...samples)), rounded(Math.max(...samples))]
  return lowest === highest ? format(samples, figure) : `${format(samples, figure)} (${lowest} to ${highest})`
}
