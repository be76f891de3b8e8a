/**
 * Tells a job's own replacement (own-job.ts) from an edit by another caller. A call belongs to a run if it passes one of the
 * run's signals, or is made in the run's async context.
 */
import type { RecipeContext } from '../../api/recipe-context.ts'
import { currentScope } from '../../api/work-scope.ts'
import { hasAsyncContext } from '../../system/ambient.ts'
import type { Origin, OwnJob, Submit } from './own-job.ts'
import { findWorkflow, submitEdit } from './steps/running-workflows.ts'

interface Caller {
  readonly run: { readonly ownJob: OwnJob }
  readonly origin: Origin
}

const callersBySignal = new WeakMap<AbortSignal, Caller>()

/** Lets a signal identify its run where the async context is lost, as in a callback queue. */
export function registerSignal(signal: AbortSignal, caller: Caller): void {
  callersBySignal.set(signal, caller)
}

function callerInScope(): Caller | undefined {
  const scope = currentScope()
  const run = scope?.run as Partial<Caller['run']> | undefined
  if (run?.ownJob === undefined) return undefined
  const { ownJob } = run
  if (scope?.step === undefined) return { run: { ownJob }, origin: 'function' }
  // A timer or a connection keeps the context of the step that created it, and may serve other callers later.
  return ownJob.steps?.isExecuting(scope.step) === true ? { run: { ownJob }, origin: 'step' } : undefined
}

/** Returns the run of the job at the path `job` to which the calling code belongs. */
export function findCaller(job: string, signal: AbortSignal | undefined): Caller | undefined {
  const bySignal = signal && callersBySignal.get(signal)
  // A run's signal does not say whether the call comes from a step, so the context goes first.
  const callers = bySignal?.origin === 'step signal' ? [bySignal] : [callerInScope(), bySignal]
  return callers.find((caller) => caller?.run.ownJob.path === job)
}

/** Returns the function that sends a `submit` with `replace`. Call this synchronously, in the caller's context. */
export function replacing(
  context: RecipeContext,
  job: string,
  signal: AbortSignal | undefined,
): (data: Uint8Array, submit: Submit) => ReturnType<Submit> {
  const caller = findCaller(job, signal)
  return (data, submit) => {
    if (caller !== undefined) return caller.run.ownJob.replace({ context, data, signal, submit }, caller.origin)
    const workflow = findWorkflow(context, job)
    if (workflow === undefined) return submit(data, true)
    // In a browser, the client is all that is known about the caller.
    if (!hasAsyncContext && currentScope() === undefined)
      return workflow.host.run.ownJob.replace({ context, data, signal, submit }, 'client')
    return submitEdit(workflow, () => submit(data, true))
  }
}
