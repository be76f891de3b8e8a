/**
 * Carries unread events over when a job replaces itself. The replacement has a new, empty step history, and an event
 * that was accepted just before would otherwise be deleted with the old history.
 */
import { backlog } from '../tree/continued-work.ts'
import { exactMark, inheritedAcl, passedOnAcl } from '../tree/inherited-acl.ts'
import type { Znode } from '../tree/znode.ts'
import type { QueueNodes } from './queue-nodes.ts'
import { type Handover, isStepName, keyIn, parseEntry, positionsIn, type Unchecked } from './records/step-records.ts'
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

/**
 * Returns how much the tree gains if the events move to a new history. That has the job's ACL, which may be longer than
 * the ACLs of the old one. Returns 0 unless the overdraft needs to know.
 */
export function growthOfCarrying(queue: QueueNodes, name: string, job: Znode, events: readonly Uint8Array[]): number {
  const { tree, floor } = queue.context
  const path = floor === undefined || events.length === 0 ? undefined : StepHistory.of(queue, name, job)?.path
  if (path === undefined) return 0
  const history = tree.existing(path)
  const perNode = backlog.bytesPerNode + path.length + 1
  const perHeir = perNode + tree.acls.bytesOf(inheritedAcl(passedOnAcl(tree, path, job.acl), '', exactMark))
  let growth = tree.acls.bytesOf(job.acl) - tree.acls.bytesOf(history.acl)
  for (const [index, event] of events.entries()) {
    const { name: eventName } = parseEntry(event)
    if (isStepName(eventName)) growth += 2 * perHeir + event.length + `${2 * index}@${eventName}`.length
  }
  for (const [child, node] of tree.childrenOf(history))
    growth -= perNode + child.length + node.dataLength + tree.acls.bytesOf(node.acl)
  return Math.max(0, growth)
}

/** Adds the events to the history of the replaced job. Quotas are not checked, because the old history is deleted. */
export function carryEvents(queue: QueueNodes, name: string, events: readonly Uint8Array[]): void {
  const history = StepHistory.of(queue, name, queue.find('items')?.child(name) as Znode)
  for (const event of events) history?.addEvent(event)
}
