/** Connects a `submit` with `replace` to the run of the same job in the same client (core/jobs/step-handover.ts). */
import { recordIn, withValueOf } from '../../core/jobs/records.ts'
import { rulesAt } from '../../core/jobs/rules.ts'
import type { Handover } from '../../core/jobs/step-records.ts'
import type { RecipeContext } from '../common/context.ts'
import { lostError } from '../locks/held.ts'

interface Replaceable {
  /** Holds the run still until `endReplacement`, so that the events that it has read cannot change. */
  beginReplacement(signal: AbortSignal | undefined): Handover
  /** `outcome` is undefined if the submission has failed. */
  endReplacement(outcome: string | undefined): void
}

/** The runs with steps in each client, by the path of their job. */
const runsOf = new WeakMap<object, Map<string, Replaceable>>()

/** Registers a run, and returns a function that unregisters it. */
export function registerRun({ owner }: RecipeContext, job: string, run: Replaceable): () => void {
  const runs = runsOf.get(owner) ?? new Map<string, Replaceable>()
  runsOf.set(owner, runs.set(job, run))
  return () => {
    if (runs.get(job) === run) runs.delete(job)
  }
}

/** Calls `submit` with the job's new data. If this client is running the job, the data includes the handover. */
export async function submitReplacement<T extends { readonly outcome: string }>(
  context: RecipeContext,
  job: string,
  data: Uint8Array,
  signal: AbortSignal | undefined,
  submit: (data: Uint8Array) => Promise<T>,
): Promise<T> {
  const run = runsOf.get(context.owner)?.get(job)
  if (run === undefined || !rulesAt(context.session.level).carriesEventsOver) return submit(data)
  const handover = run.beginReplacement(signal)
  let submitted: T | undefined
  try {
    submitted = await submit(withValueOf(data, { handover, ...recordIn(data) }))
    if (submitted.outcome === 'lost') throw lostError(job)
    return submitted
  } finally {
    run.endReplacement(submitted?.outcome)
  }
}
