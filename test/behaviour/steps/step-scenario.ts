/** A test ensemble of any release, with shorthands for the workflows of step-programs.ts. */
import type { Coord } from '../../../lib/index.ts'
import type { Job, JobRun, Jobs, JobWorkOptions, Worker } from '../../../lib/recipes/index.ts'
import type { TestEnsemble } from '../../../lib/testing/index.ts'

export type JobFunction = (value: unknown, run: JobRun) => unknown

export class Scenario {
  readonly ensemble: TestEnsemble
  readonly coord: Coord
  readonly jobs: Jobs<unknown>
  readonly job: Job
  /** The side effects and results that the releases must agree on. */
  readonly effects: string[] = []
  readonly #calls = new Map<string, number>()

  constructor(ensemble: TestEnsemble) {
    this.ensemble = ensemble
    this.coord = ensemble.coords[0] as Coord
    this.jobs = this.coord.jobs('orders')
    this.job = this.jobs.job('x')
  }

  readonly log = (effect: unknown): void => void this.effects.push(String(effect))

  /** Throws in the first `times` calls with this name. */
  failFirst(name: string, times = 1): void {
    const calls = this.#calls.get(name) ?? 0
    this.#calls.set(name, calls + 1)
    if (calls < times) throw new Error(`${name} is down`)
  }

  /** A step that takes `ms`, and then logs its name. */
  act(run: JobRun, name: string, ms = 0): Promise<void> {
    return run.step(name, () => this.ensemble.sleep(ms).then(() => this.log(name)))
  }

  /** A request that takes `ms`, unless the signal aborts. */
  request(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      void this.ensemble.sleep(ms).then(resolve)
      signal.addEventListener('abort', () => reject(signal.reason))
    })
  }

  async work(fn: JobFunction, options: JobWorkOptions = {}, jobs = this.jobs): Promise<Worker<unknown>> {
    return (await this.ensemble.until(jobs.work(fn, options))).on('failed', () => {})
  }

  /** Starts a worker, submits the job with the value 1, and lets it run for 200 ms. */
  async start(fn: JobFunction, options?: JobWorkOptions, jobs?: Jobs<unknown>): Promise<Worker<unknown>> {
    const worker = await this.work(fn, options, jobs)
    await this.ensemble.until(this.jobs.submit(1, { id: 'x' }))
    await this.ensemble.advance(200)
    return worker
  }

  async replace(value: unknown, signal?: AbortSignal, jobs = this.jobs): Promise<void> {
    await jobs.submit(value, { id: 'x', replace: true, signal })
  }

  async send(name: string): Promise<void> {
    await this.ensemble.until(this.job.send(name, name))
    await this.ensemble.advance(100)
  }

  /** Closes a worker, and starts the next. */
  async deploy(old: Worker<unknown>, fn: JobFunction): Promise<void> {
    await this.ensemble.until(old.close())
    this.log('deployed')
    await this.work(fn)
  }

  /** Waits for the job, and logs its result if it has one. */
  async finish(limitMs = 100_000): Promise<void> {
    const ended = this.job.result().catch(() => 'failed')
    const limit = this.ensemble.sleep(limitMs).then(() => 'stuck')
    const result = await this.ensemble.until(Promise.race([ended, limit]), 2 * limitMs)
    if (result !== undefined) this.log(result)
  }

  async complete(fn: JobFunction, options?: JobWorkOptions): Promise<void> {
    await this.start(fn, options)
    await this.finish()
  }
}
