/** Reports the start, the progress and the outcome of a run to the dispatcher. */

import type { FailureRecord } from '../../core/jobs/records/outcome-records.ts'
import type { WorkerReport } from '../../core/jobs/records/reports.ts'
import { toJson } from '../common/json.ts'
import { hasEnded } from '../common/lifetime.ts'
import { below } from '../common/paths.ts'
import { retryThroughOutages } from '../common/retries.ts'
import { type EndOutcome, JobWrites } from './job-writes.ts'
import type { AssignedJob, BackendSettings, RunBackend } from './jobs-backend.ts'
import type { RunRecord } from './jobs-tree.ts'

export class RunReports implements RunBackend {
  readonly acceptsLateResult = true
  readonly #settings: BackendSettings
  readonly #job: AssignedJob

  constructor(settings: BackendSettings, job: AssignedJob) {
    this.#settings = settings
    this.#job = job
  }

  async finish(data: Uint8Array, keptMs: number): Promise<boolean> {
    await this.#report({ outcome: 'done', data, keptMs })
    return true
  }

  async fail(failure: FailureRecord): Promise<'confirmed' | 'unconfirmed'> {
    return (await this.#report({ outcome: 'failed', data: toJson(failure) })) ? 'confirmed' : 'unconfirmed'
  }

  putBack(record: RunRecord | undefined, position?: number): Promise<boolean> {
    return this.#report(
      record === undefined ? { outcome: 'back' } : { outcome: 'again', data: toJson(record), position },
    )
  }

  confirmStart(): Promise<boolean> {
    return this.#report({ outcome: 'started' })
  }

  /** Returns a function that withdraws the confirmation. */
  confirmStartSoon(): () => void {
    return this.#writes.confirmSoon(this.#job.worker, this.#job)
  }

  async tryProgress(data: Uint8Array, version: number): Promise<boolean> {
    const written = await this.send({ outcome: 'progress', data, version })
    if (typeof written !== 'boolean') throw written.error
    return written
  }

  send(report: WorkerReport): Promise<EndOutcome> {
    return this.#writes.end(this.#job.worker, this.#job, report)
  }

  /** Resolves with false if the job was cancelled or replaced, or if the report could not be written. */
  async #report(report: WorkerReport): Promise<boolean> {
    const written = await this.send(report)
    if (typeof written === 'boolean') return written
    const { context, paths, unrecorded } = this.#settings
    const { session, worker } = this.#job
    if (report.outcome === 'done' || !hasEnded(context)) unrecorded.warn(written.error)
    // The outcome was not recorded, so the job would stay assigned for as long as this worker is registered. Delete the
    // registration, which makes the dispatcher requeue the job. The worker then registers again.
    await retryThroughOutages(context, session, () => session.delete(below(paths.workers, worker)))
    return false
  }

  get #writes(): JobWrites {
    return JobWrites.of(this.#settings.context, this.#settings.paths)
  }
}
