/**
 * A plan describes a run as data: the ensemble, and the timed faults and operations. Each seed generates a plan
 * (`swarm.ts`). A failing plan is shrunk by removing items (`shrink.ts`) and saved as a file. Nothing else influences a
 * run, so the same plan and code always produce the same run.
 */
import type { CreateMode } from '../../../lib/core/tree/operation.ts'
import type { Slice } from '../../../lib/core/zab/options.ts'
import type { DelayRange } from '../../../lib/testing/virtual-network.ts'
import type { Hostility } from './hostile-transport.ts'

export interface Plan {
  readonly seed: number
  readonly ensemble: EnsemblePlan
  /** When faults and operations end and everything heals, in milliseconds. */
  readonly chaosMs: number
  /** Overrides the time limit of each recovery step, for tests of the world itself. */
  readonly restMs?: number
  /** Whether the plan has no faults or takeovers and meets the network requirements, so that G17 applies. */
  readonly isHealthy?: boolean
  /** Whether the seed chooses small values for the library's thresholds (test/support/thresholds). */
  readonly hasSmallThresholds?: boolean
  /** When the copy of a store is taken that is restored at the end of the run (old-copy.ts). */
  readonly oldCopy?: number | 'one voter' | 'lagging voter'
  /** Whether some disks stall at the end of the run (stalls.ts). */
  readonly endsWithStalls?: boolean
  /** Whether a path loses large frames at the end of the run (large-frames.ts). */
  readonly endsWithLargeFrames?: boolean
  readonly faults: readonly Fault[]
  readonly clients: readonly ClientPlan[]
  readonly holders: readonly HolderPlan[]
  readonly watchers?: readonly WatcherPlan[]
  readonly recipes?: readonly RecipePlan[] | undefined
}

/** A watcher of a path or subtree, started in each process of a machine. */
export interface WatcherPlan {
  readonly machine: number
  /** A watch stream, a stream that resumes across process restarts, or a persistent watch. */
  readonly how: 'stream' | 'resumed stream' | 'watch'
  readonly path: string
  readonly recursive: boolean
  readonly includeData: boolean
  /** The periods in which the watcher consumes no events. */
  readonly naps: readonly { readonly at: number; readonly forMs: number }[]
}

/** A workload of recipes (test/simulation/swarm), on the first `machines` machines. */
export interface RecipePlan {
  readonly name: string
  readonly machines: number
}

/** A client that repeatedly acquires an exclusive resource. */
export interface HolderPlan {
  readonly machine: number
  /** `moved lock` uses a dedicated session, which another machine takes over to release the lock. */
  readonly how: 'lock' | 'tryLock' | 'moved lock' | 'election'
  readonly turns: readonly { readonly at: number; readonly forMs: number }[]
}

export interface EnsemblePlan {
  /** For each founder, whether it has a disk. */
  readonly durable: readonly boolean[]
  /** For each observer, whether it has a disk. If there are observers, only the founders vote. */
  readonly observers?: readonly boolean[]
  /** Further members, each on the machine of a founder. They vote if the leader chooses them. */
  readonly neighbours?: readonly { readonly of: number; readonly durable: boolean }[]
  readonly networkDelayMs: DelayRange
  /** The bandwidth of every link. */
  readonly bytesPerMs?: number
  readonly syncMs: number
  readonly clockDrift: number
  readonly sessionTimeoutMs: number
  readonly requestTimeoutMs: number
  /** Small limits make rare situations common. */
  readonly tight: {
    /** The `memoryBudget` of the first founders. */
    readonly memoryBudgets?: readonly number[]
    readonly checkpointEntries?: number
    readonly tailEntries?: number
    readonly batchBytesMax?: number
    readonly chunkBytesMax?: number
    /** Per-turn limits on the entries delivered and the log bytes sent. */
    readonly slice?: Slice
    readonly frameBytesMax?: number
    readonly counterLast?: number | undefined
    readonly windowChanges?: number
    /** The size of the window of changes, and of the streams' buffers. Needs `windowChanges`. */
    readonly windowBytes?: number
    /** The maximum number of bytes buffered for a slow peer. */
    readonly bufferedBytesMax?: number
  }
}

export const mistakes = ['ran alone', 'no peers', 'restored elsewhere'] as const
export type Mistake = (typeof mistakes)[number]

/** One union member per kind: the kind determines the other fields. */
type Kinds<K extends string, F> = K extends unknown ? { readonly at: number; readonly kind: K } & Readonly<F> : never

