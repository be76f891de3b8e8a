/**
 * What the clients of a run record, in the order in which they observe it. `life` counts the sessions that a client has
 * lost so far. Every write stores a unique token, which is the client's name and the number of its call.
 */

export type ReadMethod = 'getData' | 'exists' | 'getChildren' | 'multiRead'

export interface CallRecord {
  readonly type: 'call'
  readonly call: number
  readonly life: number
  /** The time on a clock that all clients share. */
  readonly at: number
  readonly method: ReadMethod | 'sync' | 'create' | 'setData' | 'delete' | 'multi'
  readonly paths: readonly string[]
  readonly isEphemeral?: boolean
  readonly hasWatch?: boolean
  readonly isLinearizable?: boolean
  /** Marks the write from which the persistent watches must report every change. */
  readonly startsWatches?: boolean
}

/** A node as a read or a write returned it. A missing node has no `mzxid`. */
export interface NodeView {
  data?: string | undefined
  mzxid?: bigint | undefined
  version?: number | undefined
}

export interface Outcome extends NodeView {
  code?: string | undefined
  notApplied?: boolean | undefined
  children?: string
  pzxid?: bigint
  parts?: NodeView[]
}

export interface ResultRecord extends Outcome {
  readonly type: 'result'
  readonly call: number
  readonly life: number
  readonly at: number
}

export interface Change {
  change: string
  path: string
  zxid: bigint
}

/** `recursive` watches /t/r, and `persistent` watches /t/p. */
export type WatchName = 'recursive' | 'persistent'
/** `all` follows the subtree /t, and `persistent` follows the node /t/p. */
export type StreamName = 'all' | 'persistent'

export interface Instance {
  readonly id: string
  readonly address: string
  readonly port: number
}

export type Entries = [key: string, value: string][]

/** What a client's views show at the end. */
export interface Views {
  value: string | undefined
  entries: Entries
  members: string[]
  instances: Instance[]
  /** The port that the client last registered, if it knows that the update succeeded. */
  port: number | undefined
}

export type ClientRecord =
  | CallRecord
  | ResultRecord
  | ({ readonly type: 'oneShot'; readonly call: number; readonly life: number } & Change)
  | ({ readonly type: 'event'; readonly watch: WatchName } & Change)
  | { readonly type: 'gap'; readonly watch: WatchName }
  | ({
      readonly type: 'stream'
      readonly stream: StreamName
      readonly life: number
      data?: string | undefined
    } & Change)
  /** Something that never happens to a correct client. */
  | { readonly type: 'fault'; readonly what: string }
  | { readonly type: 'lost' }
  | { readonly type: 'closing' }
  | { readonly type: 'end'; readonly life: number; readonly zxid: bigint; readonly views?: Views | undefined }
  | { readonly type: 'cache'; readonly next?: string | undefined; readonly previous?: string | undefined }
  /** The cache's value after the client has set it to `token`. */
  | { readonly type: 'ownValue'; readonly token: string; readonly value: string | undefined }
  | {
      readonly type: 'tree'
      readonly entries: Entries
      readonly zxid: bigint
      readonly changes?: readonly { key: string; next?: string | undefined; previous?: string | undefined }[]
    }
  | { readonly type: 'group'; readonly members: string[]; readonly zxid: bigint; event?: string; id?: string }
  | { readonly type: 'service'; readonly event: string; readonly id: string }
  | { readonly type: 'message'; readonly token: string; readonly zxid: bigint }
  | { readonly type: 'messageGap' }

export type RecordOf<T extends ClientRecord['type']> = Extract<ClientRecord, { type: T }>

export interface StoredNode {
  readonly path: string
  readonly data?: string | undefined
  version: number
}

export interface Run {
  /** The records of each client, by its name. */
  readonly logs: Record<string, ClientRecord[]>
  /** The nodes below /t at the end. */
  readonly tree: StoredNode[]
}

export const encode = (record: ClientRecord): string =>
  JSON.stringify(record, (_key, value) => (typeof value === 'bigint' ? `${value}` : value))

export const decode = (line: string): ClientRecord =>
  JSON.parse(line, (key, value) => (key.endsWith('zxid') ? BigInt(value) : value))

/** /t/r has a recursive watch, /t/p a persistent watch, and /t/o only one-shot watches. Recipes use /t/x. */
export const directories: readonly string[] = ['/t/r', '/t/p', '/t/o']
/** The nodes that always exist. */
export const registers: readonly string[] = ['/t/r/k0', '/t/r/k1', '/t/p', '/t/o/k0', '/t/o/k1']
/** The nodes that clients create and delete. */
export const toggles: readonly string[] = directories.flatMap((directory) => [`${directory}/n0`, `${directory}/n1`])
export const groupPath = '/t/x/group'
