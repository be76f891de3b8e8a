/**
 * The job queue behaviour of feature level 4 (release 0.2.0), where it differs from the current behaviour. This code is
 * permanent: it is needed to replay the logs of old stores.
 * Its behaviour must not change, not even to fix bugs.
 */

import type { GroupOrder } from '../jobs/group-order.ts'
import { isPermitted } from '../tree/acl.ts'
import type { EvaluationContext } from '../tree/evaluate.ts'
import { SortedNames } from '../tree/sorted-names.ts'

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
