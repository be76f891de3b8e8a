/**
 * A learner without room for two states drops its own while it receives a snapshot. Its log, its store and its votes
 * are unaffected, and it still reports the last zxid that it applied. It applies nothing and does not serve until a
 * snapshot is installed.
 *
 * If the transfer fails, the next leader may offer the missing entries instead, which are useless without the state:
 * - A member with a store loads its state again, as after a restart.
 * - A member without one requests a snapshot. It rejects one that lacks a part of its log, because installing that
 *   would forget entries that it has acknowledged.
 *
 * A diverged member applies nothing anyway, so it continues as usual until it is repaired.
 */
import type { Zab } from './zab.ts'

/** Whether this member cannot apply its log, although it is expected to. */
export const lacksState = (zab: Zab): boolean => zab.machine.isDropped && zab.health !== 'diverged'

/** Stops this core, so that the runtime starts another with a state. */
export function requestReload(zab: Zab): void {
  zab.cover('sync.reload')
  zab.isOver = true
  zab.outputs.push({ type: 'stateNeeded' })
}
