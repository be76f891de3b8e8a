/** Connects a member's metrics to the application's monitoring library. */
import type { Measurements } from '../../lib/ports/metrics.ts'
import { measureWith, type OpenTelemetryMeter } from './open-telemetry.ts'
import { type PrometheusRegistry, registerIn } from './prometheus.ts'

/** The part of a `Coord` that {@link observe} requires. */
export interface ObservedCoord {
  /** The local member. Its name becomes the `member` label of every metric. */
  readonly member: { readonly name: string }
}

/**
 * Registers the metrics of a coord's member with a prom-client registry or an OpenTelemetry meter. The application is
 * responsible for exporting them. Repeated calls have no effect, and the member's samples disappear when the coord is
 * closed.
 *
 * A member reports all job queues and troubles in its `namespace`, regardless of ACLs, and names them relative to that
 * namespace. Services in different namespaces can therefore each report a different queue as `mails`. To keep those
 * apart, also group by the label that identifies the service, as in `max by (job, jobs)`.
 *
 * `stall_seconds_total` measures the member's event loop. With `thread: true`, that is the worker thread's loop, and
 * not your application's.
 *
 * A scrape waits up to a second for the current values of jobs, queues and tasks. If reading them is slow, they can be
 * up to a minute old. `troubles` is refreshed every ten seconds, or in a large tree every five minutes.
 *
 * A member reports `tasks_failed` for each path with which its process has called `coord.workers(path)`, provided that
 * it may read that path. If all workers are remote clients, make that call in a member too. It starts no worker. Each
 * member reports the whole count, so aggregate with `max`.
 *
 * OpenTelemetry's SDK keeps exporting a series after its member, peer or queue is gone. The gauges of lag, backlog and
 * load then drop to 0. Those of the version, leader, voters, data, memory, timestamps and failed jobs keep their last
 * value, because a 0 would trigger false alerts.
 *
 * If a process keeps running after its member has closed, expect these two effects:
 *
 * - The member's `clock_seconds` is still exported, even with delta temporality.
 * - If the member had no leader when it closed, its `has_leader` stays 0. The alert `CoordNoLeader` then fires until
 *   the process exits, or joins again under the same name.
 *
 * @throws `TypeError` if `coord` was not returned by `joinEnsemble`, or if `target` is neither a registry nor a meter.
 */
export function observe(coord: ObservedCoord, target: PrometheusRegistry | OpenTelemetryMeter): void {
  const { measurements } = coord as { readonly measurements?: Measurements }
  if (measurements === undefined) throw new TypeError('observe() expects the object returned by joinEnsemble')
  if (has(target, 'registerMetric')) registerIn(target as PrometheusRegistry, measurements)
  else if (has(target, 'createObservableGauge')) measureWith(target as OpenTelemetryMeter, measurements)
  else
    throw new TypeError(
      "observe expects a prom-client registry or an OpenTelemetry meter, such as provider.getMeter('orders')",
    )
}

const has = (target: unknown, method: string): boolean =>
  typeof (target as Readonly<Record<string, unknown>> | undefined)?.[method] === 'function'
