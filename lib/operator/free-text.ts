/** Describes the outcome of freeing a lock. This file is bundled for the browser, so it may import only types and names. */
import { processName } from './process-name.ts'
import type { ContenderView, FreeResult } from './shapes.ts'

const namedMax = 10

/** Lists the first few of some distinct names. */
function listText(all: readonly string[]): string {
  const names = [...new Set(all)]
  return `${names.slice(0, namedMax).join(', ')}${names.length > namedMax ? ` and ${names.length - namedMax} more` : ''}`
}

export const holdersText = (holders: readonly ContenderView[]): string => listText(holders.map(processName))

/** Names the other locks that end with the holders' sessions. Returns undefined if there are none. */
export const otherLocksText = ({ otherLocks = [] }: FreeResult): string | undefined =>
  otherLocks.length === 0 ? undefined : `the other locks of the session end with it: ${listText(otherLocks)}`

export function freeText(result: FreeResult): string {
  const { freed, ended = [], silent } = result
  const released = freed.filter(({ path }) => !ended.some((holder) => holder.path === path))
  const about = (holders: readonly ContenderView[], one: string, many: string): string | false =>
    holders.length > 0 && `${holdersText(holders)} ${new Set(holders.map(processName)).size === 1 ? one : many}`
  const parts = [
    about(released, 'has released it', 'have released it'),
    about(silent, 'has not stopped yet and keeps it', 'have not stopped yet and keep it'),
    ended.length > 0 && `the session of ${holdersText(ended)} has ended, but its work may still be running`,
    ended.length > 0 && silent.length === 0 && otherLocksText(result),
  ]
  return parts.filter(Boolean).join('; ') || 'the lock was already free'
}
