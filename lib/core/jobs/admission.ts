/**
 * Decides whether a queue has room for a job. Submissions, replacements, child jobs and retries all pass through here,
 * so each meets the hard quotas, the budgets, the size limit of its group and that of the queue.
 *
 * A job that an ordinary write creates meets only the quotas and the budgets. Size limits must not reject a schedule's
 * firing, which would be lost, or stop an import halfway. A producer behind the gateway makes the same writes.
 */
import { featureLevel, hasLevel13 } from '../features.ts'
import { rejectsOverdraft } from '../tree/overdraft.ts'
import { beginItem, isGrowth, isLongQueue, rejectsGrowth, rejectsWork } from '../tree/pressure.ts'
import type { Znode } from '../tree/znode.ts'
import type { GroupRoom } from './group-limits.ts'
import type { QueueNodes } from './queue-nodes.ts'
import { jobsMax } from './records/limit-records.ts'
import { labelsOf } from './records/records.ts'

/** What the jobs of one log entry share. */
export interface Admission {
  readonly queue: QueueNodes
  /** Undefined below feature level 12. */
  readonly room: GroupRoom | undefined
  /** Whether the entry will remove old dead letters because a budget runs low. */
  readonly freesRoom: boolean
}

export interface Entrant {
  /** The data of the job's node. */
  readonly job: Uint8Array
  readonly usesReserve?: boolean | undefined
  readonly isProduced?: boolean | undefined
  /** The job whose value is overwritten. */
  readonly replaced?: Znode
  /** What the events of the replaced job add when they are carried over (step-handover.ts). */
  readonly carriedBytes?: number | undefined
  /** Set for the retry of a dead letter: how many bytes its corrected value adds. */
  readonly correctionBytes?: number
  /** Whether the job was a dead letter. */
  readonly resumes?: boolean
  readonly keepsId?: boolean
}

/** If the job's group is full, `czxid` is the group's limit. */
interface Rejection {
  readonly outcome: 'quota' | 'full'
  readonly czxid: bigint
}

const isLevel13 = ({ context }: QueueNodes): boolean => hasLevel13(context.stamp.level ?? featureLevel)

/** Returns undefined if the job may be written, and then reserves its place in its group. */
export function admit(admission: Admission, entrant: Entrant): Rejection | undefined {
  const { queue, room } = admission
  const { job, replaced, resumes = false } = entrant
  if (lacksSpace(admission, entrant)) return { czxid: 0n, outcome: 'quota' }
  const needsPlace = replaced === undefined ? !resumes || isLevel13(queue) : isLevel13(queue) && moves(replaced, job)
  const sizeMax = needsPlace ? room?.take(queue, job, resumes) : undefined
  if (sizeMax !== undefined) return { czxid: BigInt(sizeMax), outcome: 'full' }
  const isFull = replaced === undefined && (queue.find('items')?.node.numChildren ?? 0) >= jobsMax
  return isFull ? { czxid: 0n, outcome: 'full' } : undefined
}

/** Whether a replacement counts against another group, or without a group against another order key. */
function moves({ data }: Znode, job: Uint8Array): boolean {
  const [before, after] = [labelsOf(data), labelsOf(job)]
  return before.group !== after.group || (after.group === '' && before.orderKey !== after.orderKey)
}

function lacksSpace(admission: Admission, entrant: Entrant): boolean {
  const { queue } = admission
  const { context } = queue
  const { job, usesReserve, isProduced, replaced, correctionBytes, keepsId } = entrant
  beginItem(context, usesReserve)
  if (correctionBytes !== undefined)
    return correctionBytes > 0 && (queue.exceedsQuota(0, correctionBytes) || rejectsGrowth(context))
  if (replaced !== undefined)
    return queue.exceedsQuota(0, job.length - replaced.dataLength) || outgrowsBudget(admission, entrant, replaced)
  if (context.tree.hasQuotas) {
    const parents = keepsId === true ? ['items', 'taken'] : ['items']
    const missing = parents.filter((parent) => queue.find(parent) === undefined)
    if (queue.exceedsQuota(parents.length + missing.length, job.length)) return true
  }
  return isOverBudget(admission, job, isProduced)
}

/** The value follows the first line. The record in that line varies by a few bytes, which is no growth. */
const valueBytesOf = (data: Uint8Array | undefined): number =>
  data === undefined ? 0 : data.length - data.indexOf(10) - 1

function outgrowsBudget(admission: Admission, entrant: Entrant, replaced: Znode): boolean {
  const { job, usesReserve, isProduced, carriedBytes = 0 } = entrant
  const { context } = admission.queue
  if (context.stamp.pressure === undefined || !isLevel13(admission.queue)) return false
  // A run may add as much as its end will free, or its queue could not drain.
  const isAllowed = usesReserve === true && isProduced !== true
  const grows = isGrowth(valueBytesOf(replaced.data), valueBytesOf(job))
  if (grows && !isAllowed && isOverBudget(admission, job, false)) return true
  return rejectsOverdraft(context, job.length - replaced.dataLength + carriedBytes, usesReserve === true)
}

function isOverBudget({ queue, freesRoom }: Admission, job: Uint8Array, isProduced: boolean | undefined): boolean {
  const { context } = queue
  if (context.stamp.pressure === undefined || (freesRoom && !context.stamp.pressure.isFull)) return false
  if (isProduced !== true && hasShortBacklog(queue, job)) return rejectsWork(context, isProduced)
  return rejectsWork(context, isProduced, queue.find('items')?.node, queue.find('failed')?.node)
}

/** Such an ordered job counts as one of a short queue, so that another group's blocked backlog does not shut it out. */
function hasShortBacklog({ rules, groups }: QueueNodes, job: Uint8Array): boolean {
  const labels = rules.hasLanes ? labelsOf(job) : undefined
  if (labels === undefined || labels.orderKey === '' || groups === undefined) return false
  const { count, bytes } = groups.backlogOf(labels)
  return !isLongQueue(count, bytes)
}
