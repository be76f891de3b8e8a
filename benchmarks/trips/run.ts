/**
 * `npm run bench -- trips [ROW...] [--record] [--detail]` prints the calls, round trips and log entries of each operation,
 * and fails if one exceeds record.json.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { type Counts, countRow, countRows, type Row } from './count.ts'
import { rows } from './rows.ts'

export type TripRecord = Readonly<Record<string, Counts>>

const columns = ['calls', 'trips', 'entries'] as const
const recordFile = resolve(import.meta.dirname, 'record.json')
const options = { record: { type: 'boolean' }, detail: { type: 'boolean' } } as const

export const advice: string =
  'To see the calls, run `npm run bench -- trips ROW --detail`. If they are needed, run `npm run bench -- trips --record`, and give the reason in the commit.'

export const readRecord = (): TripRecord => JSON.parse(readFileSync(recordFile, 'utf8'))

/** Describes each count that exceeds its record, and each row without a record. */
export function risesOf(counted: TripRecord, record: TripRecord): readonly string[] {
  return Object.entries(counted).flatMap(([name, counts]) => {
    const before = record[name]
    if (before === undefined) return `${name} has no record`
    const risen = columns.filter((column) => counts[column] > before[column])
    return risen.map((column) => `${name}: ${column} rose from ${before[column]} to ${counts[column]}`)
  })
}

export async function runTrips(args: readonly string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
  const unknown = positionals.find((start) => ![...rows.keys()].some((name) => name.startsWith(start)))
  if (unknown !== undefined) throw new Error(`no row starts with ${unknown}; see ${recordFile}`)
  const isChosen = (name: string): boolean =>
    positionals.length === 0 || positionals.some((start) => name.startsWith(start))
  const counted = await countRows(new Map([...rows].filter(([name]) => isChosen(name))))
  const record = readRecord()
  printLine('row', columns)
  for (const [name, counts] of Object.entries(counted)) {
    const cellOf = (column: keyof Counts): string => {
      const before = record[name]?.[column] ?? counts[column]
      return before === counts[column] ? `${before}` : `${before} → ${counts[column]}`
    }
    printLine(name, columns.map(cellOf))
    if (values.detail) await printCalls(rows.get(name) as Row)
  }
  const rises = risesOf(counted, record)
  if (rises.length > 0) console.error([...rises, ...(values.record ? [] : [advice])].join('\n'))
  if (values.record) writeRecord({ ...record, ...counted })
  return values.record === true || rises.length === 0
}

function printLine(name: string, cells: readonly string[]): void {
  console.log(name.padEnd(40) + cells.map((cell) => cell.padStart(15)).join(''))
}

async function printCalls(row: Row): Promise<void> {
  const totals = new Map<string, number>()
  await countRow(row, (kind) => totals.set(kind, (totals.get(kind) ?? 0) + 1))
  for (const [kind, total] of totals) printLine(`  ${kind}`, [(total / row.count).toFixed(2)])
}

function writeRecord(record: TripRecord): void {
  const lines = [...rows.keys()].flatMap((name) => {
    const counts = record[name]
    if (counts === undefined) return []
    return `  ${JSON.stringify(name)}: { ${columns.map((column) => `"${column}": ${counts[column]}`).join(', ')} }`
  })
  writeFileSync(recordFile, `{\n${lines.join(',\n')}\n}\n`)
}
