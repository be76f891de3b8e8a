/** Names the log entry whose evaluation threw, so that an operator can report it and find its writer. */
import { messageOf } from '../../base/errors.ts'
import { formatZxid, type Zxid } from '../../base/zxid.ts'
import type { LogRequest } from '../zab/batch.ts'

/** The number of characters shown of a path. */
const shownPathMax = 200

/** Returns an entry's zxid, operation and path, such as `62941752.17 (delete /names)`. */
export function describeEntry(zxid: Zxid, request: LogRequest): string {
  const subject = request.type === 'write' ? request.operation : request
  const operation = subject.type === 'decide' ? subject.request.of : subject.type
  const target = subject.type === 'multi' ? subject.operations[0] : subject
  const path = target !== undefined && 'path' in target ? ` ${target.path.slice(0, shownPathMax)}` : ''
  return `${formatZxid(zxid)} (${operation}${path})`
}

/**
 * An exception while a committed entry was applied. The state may be partially updated. The entry must not be skipped:
 * it can succeed on a member with a larger stack, for example, and the replicas would then diverge.
 */
export class EntryFailure extends Error {
  readonly zxid: Zxid

  constructor(zxid: Zxid, request: LogRequest, cause: unknown) {
    super(`log entry ${describeEntry(zxid, request)} could not be applied: ${messageOf(cause)}`, { cause })
    this.zxid = zxid
  }
}
