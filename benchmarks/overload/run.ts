/**
 * `npm run bench -- overload [ROW...] [--publish]` prints the share of its capacity that each call serves under overload,
 * and fails if one serves too little or does not recover. `--times`, `--processes` and `--seed` choose other loads.
 * `--without-commands` makes the clients use the reads and writes that they use on ZooKeeper's servers.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { setWarningHandler } from '../../lib/index.ts'
import { usingPaths } from '../../test/support/without-commands.ts'
import { capacityOf, hasRecovered, limitKinds, measure, shareMin } from './measure.ts'
import { scenarios } from './scenarios.ts'

const pageFile = resolve(import.meta.dirname, '../results/overload.md')
const options = {
  times: { type: 'string', default: '1,2,10,50' },
  processes: { type: 'string', default: '3,30' },
  seed: { type: 'string', default: '1' },
  'without-commands': { type: 'boolean', default: false },
  publish: { type: 'boolean', default: false },
} as const

const numbersIn = (list: string): number[] => list.split(',').map(Number)

/** A light load needs longer, because chance decides how many of its few calls arrive. */
const spanAt = (times: number): number => Math.max(6, 40 / times)

export async function runOverload(args: readonly string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
  const unknown = positionals.find((name) => !(name in scenarios))
  if (unknown !== undefined) throw new Error(`there is no row ${unknown}; use ${Object.keys(scenarios).join(', ')}`)
  if (values.publish && args.some((arg) => arg.startsWith('--') && arg !== '--publish'))
    throw new Error('--publish measures the standard loads, so omit the other options')
  setWarningHandler(() => {})
  using _ = usingPaths(values['without-commands'] ? 'without commands' : 'with commands')
  let isRight = true
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (positionals.length > 0 && !positionals.includes(name)) continue
    const capacity = await capacityOf(scenario, 10)
    const cells = [`\`${name}\``, `${scenario.input}; limits of ${scenario.limitMs ?? 200} ms`, capacity.toFixed(0)]
    for (const processes of numbersIn(values.processes))
      for (const limit of limitKinds) {
        const shares: string[] = []
        for (const times of numbersIn(values.times)) {
          const load = { times, processes, limit, span: spanAt(times), seed: Number(values.seed) }
          const outcome = await measure(scenario, capacity, load)
          const percent = `${Math.floor(100 * outcome.share)}`
          shares.push(
            (outcome.share < shareMin ? `**${percent}**` : percent) + (hasRecovered(outcome) ? '' : ' (slow)'),
          )
          isRight &&= outcome.share >= shareMin && hasRecovered(outcome)
        }
        cells.push(shares.join(', '))
      }
    const line = `| ${cells.join(' | ')} |`
    console.log(line)
    if (values.publish) publish(name, line)
  }
  return isRight
}

/** Replaces or adds one row of the page's table, and keeps its text. */
function publish(name: string, line: string): void {
  const lines = readFileSync(pageFile, 'utf8').split('\n')
  const rowOf = (row: string): number => lines.findIndex((old) => old.startsWith(`| \`${row}\` |`))
  const last = Math.max(
    lines.findIndex((old) => old.startsWith('| ---')),
    ...Object.keys(scenarios).map(rowOf),
  )
  if (rowOf(name) === -1) lines.splice(last + 1, 0, line)
  else lines[rowOf(name)] = line
  writeFileSync(pageFile, lines.join('\n'))
}
