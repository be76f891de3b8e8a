/**
 * Measures the CPU time per operation at a modest rate, at which nothing is batched and every operation wakes up idle
 * processes. Each system has three application processes. One of them issues the operations, all three subscribe to
 * the topic, and another one runs the jobs. CPU time includes the Redis server.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeProcess } from '../contenders/node-load.ts'
import { cpuNanoseconds, removeFolder, scratchFolder, until } from '../processes.ts'
import type { Row, Sampling, Settings, Workload } from '../workload.ts'
import { warmUpInTurn } from './in-turn.ts'
import {
  type FleetKind,
  installRivals,
  onRedis,
  shared,
  syncEveryWrite,
  threeMembers,
  type WorkerFleet,
} from './redis.ts'

export type LightOperation = 'idle' | 'set' | 'lock' | 'lock per order' | 'topic' | 'job'

const program = new URL('../contenders/light-load.mjs', import.meta.url)
const perSecond = 100

class LightLoad {
  readonly fleet: WorkerFleet
  readonly #caller: NodeProcess
  readonly #receiver: NodeProcess

  private constructor(fleet: WorkerFleet, caller: NodeProcess, receiver: NodeProcess) {
    this.fleet = fleet
    this.#caller = caller
    this.#receiver = receiver
  }

  /** Most processes are neither the leader nor the host of a shared member, so two such processes do the work. */
  static async of(fleet: WorkerFleet): Promise<LightLoad> {
    const ordinary: NodeProcess[] = []
    for (const process of fleet.processes) if (!(await process.ask<boolean>('isLeaderOrHost'))) ordinary.push(process)
    return new LightLoad(fleet, ordinary[0] as NodeProcess, ordinary[1] as NodeProcess)
  }

  async startConsumers(operation: LightOperation): Promise<void> {
    if (operation === 'topic') for (const process of this.fleet.processes) await process.ask('subscribe')
    if (operation === 'job') await this.#receiver.ask('work')
  }

  /** Runs the operation back to back, so that V8 optimizes it as in a long-running service. */
  async warmUp(operation: LightOperation, seconds: number): Promise<void> {
    await this.#perform('warmUp', operation, seconds)
  }

  /** Returns the microseconds of CPU time per operation, or per second if the system is idle. */
  async measure(operation: LightOperation, seconds: number): Promise<number> {
    const before = cpuNanoseconds(this.fleet.pids)
    const count = await this.#perform('run', operation, seconds)
    return (cpuNanoseconds(this.fleet.pids) - before) / 1000 / count
  }

  async #perform(command: 'warmUp' | 'run', operation: LightOperation, seconds: number): Promise<number> {
    if (operation === 'idle') return sleep(seconds * 1000, seconds)
    const issue = (): Promise<number> => this.#caller.ask<number>(command, { operation, perSecond, seconds })
    if (operation === 'set' || operation.startsWith('lock')) return issue()
    const received = (): Promise<number> => this.#receiver.ask<number>('received')
    const [before, count] = [await received(), await issue()]
    await until(`every ${operation} is received`, async () => (await received()) >= before + count)
    return count
  }
}

/** Measures the systems in alternating windows. Each row has one value per window, and names its operation as `setting`. */
export async function measureLightLoad(
  kinds: readonly FleetKind[],
  operations: readonly LightOperation[],
  { seconds, windows, warmUpSeconds }: Pick<Sampling, 'seconds' | 'windows' | 'warmUpSeconds'>,
): Promise<Row[]> {
  const folders = kinds.map(() => scratchFolder('light-load'))
  const loads: LightLoad[] = []
  const rows: Row[] = []
  try {
    for (const [index, kind] of kinds.entries())
      loads.push(await LightLoad.of(await kind(folders[index] as string, program)))
    for (const operation of operations) {
      for (const load of loads) await load.startConsumers(operation)
      // The turns add up, so an idle system is measured only after V8's garbage collections that follow a start.
      await warmUpInTurn(loads, warmUpSeconds, (load, turnSeconds) => load.warmUp(operation, turnSeconds))
      const costs = new Map(loads.map((load): [LightLoad, number[]] => [load, []]))
      for (let window = 0; window < windows; window += 1)
        for (const load of window % 2 === 0 ? loads : loads.toReversed())
          costs.get(load)?.push(await load.measure(operation, seconds))
      for (const [{ fleet }, values] of costs)
        rows.push({ setting: operation, contender: fleet.name, figures: { 'CPU time µs': values } })
    }
  } finally {
    for (const { fleet } of loads) await fleet.stop()
    for (const folder of folders) removeFolder(folder)
  }
  return rows
}

export const lightLoad: Workload = {
  what: `CPU time per operation at ${perSecond} operations per second, and per second when idle, compared with Redis; three processes, on disk.`,
  run(settings: Settings): Promise<readonly Row[]> {
    const installed = installRivals(settings)
    const rivals = installed === undefined ? [] : [onRedis('Redis with appendfsync always', installed, syncEveryWrite)]
    return measureLightLoad([shared, threeMembers, ...rivals], ['idle', 'set', 'lock', 'topic', 'job'], settings)
  },
}
