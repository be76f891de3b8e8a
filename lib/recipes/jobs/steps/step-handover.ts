/** Connects a `submit` with `replace` to the run that calls it, if it replaces that run's job (core/jobs/step-handover.ts). */
import { rulesAt } from '../../../core/jobs/rules.ts'
import { type Handover, keyIn, withHandover } from '../../../core/jobs/step-records.ts'
import { hasCode, type RecipeContext, readNode, retryAcrossSessions } from '../../common/context.ts'
import { lostError } from '../../locks/held.ts'
import type { StepHost } from './step-host.ts'
import { currentScope } from './step-scope.ts'

interface Replaceable {
  /** Holds the run still until `endReplacement`, so that the events that it has read cannot change. */
  beginReplacement(hasStepSignal: boolean): Handover
  /** `outcome` is undefined if the submission has failed. */
  endReplacement(outcome: string | undefined): void
}

/** The active runs with steps, by their handles. */
const runs = new WeakMap<object, { readonly host: StepHost; readonly runner: Replaceable }>()
/** A step's signal identifies its run even without an async context. */
const runsBySignal = new WeakMap<AbortSignal, object>()

/** Registers a run, and returns a function that unregisters it. */
export function registerRun(host: StepHost, runner: Replaceable): () => void {
  runs.set(host.run, { host, runner })
  return () => runs.delete(host.run)
}

export function registerStepSignal(signal: AbortSignal, run: object): void {
  runsBySignal.set(signal, run)
}

/** Whether another client sees the run's job. It may belong to another ensemble, which has a job with the same path. */
async function seesJob(
  context: RecipeContext,
  { job, run }: StepHost,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  try {
    return await retryAcrossSessions(context, async (session) => {
      await session.sync('/', { signal })
      return keyIn((await readNode(session, job, { signal }))?.data) === run.key
    })
  } catch (error) {
    if (hasCode(error, 'COORD_NO_AUTH')) return false
    throw error
  }
}

/** Calls `submit` with the job's new data. If the caller is the job itself, the data includes the handover. */
export async function submitReplacement<T extends { readonly outcome: string }>(
  context: RecipeContext,
  job: string,
  data: Uint8Array,
  signal: AbortSignal | undefined,
  submit: (data: Uint8Array) => Promise<T>,
): Promise<T> {
  const signalOwner = signal && runsBySignal.get(signal)
  const handle = signalOwner ?? currentScope()?.run
  const caller = handle && runs.get(handle)
  if (caller?.host.job !== job || !rulesAt(context.session.level).carriesEventsOver) return submit(data)
  const { host, runner } = caller
  const handover = runner.beginReplacement(signalOwner !== undefined)
  let submitted: T | undefined
  try {
    if (host.context.rootOwner !== context.rootOwner && !(await seesJob(context, host, signal)))
      return await submit(data)
    submitted = await submit(withHandover(data, handover))
    if (submitted.outcome === 'lost') throw lostError(job)
    return submitted
  } finally {
    runner.endReplacement(submitted?.outcome)
  }
}
