/** Formats numbers, times and sizes for display. */

export { withoutGeneratedNames } from '../../../lib/operator/generated-names.ts'

/** Formats a duration in a single unit: `12 s`, `4 min`, `3 h` or `12 d`. */
export function duration(ms: number): string {
  const seconds = Math.max(0, ms) / 1000
  if (seconds < 1) return `${Math.round(seconds * 1000)} ms`
  if (seconds < 120) return `${Math.floor(seconds)} s`
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)} h`
  return `${Math.floor(seconds / 86_400)} d`
}

/** Formats a number with thousands separators: `1,234`. */
export const count = (value: number): string => value.toLocaleString('en')

/** Formats a count with its noun: `1 node`, `1,234 nodes`. */
export const plural = (value: number, singular: string, many: string = `${singular}s`): string =>
  `${count(value)} ${value === 1 ? singular : many}`

export function size(bytes: number): string {
  if (bytes < 1024) return plural(bytes, 'byte')
  return bytes < 2 ** 20 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`
}

const two = (value: number): string => `${value}`.padStart(2, '0')

/** Formats a time in the browser's time zone, such as `02:47:10`. Includes the date unless it is today. */
export function clock(atMs: number, nowMs: number = Date.now()): string {
  const [at, now] = [new Date(atMs), new Date(nowMs)]
  const time = `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`
  return at.toDateString() === now.toDateString() ? time : `${date(at)} ${time}`
}

const date = (at: Date): string => `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}`

export const sentence = (text: string): string =>
  text === '' ? '' : `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`

/** Warns that a change cancels the rollouts of these configurations. */
export const rollOutText = (roots: readonly string[] = []): string =>
  roots.length === 0 ? '' : `This also cancels the open rollout of ${roots.join(' and ')}, for all of its keys.`
