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

  /**
   * Renders a table. A contender that cannot run a workload gets a dash. A row without any result is an error, and so
   * are rows from different commits or machines.
   */
  table(columns: Columns, rows: Readonly<Record<string, Figure>>): string {
    const measured = Object.values(rows).flatMap(({ workload }) => this.#report[workload] ?? [])
    const runs = new Set(measured.map(({ commit, machine }) => `${commit} on ${machine}`))
    if (runs.size > 1) throw new Error(`a table mixes the results of ${[...runs].join(' and ')}: measure them together`)
    const lines = Object.entries(rows).map(([label, figure]) => {
      this.#required(figure, Object.values(columns).flat())
      const values = Object.values(columns).map((contenders) => this.#median(figure, contenders))
      return [label, ...values.map((value) => (value === undefined ? '–' : format(value, figure)))]
    })
    const headings = Object.keys(columns)
    const all = [['', ...headings], ['---', ...headings.map(() => '--:')], ...lines]
    return all.map((cells) => `| ${cells.join(' | ')} |`).join('\n')
  }

  #required(figure: Figure, contenders: readonly string[]): number {
    const value = this.#median(figure, contenders)
    if (value !== undefined) return value
    throw new Error(`the report has no result for ${JSON.stringify(figure)} and ${contenders.join(' or ')}`)
  }

  #median({ workload, setting = '', figure }: Figure, contenders: readonly string[]): number | undefined {
    const rows = this.#report[workload]?.rows.filter((row) => row.setting.includes(setting)) ?? []
    for (const contender of contenders) {
      const values = rows.find((row) => row.contender === contender && figure in row.figures)?.figures[figure]
      if (values !== undefined) return median(values)
    }
    return undefined
  }
}

const format = (value: number, { unit }: Figure): string => (unit ? `${rounded(value)} ${unit}` : rounded(value))
