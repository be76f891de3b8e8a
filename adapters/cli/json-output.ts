/** The types of what the commands print with `--json`. They are the reference for its fields. */
import type { FeatureLevelStatus } from '../../lib/core/zab/membership/level-offers.ts'
import type { PathHistory, RecentAction } from '../../lib/operator/actions.ts'
import type { History } from '../../lib/operator/audit-log.ts'
import type { ChangeReport } from '../../lib/operator/change-report.ts'
import type { GroupsView } from '../../lib/operator/job-groups.ts'
import type { JobsSummary, JobsView } from '../../lib/operator/job-lists.ts'
import type { JobView } from '../../lib/operator/job-view.ts'
import type {
  ChildView,
  EventView,
  FreeResult,
  LockList,
  LockView,
  NodeView,
  Overview,
  ProcessList,
  SessionList,
  SessionView,
  StatView,
} from '../../lib/operator/shapes.ts'
import type { Usage } from '../../lib/operator/usage.ts'
import type {
  ConfigurationView,
  EntitiesView,
  OwnerView,
  QueueView,
  ScheduleView,
  ServiceView,
  WorkersView,
} from '../../lib/operator/work.ts'
import type { SnapshotInfo } from '../../lib/runtime/store/snapshot-file.ts'
import type { CopyCounts } from './copy-tree.ts'

/**
 * What each command prints with `--json`, such as `JsonOutput['jobs NAME']`. The operator dashboard uses the same
 * objects. A field whose value is undefined is absent.
 *
 * Times are milliseconds since the Unix epoch, unless a field says otherwise. Session ids are hexadecimal strings that
 * start with `0x`. Zxids and fencing tokens are decimal strings, because they are too large for a JSON number.
 *
 * A job's `value` and `result` are strings: UTF-8 text is unchanged, CBOR is shown as JSON, and other bytes as
 * hexadecimal. Lists shorten a value to 200 characters. An `error` is a string with the error's name and message, such
 * as `Error: boom`, followed by its code and causes.
 *
 * Listings also work without a quorum. Those without the field `stale` say so only on standard error.
 */
export interface JsonOutput {
  status: EnsembleStatus
  why: Diagnosis | SilentMember
  /** One line for each event. */
  events: MemberEvent
  'can-stop': StopAnswer
  voters: Pick<Overview, 'members'>
  transfer: ChangeReport & Pick<Overview, 'leader' | 'epoch'>
  who: LockList
  'who PATH': LockView
  'free PATH': FreeResult
  sessions: SessionList
  'sessions SESSION': SessionView
  processes: ProcessList
  ls: NodeListing
  /** One line for each node. */
  tree: NodeView
  'get PATH': NodeView
  'set PATH': StatView
  'create PATH': Pick<NodeView, 'path'>
  'rm PATH': Deletion
  /** One line for each event. */
  'watch PATH': WatchedChange
  du: Usage
  history: readonly RecentAction[]
  'history PATH': PathHistory
  'revert PATH': History
  'inherit-acl PATH': InheritedAcls
  jobs: readonly JobsSummary[]
  'jobs NAME': JobsView
  'jobs NAME --groups': GroupsView
  'jobs NAME ID': JobView
  queues: readonly QueueView[]
  'queues PATH': QueueView
  schedules: readonly ScheduleView[]
  'schedules NAME': ScheduleView
  workers: readonly WorkersView[]
  'workers PATH': WorkersView
  entities: readonly EntitiesView[]
  'entities PATH': EntitiesView
  'entities PATH owner KEY': KeyOwner
  services: readonly ServiceView[]
  'services NAME': ServiceView
  config: readonly ConfigurationView[]
  'config PATH': ConfigurationView
  /** An action on a recipe, such as `jobs NAME retry` or `schedules NAME pause`. */
  ACTION: ChangeReport
  keys: readonly StoreSummary[]
  'keys NAME': readonly KeySummary[]
  'keys NAME delete KEY': Deletion
  'snapshot FILE': SnapshotReport
  'verify FILE': SnapshotReport
  import: CopyReport
  export: CopyReport
}

/** The state of the whole ensemble. */
export interface EnsembleStatus
  extends Pick<Overview, 'leader' | 'epoch' | 'clusterId' | 'missingLinks' | 'busyLeader' | 'otherEnsembles'> {
  /** Whether the ensemble has a leader and a quorum. */
  readonly serving: boolean
  /** A sentence that explains `serving`. */
  readonly reason: string
  /** All members, including those that have not responded. */
  readonly members: readonly MemberStatus[]
  /** A sentence that says whether the ensemble survives the loss of any one machine. */
  readonly survival?: string | undefined
  /** The cause and the remedy, if the members span three machines or zones but depend on one of them. */
  readonly placementRisk?: string | undefined
  /** The machines whose loss would end the quorum. */
  readonly criticalMachines?: readonly string[] | undefined
  /** The zones whose loss would end the quorum. */
  readonly criticalZones?: readonly string[] | undefined
  /** The feature level, and the members that hold it back. */
  readonly featureLevel?: FeatureLevelStatus | undefined
  /** The state of the bootstrap lease, as reported by the leader, or by another member if there is no leader. */
  readonly bootstrapLease?: Overview['bootstrapLease']
}

