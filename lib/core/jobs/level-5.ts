/**
 * The boundary between the job queues of feature level 5 (release 0.3.0) and the current ones. Logs of level 5 must
 * replay unchanged, so at that level the state machine does none of the following:
 *
 * - reject an event after its deadline, or mark an event that has no value (step-history.ts);
 * - add a time to a step's note, or overwrite a note (step-history.ts);
 * - carry events over to a job that replaces itself (step-handover.ts);
 * - retry individual failed steps, or reset the failure count when a child is submitted (step-children.ts);
 * - wake a job whose history has grown while it reported a failed step (submissions.ts);
 * - reclaim the slots of lingering runs, or record the start of a run whose worker has died (dispatcher.ts).
 */
import type { EvaluationContext } from '../tree/evaluate.ts'
import { featureLevel, featureLevels } from '../zab/features.ts'
import type { QueueNodes } from './queue-nodes.ts'
import { recordIn } from './records.ts'

export const isAboveLevel5 = ({ stamp: { level = featureLevel } }: EvaluationContext): boolean =>
  level >= featureLevels['0.4.0']

/**
 * Whether a worker of release 0.3.0 is registered. Such a worker takes an event without a value for a timeout, and all
 * runs of a job must agree on the outcome of a wait.
 */
export function hasLevel5Worker(queue: QueueNodes): boolean {
  const workers = queue.find('workers')
  return (workers?.node.childNames() ?? []).some((name) => {
    const { runsSteps, readsEvents } = recordIn(workers?.child(name)?.data)
    return runsSteps === true && readsEvents !== true
  })
}
