/**
 * The nodes of the `entities` recipe. They are those of `workers` (workers/workers.ts), with fixed partitions:
 *
 *     <path>/entities                marks the path as a kind of entity
 *     <path>/entities/<name>         ephemeral: a process whose loads keep failing (load-failures.ts)
 *     <path>/tasks/k-<n>             partition n, which has no value
 *     <path>/workers/<worker>        its name is the address of the process
 *     <path>/inbox/<worker>/k-<n>    the owner rewrites its assignment once, when it begins to serve the keys
 *
 * The number of partitions and the mapping of keys are a permanent format. A key would have two owners if two releases
 * disagreed about them.
 */
import { stableHash } from '../../base/stable-hash.ts'
import type { Assignment, WorkersState } from '../workers/workers-tree.ts'

export const markerName = 'entities'

/**
 * The task ids of the partitions. With 96, a process that owns ten kinds stays within its limit of 1,000 tasks, and no
 * share in a fleet of up to 20 processes exceeds the mean by a fifth.
 */
export const partitionIds: readonly string[] = Array.from({ length: 96 }, (_, index) => `k-${index}`)

export const partitionOf = (key: string): string => partitionIds[stableHash(key) % partitionIds.length] as string

/** The process that has been assigned a partition. */
export interface Assignee extends Pick<Assignment, 'token'> {
  readonly worker: string
  readonly address: string
  readonly state: 'starting' | 'serving' | 'leaving'
}

export function assigneeOf({ assignments, workers }: WorkersState, partition: string): Assignee | undefined {
  for (const [worker, { free, revoked, version, token }] of assignments.get(partition) ?? []) {
    const address = workers.get(worker)?.name
    if (address !== undefined && !free)
      return { worker, address, token, state: revoked ? 'leaving' : version > 0 ? 'serving' : 'starting' }
  }
  return undefined
}
