/**
 * The state machine component for rate limits. It counts each key's permits against the replicated log clock, and never
 * reserves permits for a future time.
 */
import { CoordError } from '../../base/errors.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { DecisionAnswer, DecisionRecord, DecisionRequest } from '../tree/decisions.ts'
import type { Decider, EvaluationContext, Footprint } from '../tree/evaluate.ts'
import type { ErrorResult } from '../tree/operation.ts'
import { beginItem, rejectsGrowth } from '../tree/pressure.ts'
import { KeyTable } from './key-table.ts'
import { LimitOperation } from './limit-operation.ts'
import { type PermitList, serialOf } from './permit-list.ts'

/**
 * The maximum number of permit lists per snapshot record, which keeps a record small enough to fit into one message.
 * Each list is stored with its key, which can be up to 48 KB long.
 */
const listsPerRecord = 64

export class RateLimiter implements Decider<'limit'> {
  readonly #keys = new KeyTable()
  #serial = 0

  get footprint(): Footprint {
    const { size, limitCount, bytes } = this.#keys
    return { heap: 420 * size + 700 * limitCount + bytes, disk: bytes }
  }

  get isEmpty(): boolean {
    return this.#keys.isEmpty
  }

  decide(
    context: EvaluationContext,
    path: string,
    request: DecisionRequest<'limit'>,
  ): DecisionAnswer<'limit'> | ErrorResult {
    const { tree, stamp } = context
    const serial = this.#serial + 1
    const operation = new LimitOperation(this.#keys, context, path, request, serial)
    const rejection = operation.rejection()
    if (rejection !== undefined) return rejection
    this.#serial = serial
    for (const refund of request.back) operation.refund(refund)
    const wanted = tree.hasQuotas ? request.items.filter(({ key }) => operation.isNew(key)).length : 0
    let room = wanted > 0 ? this.#keys.roomAt(path, wanted, stamp, tree) : Number.POSITIVE_INFINITY
    const items = request.items.map(({ key, calls, usesReserve }) => {
      beginItem(context, usesReserve)
      const isNew = operation.isNew(key)
      const answer = operation.grant(key, calls, !isNew || (room > 0 && !rejectsGrowth(context)))
      if (isNew && answer.granted > 0) room -= 1
      return answer
    })
    return { of: 'limit', serial, end: operation.end, items }
  }

  /**
   * Checks up to `max` keys that may have expired by `clockMs`, evicts the expired keys, and returns the number of keys
   * checked. The state machine calls this incrementally before each batch, so that an operation that needs quota space
   * never has to evict a large backlog in one event-loop turn.
   */
  evictExpired(clockMs: number, max: number, tree: DataTree): number {
    let count = 0
    while (count < max && this.#keys.evictNext(clockMs, tree)) count += 1
    return count
  }

  changesOf({ items, back }: DecisionRequest<'limit'>): number {
    return 1 + Math.floor((items.length + back.length) / 5)
  }

  records(): DecisionRecord<'limit'>[] {
    if (this.#serial === 0) return []
    const serial = this.#serial
    // Save the serial number even if there are no keys. Refunds refer to grants by serial number, so numbers must not
    // be reused after a restore.
    const records: DecisionRecord<'limit'>[] = [{ of: 'limit', path: '', serial, keys: [] }]
    for (const [path, table] of this.#keys.limits()) {
      const [keys, lists] = [[...table.keys()], [...table.values()]]
      const listsAt = (index: number): readonly PermitList[] => lists[index] as readonly PermitList[]
      for (let next = 0; next < keys.length; ) {
        const start = next
        for (let size = 0; next < keys.length && size + listsAt(next).length <= listsPerRecord; next += 1)
          size += listsAt(next).length
        const end = next
        records.push({
          of: 'limit',
          path,
          serial,
          // Built lazily when the record is read, because copying 100,000 keys at once would block the event loop.
          get keys() {
            return keys.slice(start, end).flatMap((key, index) => listsAt(start + index).map((uses) => ({ key, uses })))
          },
        })
      }
    }
    return records
  }

  restore({ path, serial, keys }: DecisionRecord<'limit'>): void {
    this.#serial = serial
    for (const { key, uses } of keys) {
      const lists = this.#keys.live(path, key, -1).concat([uses])
      if (uses.length < 4 || uses.length % 2 === 1 || serialOf(uses) > serial || lists.length > listsPerRecord)
        throw new CoordError('COORD_STORE_DAMAGED', `damaged snapshot: invalid permit list for key ${key} of ${path}`)
      this.#keys.set(path, key, lists, undefined)
    }
  }
}
