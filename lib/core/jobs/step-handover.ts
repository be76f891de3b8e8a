/**
 * Carries unread events over when a job replaces itself. The replacement has a new, empty step history, and an event
 * that was accepted just before would otherwise be deleted with the old history.
 */
import type { Znode } from '../tree/znode.ts'
import type { QueueNodes } from './queue-nodes.ts'
import { type Handover, keyIn, positionsIn, type Unchecked } from './records/step-records.ts'
import { StepHistory } from './step-history.ts'

/** Returns the entries of the events that the job has not read. Call this before the job's value is replaced. */
export function findUnreadEvents(
  queue: QueueNodes,
  name: string,
  job: Znode,
  handover: Unchecked<Handover> | undefined,
): Uint8Array[] {
  const { key, read } = handover ?? {}
  // If the key differs, the submission was repeated and the job is already the replacement. It starts again, so it
  // needs all of its events.
  const isRead = new Set(key === keyIn(job.data) ? positionsIn(read) : [])
  return StepHistory.of(queue, name, job)?.readEvents((position) => !isRead.has(position)) ?? []
}

/** Adds the events to the history of the replaced job. Quotas are not checked, because the old history is deleted. */
export function carryEvents(queue: QueueNodes, name: string, events: readonly Uint8Array[]): void {
  const history = StepHistory.of(queue, name, queue.find('items')?.child(name) as Znode)
  for (const event of events) history?.addEvent(event)
}
