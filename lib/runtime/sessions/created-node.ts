/** Finds the node of a write that requests a watch (`SessionCall.watch`), and the first node of a wait queue. */
import { longSequence, writesOf } from '../../core/queues/protocol.ts'
import type { Operation } from '../../core/tree/operation.ts'
import type { Znode } from '../../core/tree/znode.ts'
import type { CallResult } from '../../ports/session-link.ts'

export interface CreatedNode {
  readonly path: string
  readonly czxid: bigint
}

export function createdNodeOf(operation: Operation, result: CallResult): CreatedNode | undefined {
  if (result.type === 'create') return { path: result.path, czxid: result.stat.czxid }
  if (operation.type !== 'decide' || result.type !== 'decide') return undefined
  const { answer } = result
  const [first] = writesOf(operation.path, operation.request, answer)
  const czxid = 'token' in answer ? answer.token : undefined
  return first === undefined || czxid === undefined ? undefined : { path: first.path, czxid }
}

/** Returns the child that precedes all others. Returns undefined if any child has no sequence number, or in a tie. */
export function firstChildOf(parent: Znode): string | undefined {
  if (parent.creates > longSequence) return undefined
  let first: string | undefined
  let lowest = Number.POSITIVE_INFINITY
  for (const [name] of parent.children()) {
    if (!/\d{10}$/.test(name)) return undefined
    const sequence = Number(name.slice(-10))
    if (sequence <= lowest) first = sequence < lowest ? name : undefined
    lowest = Math.min(lowest, sequence)
  }
  return first
}
