/**
 * `npm run bench -- calls [OPERATION...] [--record REASON] [--against FOLDER]` fails if an operation calls more of our
 * functions than record.json allows. Costs that are added in small steps are within the noise of any timing, but a count
 * shows them.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { buildPackage, root } from '../build.ts'
import { type Calls, countCalls, operationNames } from './count.ts'

interface Recorded {
  readonly calls: number
  /** Why the count last changed. */
  readonly reason: string
}

type CallRecord = Readonly<Record<string, Recorded>>

const riseMax = 0.03
const listedFunctions = 20
const recordFile = resolve(import.meta.dirname, 'record.json')

const options = { record: { type: 'string' }, against: { type: 'string' } } as const

export async function runCalls(args: readonly string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
  const names = positionals.length === 0 ? operationNames : positionals
  const unknown = names.find((name) => !operationNames.includes(name))
  if (unknown !== undefined) throw new Error(`unknown operation ${unknown}; expected ${operationNames.join(', ')}`)
  const reason = values.record?.trim()
  if (reason === '') throw new Error('--record needs the reason for the new counts')
  buildPackage()
  const counted = await countCalls(root, names)
  if (values.against !== undefined)
    for (const [name, before] of await countCalls(resolve(values.against), names))
      printAddedCalls(name, before, counted.get(name) as Calls)

  const record: Record<string, Recorded> = JSON.parse(readFileSync(recordFile, 'utf8'))
  const totals = new Map([...counted].map(([name, calls]) => [name, totalOf(calls)]))
  for (const [name, calls] of totals) console.log(`${name}: ${calls} calls, and ${record[name]?.calls} in the record`)
  if (reason !== undefined) {
    for (const [name, calls] of totals) if (calls !== record[name]?.calls) record[name] = { calls, reason }
    writeFileSync(recordFile, `${JSON.stringify(record, undefined, 2)}\n`)
  }
  const risen = risenOperations(totals, record)
  if (risen.length > 0)
    console.error(
      `The calls of ${risen.join(', ')} have risen by more than ${100 * riseMax} %. To find them, build the previous commit in another folder, and add --against FOLDER. If they are needed, add --record 'REASON'.`,
    )
  return risen.length === 0
}

/** Returns the operations that exceed their record, or have none. */
export function risenOperations(totals: ReadonlyMap<string, number>, record: CallRecord): readonly string[] {
  return [...totals].filter(([name, calls]) => calls > (1 + riseMax) * (record[name]?.calls ?? 0)).map(([name]) => name)
}

const totalOf = (calls: Calls): number => Math.round([...calls.values()].reduce((sum, count) => sum + count, 0))

/** Prints the functions whose calls have risen most. A renamed function counts as new. */
function printAddedCalls(operation: string, before: Calls, now: Calls): void {
  console.log(`${operation}: ${totalOf(before)} calls in the other build. These functions are called more often now:`)
  const added = [...now].map(([name, calls]) => ({ name, calls: Math.round(calls - (before.get(name) ?? 0)) }))
  for (const { name, calls } of added.sort((a, b) => b.calls - a.calls).slice(0, listedFunctions))
    if (calls > 0) console.log(`${`+${calls}`.padStart(7)}  ${name}`)
}
