/** The run behind the published figures: `npm run bench -- --publish`. It takes up to an hour. */
import { fileURLToPath } from 'node:url'
import type { Sampling } from '../workload.ts'

export const resultsFolder: string = fileURLToPath(new URL('../results', import.meta.url))

export const publishedPeers = 'embedded-coord-file,zookeeper,etcd,bare-loop'

export const publishedSampling: Sampling = { seconds: 2, windows: 3, runs: 3, starts: 1, warmUpSeconds: 15 }

/** These workloads mostly wait for a timeout, so their results hardly vary between runs. */
const once = { runs: 1 }

/** The workloads in the order in which they run, each with its deviations from {@link publishedSampling}. */
export const publishedWorkloads: Readonly<Record<string, Partial<Sampling>>> = {
  durable: { starts: 3 },
  single: { windows: 5, starts: 3 },
  read: { seconds: 1 },
  linearizable: { seconds: 1 },
  mixed: { seconds: 1.5 },
  'durable-lock': { seconds: 1.5, windows: 5 },
  'short-delay': { seconds: 1, windows: 5, warmUpSeconds: 10 },
  'network-delay': { seconds: 1.5, warmUpSeconds: 10 },
  failover: {},
  hang: once,
  'busy-leader': once,
  crash: once,
  blocked: once,
  takeover: once,
  start: {},
  footprint: {},
  recovery: {},
  idle: once,
  places: { seconds: 0.5 },
  clients: {},
  redis: { warmUpSeconds: 8 },
  'job-throughput': { seconds: 1, warmUpSeconds: 18 },
  'light-load': { seconds: 1.5, windows: 7, warmUpSeconds: 10 },
  'fan-out': { warmUpSeconds: 5 },
  'key-value': { seconds: 1.5, warmUpSeconds: 8 },
  'socket-io': { seconds: 1.5, warmUpSeconds: 16 },
  steps: { warmUpSeconds: 25 },
  'host-cost': { seconds: 5, warmUpSeconds: 10 },
  archive: { windows: 5, starts: 2, warmUpSeconds: 12 },
}
