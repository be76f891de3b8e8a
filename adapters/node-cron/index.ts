/**
 * Runs node-cron's distributed tasks on an ensemble: when several processes schedule a task with the same name, only
 * one process executes each scheduled run. Every such task needs the options `name` and `distributed: true`, or
 * node-cron runs it in every process. Install the coordinator with `cron.setRunCoordinator(runCoordinator(coord))`, or
 * with a task's `runCoordinator` option.
 *
 * Without a quorum no process can claim a run, and node-cron skips that run. As an alternative, `coord.schedule` needs
 * no other scheduler, tracks missed runs and gives the job a fencing token.
 */

/** The part of a client that {@link runCoordinator} uses. */
export interface Claims {
  /** Atomically claims `key`. Of all processes that claim the same key, exactly one gets `true`. */
  claim(key: string, options?: { readonly keptMs?: number | undefined }): Promise<boolean>
}

/** The `RunCoordinator` interface of node-cron 4.3 and later, declared structurally to avoid a dependency. */
export interface RunCoordinator {
  /** Resolves to true if this process should execute the scheduled run that `key` identifies. */
  shouldRun(key: string, ttlMs: number): Promise<boolean>
}

/**
 * The minimum time to keep the record that a scheduled run was claimed, regardless of the TTL that node-cron requests.
 * This time must exceed the clock skew between processes plus any event loop delay; otherwise a late process would
 * repeat a completed run.
 */
const keptMsMin = 3_600_000

/**
 * Creates a node-cron run coordinator backed by a coord or client. Each scheduled run is claimed by exactly one
 * process, under a key that consists of the task name and the scheduled time.
 */
export function runCoordinator(client: Claims): RunCoordinator {
  return {
    shouldRun: (key, ttlMs) => client.claim(`node-cron/${key}`, { keptMs: Math.max(Math.ceil(ttlMs) || 0, keptMsMin) }),
  }
}
