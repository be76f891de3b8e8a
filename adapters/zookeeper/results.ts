/** Converts responses from Apache ZooKeeper into this library's `CallResult` values. */

import type { ErrorCode } from '../../lib/base/errors.ts'
import { zxidFrom } from '../../lib/base/zxid.ts'
import { noSession, type SessionId } from '../../lib/core/tree/session-id.ts'
import type { Stat } from '../../lib/core/tree/stat.ts'
import type { CallResult } from '../../lib/ports/session-link.ts'
import type { OperationName, RequestOf, ResponseOf } from './operations.ts'
import { codeOf } from './protocol.ts'
import type { WireStat } from './records.ts'
import type { SendRequest } from './wire-connection.ts'

type FailedResult = Extract<CallResult, { type: 'error' }>

export function failed(code: ErrorCode, reason?: string, path?: string): FailedResult {
  return { type: 'error', code, reason, path }
}

/** Builds a failed result from a ZooKeeper error number. */
export const errorOf = (zkCode: number, path?: string): FailedResult => failed(codeOf(zkCode), undefined, path)

/** Sends a request. Resolves to the response mapped through `resultOf`, or to a failed result. */
export async function outcome<K extends OperationName, R>(
  send: SendRequest,
  name: K,
  request: RequestOf<K>,
  resultOf: (response: ResponseOf<K>) => R,
): Promise<R | FailedResult> {
  const { error, response } = await send(name, request)
  if (error === 0) return resultOf(response as ResponseOf<K>)
  return errorOf(error, (request as { readonly path?: string } | undefined)?.path)
}

export function statFromWire(stat: WireStat): Stat {
  const { czxid, mzxid, pzxid, ephemeralOwner } = stat
  return {
    ...stat,
    czxid: zxidFrom(czxid),
    mzxid: zxidFrom(mzxid),
    pzxid: zxidFrom(pzxid),
    // Session ids are signed on the wire, so they may appear negative.
    ephemeralOwner: ephemeralOwner === 0n ? noSession : (BigInt.asUintN(64, ephemeralOwner) as SessionId),
  }
}
