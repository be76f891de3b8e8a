/** Formats text for the terminal. Stored data is untrusted, so terminal control characters in it are escaped. */
import { styleText } from 'node:util'
import type { Overview, ProcessView } from '../../lib/operator/shapes.ts'

const escapes: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '\\': '\\\\' }

/**
 * Escapes line breaks, terminal control characters and bidirectional overrides, so that the text prints safely on one
 * line.
 */
export function safe(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\\]/gu, (character) => {
    const code = character.codePointAt(0) as number
    return (
      escapes[character] ?? (code > 0xffff ? `\\u{${code.toString(16)}}` : `\\u${code.toString(16).padStart(4, '0')}`)
    )
  })
}

/** Escapes terminal control characters and bidirectional overrides in JSON text, without changing its value. */
export const safeJson = (json: string): string =>
  json.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) =>
    character
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  )

/** Like `safe`, but preserves line breaks and backslashes. */
export function safeLines(text: string): string {
  return text.split('\n').map(safe).join('\n').replaceAll('\\\\', '\\')
}

/** Applies a style, unless stdout is not a terminal or `NO_COLOR` is set. */
export function styled(style: Parameters<typeof styleText>[0], text: string): string {
  const isPlain = process.stdout.isTTY !== true || (process.env['NO_COLOR'] ?? '') !== ''
  return isPlain ? text : styleText(style, text)
}

/**
 * The maximum width to which a table column is padded. A longer cell shifts the rest of its own row to the right, so a
 * single long value does not widen the whole table.
 */
const columnWidthMax = 80

/** Formats a table whose columns fit their longest cell, up to `columnWidthMax`. Cells are escaped with `safe`. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const cells = [head, ...rows.map((row) => row.map(safe))]
  const widthOf = (column: number): number => cells.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0)
  const widths = head.map((_, column) => Math.min(columnWidthMax, widthOf(column)))
  const lines = cells.map((row) =>
    row
      .map((cell, column) => (column === head.length - 1 ? cell : cell.padEnd(widths[column] as number)))
      .join('  ')
      .trimEnd(),
  )
  return [styled('bold', lines[0] as string), ...lines.slice(1)].join('\n')
}

/** Formats a count with its noun: `1 node`, `2 nodes`. */
export const plural = (count: number, singular: string, many: string = `${singular}s`): string =>
  `${count} ${count === 1 ? singular : many}`

/** Formatting a date is slow, and many rows of a long table are from the same second. */
let lastTime = { second: Number.NaN, text: '' }

/** Formats a timestamp in UTC, such as `2026-03-29 22:32:00Z`. */
export function timeText(at: number): string {
  const second = Math.floor(at / 1000)
  if (second !== lastTime.second) {
    const iso: string | null = new Date(at).toJSON()
    lastTime = { second, text: iso === null ? 'unknown' : `${iso.slice(0, 10)} ${iso.slice(11, 19)}Z` }
  }
  return lastTime.text
}

export function durationText(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`
  const seconds = ms / 1000
  if (seconds < 60) return `${seconds.toFixed(1)} s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s`
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`
  return `${Math.floor(seconds / 86_400)} d ${Math.floor((seconds % 86_400) / 3600)} h`
}

/** Returns the staleness warning for a member without a quorum, or undefined if the member is serving. */
export function ageText({
  serving,
  staleSince,
  at,
}: Pick<Overview, 'serving' | 'staleSince' | 'at'>): string | undefined {
  if (serving) return undefined
  const age = staleSince === undefined ? '' : ` from ${durationText(at - staleSince)} ago, at ${timeText(staleSince)}`
  return `this member has no quorum: showing its last known state${age}`
}

/**
 * Formats a process description for CLI output. For a process that embeds a member, `member` is that member's name. For
 * a remote client, it is the name of the member that the client is connected to.
 */
export function processText({ member, pid, address }: ProcessView): string {
  const name = member ?? 'an unknown process'
  const id = pid === undefined || address === `process ${pid}` ? '' : ` (pid ${pid})`
  if (address === undefined) return `${name}${id}`
  return `${/^(operator|process )/.test(address) ? address : `a client at ${address}`}${id}, through ${name}`
}

/**
 * Formats the process that is running a job. If the worker has a different name than its ensemble member, the result
 * starts with the worker's name.
 */
export function workerText({ worker, ...process }: ProcessView & { readonly worker?: string | undefined }): string {
  if (process.member === undefined && process.pid === undefined) return worker ?? ''
  const text = processText(process)
  return worker === undefined || worker === process.member ? text : `${worker}: ${text}`
}

/** Formats a range of attempt numbers: `3`, or `1–3`. */
export const attemptText = ({ first, last }: { readonly first: number; readonly last: number }): string =>
  first === last ? `${first}` : `${first}–${last}`

/** Quotes a word for a POSIX shell, if it contains special characters. */
export const shellWord = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
