/** Measures several systems in alternating windows. */
import type { Sample } from '../contenders/contender.ts'
import { cpuSeconds } from '../processes.ts'
import { median, quantile } from '../statistics.ts'
import { transposed } from '../windows.ts'
import type { Row, Settings } from '../workload.ts'

export interface Performer {
  readonly name: string
  readonly pids: readonly number[]
  perform(): Promise<Sample>
}

/** Measures each window for every performer in turn, after one warm-up window. */
export async function inTurn(
  setting: string,
  performers: readonly Performer[],
  { windows, progress }: Settings,
): Promise<Row[]> {
  const measured = performers.map((): Record<string, number>[] => [])
  for (let window = 0; window <= windows; window += 1) {
    for (const [index, performer] of performers.entries()) {
      const { name, pids } = performer
      progress(`${setting}: ${name}, ${window === 0 ? 'warm-up' : `window ${window} of ${windows}`}`)
      const before = cpuSeconds(pids)
      const sample = await performer.perform()
      if (window > 0) measured[index]?.push(figuresOf(sample, cpuSeconds(pids) - before))
    }
  }
  return performers.map(({ name }, index) => ({
    setting,
    contender: name,
    figures: transposed(measured[index] ?? []),
  }))
}

function figuresOf({ count, seconds, latenciesMs }: Sample, cpu: number): Record<string, number> {
  return {
    'ops/s': count / seconds,
    ...(cpu > 0 ? { 'ops per CPU-s': count / cpu } : {}),
    ...(latenciesMs.length > 0 ? { 'p50 ms': median(latenciesMs), 'p99 ms': quantile(latenciesMs, 0.99) } : {}),
  }
}

/** Alternates every second, because the order of whole warm-ups changes the ratio of two builds by about 25 %. */
export async function warmUpInTurn<T>(
  systems: readonly T[],
  seconds: number,
  run: (system: T, seconds: number) => Promise<unknown>,
): Promise<void> {
  for (let left = seconds; left > 0; left -= 1) for (const system of systems) await run(system, Math.min(1, left))
}