/** One member in the output of `status`. */
export interface MemberStatus
  extends Pick<Overview, 'address' | 'memory' | 'disk' | 'slowLinkMs' | 'losesPacketsTo' | 'storeStalledMs'> {
  /** The member's name, or `?` if an unreachable address belongs to no known member. */
  readonly name: string
  /** `leader`, `follower`, `observer`, `looking` (it has no leader) or `unreachable`. */
  readonly role: string
  /** The member's package version. Undefined if it is unknown. */
  readonly version?: string | undefined
  /** The machine on which it runs. */
  readonly machine?: string | undefined
  /** The value of its `zone` option. */
  readonly zone?: string | undefined
  /** Whether the member votes. */
  readonly voter: boolean
  /** Whether the member responded to this command. */
  readonly answered: boolean
  /** The id of the process that hosts it. */
  readonly pid?: number | undefined
  /** The number of log entries by which the member lags, according to the leader. */
  readonly lagEntries?: number | undefined
  /** The longest stall of its event loop in the last ten minutes. */
  readonly stalledMs?: number | undefined
  /** Present only if the member or the leader reports that the member's store has stalled. */
  readonly isStoreStalled?: true | undefined
  /** How far the member's clock is ahead of the leader's clock. It is negative if the clock is behind. */
  readonly clockAheadMs?: number | undefined
  /** Its problems, as sentences. */
  readonly notes: readonly string[]
}

/** The output of `why` for a member that responds. */
export interface Diagnosis extends Overview {
  /** Up to three warnings or storage failures of the last ten minutes. */
  readonly troubles: readonly EventView[]
}

/** The output of `why` for a member that does not respond: what another member knows about it. The exit code is 1. */
export interface SilentMember extends Pick<Overview, 'address' | 'lostSessions'> {
  /** The member's name, if the other member knows it. */
  readonly name: string | undefined
  /** Distinguishes this output from a {@link Diagnosis}. */
  readonly answered: false
  /** Why the request to the member failed. */
  readonly error: string
  /** Present if the other member has no connection to it either. */
  readonly missing: Overview['missing'][number] | undefined
}

/** An event of a member, or an operator's action. */
export interface MemberEvent extends Omit<EventView, 'kind'> {
  /** The member that recorded the event, or the operator who acted. */
  readonly member: string
  /** The event's category. */
  readonly kind: EventView['kind'] | 'operator'
}

/** The output of `can-stop`. */
export interface StopAnswer {
  /** The names of the members that would stop, in one string. */
  readonly name: string
  /** Whether a quorum would remain. */
  readonly canStop: boolean
  /** A sentence that explains the answer. */
  readonly reason: string
}

/** The output of `ls`. */
export interface NodeListing {
  /** The parent's path. */
  readonly path: string
  /** The children. With `--recursive`, it lists all descendants, and each has its `path`. */
  readonly children: readonly (ChildView & Partial<Pick<NodeView, 'path'>>)[]
}

/** The output of a command that deletes nodes. */
export interface Deletion {
  /** The number of deleted nodes. */
  readonly deleted: number
}

/** An event of `watch`. */
export interface WatchedChange {
  /** The kind of change. `synced` ends a listing of the nodes, and `gap` begins a new one after missed events. */
  readonly type: 'created' | 'changed' | 'deleted' | 'children' | 'synced' | 'gap'
  /** The node's path. Absent for `synced` and `gap`. */
  readonly path: string | undefined
  /** The transaction of the change. */
  readonly zxid: string
  /** The new value, in base64. */
  readonly data: string | undefined
}

/** The output of `inherit-acl`. */
export interface InheritedAcls {
  /** The paths of the nodes that now inherit their ACL. */
  readonly changed: readonly string[]
}

/** A key-value store. */
export interface StoreSummary {
  /** The store's name. */
  readonly name: string
  /** The number of its keys. */
  readonly keys: number
}

/** An entry of a key-value store. */
export interface KeySummary {
  /** The key. */
  readonly key: string
  /** The size of its stored value. */
  readonly bytes: number
  /** Whether it has a time to live. */
  readonly expires: boolean
  /** When it last changed. */
  readonly at: number
}

/** A snapshot file. */
export interface SnapshotReport extends Omit<SnapshotInfo, 'zxid'> {
  /** The last transaction that the snapshot includes. */
  readonly zxid: string
  /** With `--store`, the error that kept the latest state from loading. */
  readonly failure?: string | undefined
  /** With `--store`, the log entries that the file lacks. */
  readonly leftOut?: readonly {
    /** A description of the entry. */
    readonly entry: string
    /** Whether the member had applied it. */
    readonly wasApplied: boolean
  }[]
}

/** The output of `import` and `export`. */
export interface CopyReport extends CopyCounts {
  /** With `--dry-run` or `--verify`, the paths that differ. */
  readonly differences?: readonly string[]
}

/** The owner of an entity's key. */
export interface KeyOwner {
  /** The id of the partition to which the key hashes. */
  readonly partition: string
  /** Absent while the partition has no owner. */
  readonly owner: OwnerView | undefined
}
