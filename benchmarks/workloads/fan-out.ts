/**
 * Compares topic fan-out with Redis pub/sub. One of three processes publishes at a fixed rate, and all three subscribe.
 * CPU time covers all processes, including the Redis server.
 */
import type { NodeProcess } from '../contenders/node-load.ts'
import { cpuNanoseconds, until } from '../processes.ts'
import { quantile } from '../statistics.ts'
import { transposed } from '../windows.ts'
import type { Row, Settings, Workload } from '../workload.ts'
import { installRivals, onRedis, shared, threeMembers, type WorkerFleet, withFleet } from './redis.ts'

const warmUpRate = 5_000
const rates = [150, 5_000]

/** Fails unless every process receives every message. */
async function measureWindow(fleet: WorkerFleet, perSecond: number, seconds: number): Promise<Record<string, number>> {
  const count = Math.ceil(perSecond * seconds)
  const { processes, pids } = fleet
  const before = cpuNanoseconds(pids)
  await (processes[0] as NodeProcess).ask('publish', { count, perSecond })
  const cpuMicroseconds = (cpuNanoseconds(pids) - before) / 1000
  let latenciesMs: number[] = []
  await until('every process receives every message', async () => {
    for (const process of processes)
      latenciesMs = latenciesMs.concat(await process.ask<number[]>('takeMessageLatencies'))
    return latenciesMs.length === count * processes.length
  })
  return {
    'CPU time per message µs': cpuMicroseconds / count,
    'p50 ms': quantile(latenciesMs, 0.5),
    'p99 ms': quantile(latenciesMs, 0.99),
  }
}

async function measure(settings: Settings): Promise<readonly Row[]> {
  const { seconds, windows, warmUpSeconds, progress } = settings
  const installed = installRivals(settings)
  const rivals = installed === undefined ? [] : [onRedis('Redis pub/sub, ioredis', installed, ['--save', ''])]
  const rows: Row[] = []
  for (const kind of [shared, threeMembers, ...rivals]) {
    await withFleet(kind, async (fleet) => {
      for (const process of fleet.processes) await process.ask('subscribe')
      progress(`fan-out: ${fleet.name}, warm-up`)
      await measureWindow(fleet, warmUpRate, warmUpSeconds)
      for (const rate of rates) {
        const setting = `${rate.toLocaleString('en-US')} messages per second`
        progress(`fan-out: ${fleet.name}, ${setting}`)
        const measured: Record<string, number>[] = []
        while (measured.length < windows) measured.push(await measureWindow(fleet, rate, seconds))
        rows.push({ setting, contender: fleet.name, figures: transposed(measured) })
      }
    })
  }
  return rows.sort((a, b) => a.setting.localeCompare(b.setting))
}

export const fanOut: Workload = {
  what: 'Messages of 100 bytes to three processes, on disk, compared with Redis pub/sub.',
  run: measure,
}
