/** The runs with steps that a client is executing, for replacements whose caller is unknown (../replacements.ts). */
import { warnOf } from '../../../api/events/emit.ts'
import type { RecipeContext } from '../../../api/recipe-context.ts'
import { stopWatching } from '../../common/watch-until.ts'
import type { Submitted } from '../job-writes.ts'
import type { StepHost } from './step-host.ts'

interface RunningWorkflow {
  readonly host: StepHost
  readonly runner: { readonly label: string; readonly historyPath: string; readonly readEventCount: number }
}

/** By client, and then by the path of the job. */
const workflows = new WeakMap<object, Map<string, RunningWorkflow>>()

/** Registers a run, and returns a function that unregisters it. */
export function registerWorkflow(workflow: RunningWorkflow): () => void {
  const { context, job } = workflow.host
  const byJob = workflows.get(context.rootOwner) ?? new Map<string, RunningWorkflow>()
  workflows.set(context.rootOwner, byJob.set(job, workflow))
  return () => {
    if (byJob.get(job) === workflow) byJob.delete(job)
  }
}

export const findWorkflow = (context: RecipeContext, job: string): RunningWorkflow | undefined =>
  workflows.get(context.rootOwner)?.get(job)

/** Warns if an edit deletes unread events, because the job itself may have submitted it through a callback queue. */
export async function submitEdit(
  { host, runner }: RunningWorkflow,
  submit: () => Promise<Submitted>,
): Promise<Submitted> {
  let hasNewEvent = false
  const watch = ({ type }: { readonly type: string }): void => {
    hasNewEvent ||= type === 'changed'
  }
  // The version of the history's node counts the events. The watch covers those that commit just before the edit.
  const history = host.session.exists(runner.historyPath, { watch }).catch(() => undefined)
  try {
    const [submitted, stat] = await Promise.all([submit(), history])
    if (submitted.outcome === 'replaced' && (hasNewEvent || (stat?.version ?? 0) > runner.readEventCount))
      warnOf(
        'COORD_WARN_EVENTS_DELETED',
        `${runner.label} was replaced from outside its function, so its unread events were deleted`,
        'If the job replaces itself, pass { signal: step.signal } to submit(). To edit a job without this warning, cancel it and submit it again.',
      )
    return submitted
  } finally {
    void stopWatching(host.context, watch)
  }
}
