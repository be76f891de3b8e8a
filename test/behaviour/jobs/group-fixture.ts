/** A job queue on a test ensemble, for the tests of order keys, limits and dead letters. */
import type { Coord } from '../../../lib/index.ts'
import type { JobRun, Jobs, JobWorkOptions } from '../../../lib/recipes/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

export interface HooksFixture extends AsyncDisposable {
  readonly ensemble: TestEnsemble
  readonly coord: Coord<unknown>
  readonly hooks: Jobs<string>
  /** The values of the runs so far, and their start times. */
  readonly starts: { readonly value: string; readonly at: number }[]
  /** Starts a worker with ten slots and one attempt. By default, a value that ends with `!` fails. */
  work(fn?: (value: string, run: JobRun) => unknown, options?: JobWorkOptions, jobs?: Jobs<string>): Promise<void>
  /** Lets a second pass, and returns the values that have started since the last call. */
  readonly ran: () => Promise<string>
}

export function failIfMarked(value: string): void {
  if (value.endsWith('!')) throw new Error('status 500')
}

export async function openHooks(options: Parameters<typeof createTestEnsemble>[0] = {}): Promise<HooksFixture> {
  const ensemble = await createTestEnsemble({ size: 1, ...options, valueEncoding: 'json' })
  const coord = ensemble.coords[0] as Coord<unknown>
  const hooks = coord.jobs<string>('hooks')
  const starts: HooksFixture['starts'] = []
  let reported = 0
  return {
    ensemble,
    coord,
    hooks,
    starts,
    async work(fn = failIfMarked, workOptions = {}, jobs = hooks) {
      const run = (value: string, handle: JobRun): unknown => {
        starts.push({ value, at: ensemble.now })
        return fn(value, handle)
      }
      const worker = await ensemble.until(jobs.work(run, { capacity: 10, attempts: 1, ...workOptions }))
      worker.on('failed', () => {})
    },
    async ran() {
      await ensemble.advance(1000)
      const values = starts.slice(reported).map(({ value }) => value)
      reported = starts.length
      return values.join()
    },
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

/** The largest number of these times in any period of `perMs`. */
export const busiest = (times: readonly number[], perMs: number): number =>
  Math.max(0, ...times.map((at) => times.filter((other) => other >= at && other < at + perMs).length))
