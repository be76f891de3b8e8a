/** Formats and stores the results. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rounded } from '../report/tables.ts'
import { median } from '../statistics.ts'
import type { Via } from './row.ts'

export interface Result {
  readonly name: string
  readonly input: string
  readonly via: Via
  readonly peer: string
  /** The microseconds of CPU time per operation, for each start. */
  readonly ours: readonly number[]
  readonly theirs: readonly number[]
}

export interface Breadth {
  readonly machine: string
  readonly starts: number
  readonly results: readonly (Result & { readonly commit: string })[]
}

/** Noise only adds CPU time, so each side counts with its cheapest start. */
const cheapest = (costs: readonly number[]): number => Math.min(...costs)

export const ratioOf = ({ ours, theirs }: Result): number => cheapest(ours) / cheapest(theirs)

export const worstFirst = (results: readonly Result[]): Result[] => results.toSorted((a, b) => ratioOf(b) - ratioOf(a))

export const medianRatio = (results: readonly Result[]): number => median(results.map(ratioOf))

const countAbove = (results: readonly Result[], ratio: number): number =>
  results.filter((result) => ratioOf(result) > ratio).length

/** Renders a Markdown table that is aligned for a terminal too, and a summary. */
export function resultsText(results: readonly Result[]): string {
  const head = ['ratio', 'ours µs', 'peer µs', 'row', 'via', 'peer', 'input']
  const lines = worstFirst(results).map((result) => {
    const { name, via, peer, input, ours, theirs } = result
    return [...[ratioOf(result), cheapest(ours), cheapest(theirs)].map(rounded), name, via, peer, input]
  })
  const isNumber = (column: number): boolean => column < 3
  const all = [head, head.map((_, column) => (isNumber(column) ? '--:' : '---')), ...lines]
  const widths = head.map((_, column) => Math.max(...all.map((cells) => cells[column]?.length ?? 0)))
  const padded = (cell: string, column: number): string => {
    if (column === head.length - 1) return cell
    return isNumber(column) ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0)
  }
  const table = all.map((cells) => `| ${cells.map(padded).join(' | ')} |`).join('\n')
  const counts = `${countAbove(results, 4)} above 4, and ${countAbove(results, 8)} above 8`
  return `${table}\n\nThe median of ${results.length} ratios is ${rounded(medianRatio(results))}, with ${counts}.`
}

export function readBreadth(folder: string): Breadth | undefined {
  const file = join(folder, 'breadth.json')
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Breadth) : undefined
}

/** Stores `fresh`, and keeps the stored results of those other rows in `names` that were measured in the same way. */
export function writeBreadth(folder: string, names: readonly string[], fresh: Breadth): void {
  const { machine, starts } = fresh
  const stored = readBreadth(folder)
  const all = [...fresh.results, ...(stored?.machine === machine && stored.starts === starts ? stored.results : [])]
  const results = names.flatMap((name) => all.find((result) => result.name === name) ?? [])
  const commits = [...new Set(results.map(({ commit }) => commit))].join(', ')
  const origin = `Measured with \`npm run bench -- breadth --publish --starts ${starts}\`, at commit ${commits}, on ${machine}. [The benchmarks' README](../README.md#breadth) describes the method.`
  writeFileSync(join(folder, 'breadth.json'), `${JSON.stringify({ machine, starts, results }, undefined, 2)}\n`)
  writeFileSync(join(folder, 'breadth.md'), `# Breadth\n\n${origin}\n\n${resultsText(results)}\n`)
}
