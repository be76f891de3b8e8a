/**
 * The job queue behaviour of feature level 4 (release 0.2.0), where it differs from the current behaviour. This code is
 * permanent: it is needed to replay the logs of old stores, and to keep replicas identical during a rolling upgrade.
 * Its behaviour must not change, not even to fix bugs.
 */

import { isPermitted } from '../tree/acl.ts'
import type { EvaluationContext } from '../tree/evaluate.ts'
import { SortedNames } from '../tree/sorted-names.ts'
import { featureLevel, featureLevels } from '../zab/features.ts'
import type { GroupOrder } from './group-order.ts'

/** The job rules that feature level 5 added. All are off at feature level 4. */
export interface JobRules {
  /**
   * Whether each item of an operation is validated and authorized separately (job-access.ts). At feature level 4,
   * `mayDecideAtLevel4` authorizes the operation as a whole.
   */
  readonly checksEachItem: boolean
  /**
   * Whether results and dead letters get the job's ACL, and assignments omit the error messages of protected jobs. At
   * feature level 4, results and dead letters inherit their parent node's ACL.
   */
  readonly protectsOutcomes: boolean
  /** Whether a worker's death counts as a job failure only if the worker had confirmed that it started the job. */
  readonly confirmsStarts: boolean
  /** Whether a replaced job keeps its `retryOf` list, the czxids that it had before being retried. */
  readonly followsRetries: boolean
  /**
   * Whether an existing node is overwritten when a superseded job outcome is renamed to `<id>@<czxid>` and that name is
   * already taken. At feature level 4, the existing node is not overwritten but is itself renamed, which can recurse.
   */
  readonly overwritesSuperseded: boolean
  /**
   * Whether the dispatcher skips workers from releases before 0.2.0, whose registrations do not include their
   * concurrency limits.
   */
  readonly skipsLegacyWorkers: boolean
  /**
   * Whether the dispatcher reindexes an assignment after revoking it, so that the index is the same as on a replica
   * restored from a snapshot.
   */
  readonly indexesRevocations: boolean
  /**
   * Whether the job group that has waited longest is served first (`LongestWaitOrder`). Feature level 4 serves groups
   * round-robin by name (`NameOrder`).
   */
  readonly servesLongestWait: boolean
  /** Whether jobs can have step histories (step-history.ts). */
  readonly runsSteps: boolean
}

const allRules = (isOn: boolean): JobRules => ({
  checksEachItem: isOn,
  protectsOutcomes: isOn,
  confirmsStarts: isOn,
  followsRetries: isOn,
  overwritesSuperseded: isOn,
  skipsLegacyWorkers: isOn,
  indexesRevocations: isOn,
  servesLongestWait: isOn,
  runsSteps: isOn,
})

const [level4Rules, currentRules] = [allRules(false), allRules(true)]

export function rulesOf({ stamp: { level = featureLevel } }: EvaluationContext): JobRules {
  return level < featureLevels['0.3.0'] ? level4Rules : currentRules
}

/**
 * The authorization check of feature level 4: every operation needs permission to create and delete jobs, regardless of
 * its items. The queue's root must exist.
 */
export function mayDecideAtLevel4({ tree, identities }: EvaluationContext, root: string): boolean {
  const { acl } = tree.find(`${root}/items`) ?? tree.existing(root)
  return isPermitted(acl, 'c', identities) && isPermitted(acl, 'd', identities)
}

/** Serves job groups round-robin, sorted by name. */
export class NameOrder implements GroupOrder {
  readonly #open = new SortedNames([])
  /** The group that was served last. */
  cursor: string | undefined

  constructor(cursor: string | undefined) {
    this.cursor = cursor
  }

  next(): string | undefined {
    const [following] = this.cursor === undefined ? [] : this.#open.list(this.cursor, 1)
    return following ?? this.#open.list(undefined, 1)[0]
  }

  setOpen(group: string, isOpen: boolean): void {
    if (isOpen) this.#open.add(group)
    else this.#open.remove(group)
  }

  served(group: string): void {
    this.cursor = group
  }

  added(): void {}

  withdrawn(): void {}

  forget(): void {}
}