/** A fault. Machines are identified by index, `far` is the second machine of a pair, and `forMs` is the duration. */
export type Fault =
  | Kinds<'isolate' | 'cut-out' | 'cut-in', { machine: number; forMs: number }>
  | Kinds<'cut-one-way' | 'cut-pair', { machine: number; far: number; forMs: number }>
  /** Partitions the machines in `side` from the others. `bridge` can reach both sides. */
  | Kinds<'split', { side: readonly number[]; bridge: number | null; forMs: number }>
  | Kinds<'flap', { machine: number; far: number; everyMs: number; forMs: number }>
  | Kinds<'reset' | 'half-open', { machine: number; far: number }>
  | Kinds<'delay', { machine: number; far: number; delayMs: DelayRange; forMs: number }>
  /** Delays all traffic to the machine, but not from it. */
  | Kinds<'late', { machine: number; delayMs: DelayRange; forMs: number }>
  | Kinds<'narrow', { machine: number; far: number; bytesPerMs: number; forMs: number }>
  | Kinds<'hostile', { machine: number; far: number; hostility: Hostility; forMs: number }>
  | Kinds<'crash' | 'vanish' | 'close' | 'leave', { machine: number; forMs: number }>
  /** A power failure, which only `kept` unsynced batches survive. */
  | Kinds<'power-cut', { machine: number; kept: number; forMs: number }>
  | Kinds<'power-cut-all', { kept: number; forMs: number }>
  /** The application blocks its event loop for 90 % of the time. Without `machine`, the leader's application does. */
  | Kinds<'busy', { machine?: number; blockMs: number; forMs: number }>
  | Kinds<'pause', { machine: number; first: 'timer' | 'input'; forMs: number }>
  /** Suspends the host, which stops its monotonic clock. */
  | Kinds<'suspend', { machine: number; first: 'timer' | 'input'; forMs: number }>
  | Kinds<'wall-jump', { machine: number; byMs: number }>
  /** An operator or script deletes the lock's first waiter node (`place`) or its whole parent node (`folder`). */
  | Kinds<'clean-up', { machine: number; what: 'place' | 'folder' }>
  | Kinds<'sync-error', { machine: number; error: 'written' | 'lost'; forMs: number }>
  | Kinds<'disk-full', { machine: number; forMs: number }>
  | Kinds<'slow-disk', { machine: number; syncMs: number; forMs: number }>
  /** The disk is replaced by an empty one while the machine is down. */
  | Kinds<'wipe', { machine: number; forMs: number }>
  /** One bit on the disk flips while the machine is down; `where` in [0, 1). */
  | Kinds<'bit-flip', { machine: number; where: number; forMs: number }>
  /** A misconfigured process takes the place of the machine's member (strays.ts). */
  | Kinds<'stray', { machine: number; mistake: Mistake; forMs: number }>
  /** All members on a founder's machine fail, provided that the leader reports that the ensemble would survive. */
  | Kinds<'machine-failure', { machine: number; silently: boolean }>
  | Kinds<'join', { durable: boolean }>
  /** Transfers leadership to the most up-to-date member. */
  | Kinds<'transfer', { machine: number }>
  | Kinds<'expire', { client: number }>

export type FaultKind = Fault['kind']
export type FaultOf<K extends FaultKind> = Extract<Fault, { kind: K }>

export interface ClientPlan {
  /** The machine on which the client runs. */
  readonly machine: number
  /** The timeout of a dedicated session, or `null` to use the coord's self-renewing session. */
  readonly sessionTimeoutMs: number | null
  /** The minimum length of written values. By default they are not padded. */
  readonly valueBytes?: number
  /** The length of the ACLs that the client sets. By default they have one entry. */
  readonly aclEntries?: number
  /** The time limit for closing the session in a `reopen` operation. */
  readonly closeTimeoutMs?: number
  readonly operations: readonly Operation[]
}

/**
 * The expected version of a write: none (`any`), the last that the client saw (`known`), or a wrong version (`stale`).
 */
export type Version = 'any' | 'known' | 'stale'

export type SubOperation =
  | { readonly type: 'create'; readonly path: string; readonly mode: CreateMode }
  | { readonly type: 'setData'; readonly path: string; readonly version: Version }
  | { readonly type: 'delete'; readonly path: string; readonly version: Version }
  | { readonly type: 'check'; readonly path: string; readonly version: Version }

export type Operation = { readonly at: number; readonly abortMs?: number } & (
  | {
      readonly do: 'create'
      readonly path: string
      readonly mode: CreateMode
      readonly parents: boolean
      /** The permissions granted to all clients. Defaults to all permissions. */
      readonly permissions?: string
      readonly ttlMs?: number
    }
  | { readonly do: 'setAcl'; readonly path: string; readonly permissions: string }
  | { readonly do: 'getAcl'; readonly path: string }
  | { readonly do: 'multiRead'; readonly paths: readonly string[] }
  | { readonly do: 'setData'; readonly path: string; readonly version: Version }
  | { readonly do: 'delete'; readonly path: string; readonly version: Version; readonly recursive: boolean }
  /** Deletes the client's oldest remaining sequential node. */
  | { readonly do: 'take' }
  | {
      readonly do: 'read'
      readonly call: 'exists' | 'getData' | 'getChildren'
      readonly path: string
      readonly watch: boolean
      readonly linearizable: boolean
    }
  | { readonly do: 'count' | 'ephemerals'; readonly path: string }
  | { readonly do: 'multi'; readonly operations: readonly SubOperation[]; readonly ifHeld: boolean }
  /** Sets a hard quota on a subtree. `null` means no limit. */
  | { readonly do: 'setQuota'; readonly path: string; readonly nodes: number | null; readonly bytes: number | null }
  | { readonly do: 'endQuota'; readonly path: string }
  | { readonly do: 'sync' }
  /** Waits for the last zxid that another machine has applied. */
  | { readonly do: 'await'; readonly machine: number }
  /** Reopens or moves the session. Applies only to clients with a dedicated session. */
  | { readonly do: 'reopen' | 'move'; readonly machine: number }
)
