/**
 * The action codes, outcome codes and limits of the `keyValue` operation, shared by the state machine and the client.
 */
import type { Decided, DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'

export type KeyCommand = DecisionRequest<'keyValue'>['commands'][number]
export type KeyResult = DecisionAnswer<'keyValue'>['results'][number] & Pick<Decided<'keyValue'>, 'budget'>

/**
 * The action of a command. The numbers are stored in the log and must not change. The actions after `add` require
 * feature level 6.
 */
export const actions = { set: 0, setIfAbsent: 1, delete: 2, add: 3, setKeepingTtl: 4, get: 5 } as const

/** The outcome of a command. The numbers are stored in snapshots and must not change. */
export const outcomes = {
  applied: 0,
  /** The command's condition was false, or there was no key to delete or read. */
  skipped: 1,
  /** An ACL forbids the command. */
  denied: 2,
  /** The write would exceed a hard quota. */
  overQuota: 3,
  /** The write would exceed the store's limit on keys or bytes. */
  full: 4,
  /** `add` found a value that is not a safe integer. */
  notInteger: 5,
  /** The sum of an `add` is not a safe integer. */
  overflow: 6,
  /**
   * The node is not a valid key: it is ephemeral, is a container or has children, so it was created outside the
   * key-value API.
   */
  foreign: 7,
} as const

export interface StoreLimits {
  readonly keys: number
  /** The total size of the encoded keys and values. */
  readonly bytes: number
}

/** The capacity of one store. It affects results, so it must be the same on every member. */
export const storeLimits: StoreLimits = { keys: 250_000, bytes: 128 * 1024 * 1024 }

/** The maximum number of commands per operation. All of them are evaluated in one event-loop turn. */
export const commandsMax = 500

/**
 * The maximum total size of the values that `delete` and `get` return in one response. Every replica retains a response
 * until the client has received it, and a session's retained responses must fit into one snapshot record.
 */
export const returnedBytesMax = 0x4000

/** The most adds in one `counter` operation. It affects results, so it must be the same on every member. */
export const addsPerRequestMax = 1000
