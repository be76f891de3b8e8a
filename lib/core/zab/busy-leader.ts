/**
 * Reports a leader whose event loop is busy, and with `yieldWhenBusy` moves leadership away from it. Every write of every
 * member waits for that loop.
 *
 * Each member measures its own loop (runtime/time/load-probe.ts), because every reply looks late to a blocked leader.
 * The leader reports a raised load in its pings. Its followers then measure too, and answer whether they are responsive.
 */
import { beginHandOver } from './hand-over.ts'
import { areLinked } from './membership/voter-links.ts'
import { isEstablished, type Leading, type Learner } from './roles.ts'
import type { Zab } from './zab.ts'

/** The least time between two such transfers. It keeps them below the alert `CoordLeaderChangesOften`. */
const restMs = 600_000

/** Returns the name of this member's leader, if that leader is busy. */
export function busyLeaderOf({ role, options, self }: Zab): string | undefined {
  if (role.name === 'following') return role.leaderLoad === 'busy' ? role.leader.name : undefined
  return options.load?.level === 'busy' ? self.name : undefined
}

/** Transfers leadership to a voter that has just reported that it is responsive, if that would speed up writes. */
export function yieldIfBusy(zab: Zab, leading: Leading, voter: Learner): void {
  const { load, yieldWhenBusy } = zab.options
  if (yieldWhenBusy !== true || load?.level !== 'busy' || !isEstablished(leading)) return
  // An operator's choice stays. So does a successor that has been busy ever since, because its load comes with the role.
  if (leading.cause !== undefined || leading.handOver !== undefined || zab.now < zab.yieldedAt + restMs) return
  for (const [id, other] of leading.learners) {
    if (other.state !== 'synced' || !areLinked(zab, id, voter.member.id)) return
    const fartherMs = voter.responses.pingMs(zab.now) - other.responses.pingMs(zab.now)
    if (zab.configurations.isVoter(id) && 2 * fartherMs > load.meanDelayMs) return
  }
  // A transfer that fails has paused the writes too, so the rest begins now.
  if (beginHandOver(zab, leading, undefined, [voter.member], 'busy')) zab.yieldedAt = zab.now
}
