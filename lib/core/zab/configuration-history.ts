/**
 * Builds and applies the log entries that change the configuration (configuration.ts), and tracks which configurations
 * are active.
 */
import { assert } from '../../base/errors.ts'
import type { Zxid } from '../../base/zxid.ts'
import { type Batch, type ConfigurationRequest, reconfigurationsIn } from './batch.ts'
import {
  type Configuration,
  type LoggedConfiguration,
  type MemberId,
  type MemberRecord,
  membersOf,
} from './configuration.ts'

/** Returns the request that turns configuration `before` into `after`. */
export function requestFor(before: Configuration, after: Configuration): ConfigurationRequest {
  const { voters, observers, ...others } = after
  const isOnlyMembers = Object.entries(others).every(([key, value]) => before[key as keyof typeof others] === value)
  if (!isOnlyMembers) return { type: 'reconfigure', configuration: after }
  const known = new Set(before.observers)
  const kept = new Set(observers)
  return {
    type: 'changeMembers',
    voters:
      voters.length === before.voters.length && voters.every((member, at) => member === before.voters[at])
        ? undefined
        : voters,
    gone: before.observers.filter((member) => !kept.has(member)).map(({ id }) => id),
    joined: observers.filter((member) => !known.has(member)),
  }
}

/** Returns the configuration that results from applying `request` to `before`. */
export function configurationAfter(before: Configuration | undefined, request: ConfigurationRequest): Configuration {
  if (request.type === 'reconfigure') return request.configuration
  assert(before !== undefined, 'a changeMembers entry requires a preceding configuration')
  const gone = new Set(request.gone)
  const observers = [...before.observers.filter(({ id }) => !gone.has(id)), ...request.joined]
  return { ...before, voters: request.voters ?? before.voters, observers }
}

/** The configurations in the log, oldest first. Only the latest configuration can still be in joint consensus. */
export class ConfigurationHistory {
  #logged: readonly LoggedConfiguration[] = []
  latest: LoggedConfiguration | undefined
  /** The configuration change that is in the log but still in joint consensus, if any. */
  pending: LoggedConfiguration | undefined
  /**
   * The configurations in which a quorum is currently required. There is normally one, two during joint consensus, and
   * none until this member has learned the first configuration.
   */
  active: readonly Configuration[] = []
  #members: ReadonlyMap<MemberId, MemberRecord> = new Map()

  constructor(logged: readonly LoggedConfiguration[]) {
    this.#become(logged)
  }

  /** Replaces the history, and derives the other fields from it. */
  #become(logged: readonly LoggedConfiguration[]): void {
    this.#logged = logged
    this.latest = logged.at(-1)
    this.pending = this.latest?.settledAt === undefined ? this.latest : undefined
    this.active = activeOf(logged)
    this.#members = new Map(this.active.flatMap(membersOf).map((member) => [member.id, member]))
  }

  /** Whether no configuration is known, as on a member that has joined but not yet synchronized. */
  get isEmpty(): boolean {
    return this.#logged.length === 0
  }

  /** Returns the configuration created by the entry at `zxid`, unless it has been pruned. */
  of(zxid: Zxid): LoggedConfiguration | undefined {
    return this.#logged.find((logged) => logged.zxid === zxid)
  }

  /** Returns the feature level at which the entry at `zxid` is evaluated (features.ts). */
  levelAt(zxid: Zxid): number {
    const { latest } = this
    const logged = latest === undefined || latest.zxid <= zxid ? latest : this.at(zxid).at(-1)
    return logged?.configuration.features ?? 0
  }

  isVoter(id: MemberId): boolean {
    return this.active.some((configuration) => configuration.voters.some((voter) => voter.id === id))
  }

  /** Returns the distinct members of the active configurations, voters first. */
  members(): readonly MemberRecord[] {
    return [...this.#members.values()]
  }

  isMember(id: MemberId): boolean {
    return this.#members.has(id)
  }

  /** Updates the history for a batch that was appended to the log. Returns whether the history changed. */
  append(batch: Batch): boolean {
    let changed = false
    const pending = this.pending
    if (pending !== undefined && batch.settled >= pending.zxid) {
      this.#become([...this.#logged.slice(0, -1), { ...pending, settledAt: batch.first }])
      changed = true
    }
    for (const { zxid, request } of reconfigurationsIn(batch)) {
      assert(this.pending === undefined, 'cannot change the configuration while another change is pending')
      const configuration = configurationAfter(this.latest?.configuration, request)
      this.#become([...this.#logged, { zxid, configuration, settledAt: undefined }])
      changed = true
    }
    return changed
  }

  /** Reverts the configuration changes after `zxid` when the log is truncated. */
  truncateAfter(zxid: Zxid): void {
    this.#become(this.at(zxid))
    assert(this.#logged.length > 0, 'truncating the log must leave at least one configuration')
  }

  /**
   * Drops the configurations that precede the last configuration change completed at or before zxid `applied`. Applied
   * entries are committed and are never truncated, so the dropped configurations cannot become active again.
   */
  prune(applied: Zxid): void {
    const keep = this.#logged.findLastIndex(({ settledAt }) => settledAt !== undefined && settledAt <= applied)
    if (keep > 0) this.#become(this.#logged.slice(keep))
  }

  /** Returns the history as of `zxid`, for example for a snapshot at that zxid. */
  at(zxid: Zxid): LoggedConfiguration[] {
    return this.#logged
      .filter((logged) => logged.zxid <= zxid)
      .map((logged) =>
        logged.settledAt !== undefined && logged.settledAt > zxid ? { ...logged, settledAt: undefined } : logged,
      )
  }
}

function activeOf(logged: readonly LoggedConfiguration[]): readonly Configuration[] {
  const last = logged.at(-1)
  const before = logged.at(-2)
  if (last === undefined) return []
  if (last.settledAt !== undefined || before === undefined) return [last.configuration]
  return [before.configuration, last.configuration]
}
