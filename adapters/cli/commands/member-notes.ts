/** The descriptions of a member's problems that both `status` and `why` print. */
import type { LeaseView, Overview } from '../../../lib/operator/shapes.ts'
import { durationText } from '../text.ts'

/** The shortest event loop stall that is reported. */
export const stallMs = 500

export function lagText({ why, entries, silentMs, isStalled }: Overview['lagging'][number]): string {
  if (isStalled) return 'its store has stalled'
  const description = why === 'synchronizing' ? 'it is catching up' : 'its log is behind'
  const count = entries === undefined ? '' : ` by ${entries} entries`
  return `${description}${count}; last message ${durationText(silentMs)} ago`
}

export function slowStoreNotes(slow: Overview['slowCommits']): readonly string[] {
  if (slow === undefined) return []
  return [
    `its store was slow in ${slow.count} consecutive writes; the last took over ${durationText(slow.ms)}, ${durationText(slow.agoMs)} ago`,
  ]
}

export const leaseFailureLines = (lease: LeaseView | undefined): readonly string[] =>
  lease?.failure === undefined ? [] : [`it cannot access the bootstrap lease: ${lease.failure}`]
