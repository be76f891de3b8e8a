/** A rule for the workers of release 0.3.0. None can connect any more, but stored logs have their registrations. */
import type { QueueNodes } from '../jobs/queue-nodes.ts'
import { recordIn } from '../jobs/records/records.ts'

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
