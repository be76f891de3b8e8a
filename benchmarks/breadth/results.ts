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
  /** The bare Node.js server, if the row has one. */
  readonly floor?: readonly number[]
  /** The last release in the same run, with its own peer if that uses our member too. */
  readonly release?: { readonly version: string } & Costs
}

type Costs = Pick<Result, 'ours' | 'theirs'>

/** A ratio is always from one run, but the rows may be from several. */
export interface Stored extends Result {
  readonly machine: string
  readonly commit: string
  /** The limit of the warm-up. Without it, the row was warmed up for only 8 rounds. */
  readonly warmUpSeconds?: number
}

export type Breadth = readonly Stored[]

/** Noise only adds CPU time, so each side counts with its cheapest start. */
const cheapest = (costs: readonly number[]): number => Math.min(...costs)

export const ratioOf = ({ ours, theirs }: Costs): number => cheapest(ours) / cheapest(theirs)

export const worstFirst = (results: readonly Result[]): Result[] => results.toSorted((a, b) => ratioOf(b) - ratioOf(a))

export const medianRatio = (results: readonly Costs[]): number => median(results.map(ratioOf))

const countAbove = (results: readonly Costs[], ratio: number): number =>
  results.filter((result) => ratioOf(result) > ratio).length

/** Renders a Markdown table that is aligned for a terminal too, and a summary. */
export function resultsText(results: readonly Result[]): string {
  const head = ['ratio', 'last release', 'floor', 'ours µs', 'peer µs', 'row', 'via', 'peer', 'input']
  const lines = worstFirst(results).map((result) => {
    const { name, via, peer, input, ours, theirs, release, floor } = result
    const ratios = [result, release, floor && { ours: floor, theirs }].map((one) => (one ? rounded(ratioOf(one)) : '–'))
    return [...ratios, rounded(cheapest(ours)), rounded(cheapest(theirs)), name, via, peer, input]
  })
  const isNumber = (column: number): boolean => column < 5
  const all = [head, head.map((_, column) => (isNumber(column) ? '--:' : '---')), ...lines]
  const widths = head.map((_, column) => Math.max(...all.map((cells) => cells[column]?.length ?? 0)))
  const padded = (cell: string, column: number): string => {
    if (column === head.length - 1) return cell
    return isNumber(column) ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0)
  }
  const table = all.map((cells) => `| ${cells.map(padded).join(' | ')} |`).join('\n')
  const counts = `${countAbove(results, 4)} above 4, and ${countAbove(results, 8)} above 8`
  const summary = `The median of ${results.length} ratios is ${rounded(medianRatio(results))}, with ${counts}.`
  return `${table}\n\n${[summary, ...releaseText(results)].join(' ')}`
}

const rowsText = (count: number): string => (count === 1 ? 'one row' : `${count} rows`)

/** Compares the rows that were measured beside a release with that release. Returns one sentence per release. */
export function releaseText(results: readonly Result[]): string[] {
  return [...new Set(results.flatMap(({ release }) => release?.version ?? []))].map((version) => {
    const now = results.filter(({ release }) => release?.version === version)
    const before = now.flatMap(({ release }) => release ?? [])
    const summaryOf = (costs: readonly Costs[]): string =>
      `a median of ${rounded(medianRatio(costs))}, with ${countAbove(costs, 4)} above 4`
    return `Release ${version} ran beside ${rowsText(now.length)}, and had ${summaryOf(before)}. This release has ${summaryOf(now)}, in those rows.`
  })
}

/** Says how many rows were measured in which way. */
export function originOf(results: Breadth): string {
  const ways = results.map(({ ours, warmUpSeconds, machine }) => {
    const warmUp = warmUpSeconds === undefined ? '8 rounds' : `60 rounds or ${warmUpSeconds} s`
    const starts = ours.length === 1 ? 'one start' : `the cheapest of ${ours.length} starts`
    return `with ${starts} per side and a warm-up of ${warmUp}, on ${machine}`
  })
  const counted = [...new Set(ways)].map((way) => `${rowsText(ways.filter((one) => one === way).length)} ${way}`)
  return `\`npm run bench -- breadth --publish\` measured ${counted.join('; and ')}.`
}

export function readBreadth(folder: string): Breadth {
  const file = join(folder, 'breadth.json')
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Breadth) : []
}

/** Stores `fresh`, and keeps the stored results of the other rows in `names`. */
export function writeBreadth(folder: string, names: readonly string[], fresh: Breadth): void {
  const all = [...fresh, ...readBreadth(folder)]
  const results = names.flatMap((name) => all.find((result) => result.name === name) ?? [])
  const commits = [...new Set(results.map(({ commit }) => commit))].join(', ')
  const origin = `${originOf(results)} The results are from commit ${commits}. [The benchmarks' README](../README.md#breadth) describes the method. The first three columns are ratios to the peer.`
  writeFileSync(join(folder, 'breadth.json'), `${JSON.stringify(results, undefined, 2)}\n`)
  writeFileSync(join(folder, 'breadth.md'), `# Breadth\n\n${origin}\n\n${resultsText(results)}\n`)
}

/** Returns the names whose stored result is not yet in steady state on `machine`, with the worst ratio first. */
export function remainingOf(names: readonly string[], stored: Breadth, machine: string): string[] {
  const isDone = (one: Stored): boolean => one.machine === machine && one.warmUpSeconds !== undefined
  const order = worstFirst(stored).map(({ name }) => name)
  return names
    .filter((name) => !stored.some((one) => one.name === name && isDone(one)))
    .toSorted((a, b) => order.indexOf(a) - order.indexOf(b))
}
