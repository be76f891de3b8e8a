/** The comparisons with a release at light load: the import, and lone operations on a shared member. */
import { execFileSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import type { Sampling } from '../workload.ts'
import { type LightOperation, measureLightLoad } from '../workloads/light-load.ts'
import { type FleetKind, WorkerFleet } from '../workloads/redis.ts'
import type { Pair } from './difference.ts'

export const lightOperations: Readonly<Record<string, LightOperation>> = {
  'light load: set': 'set',
  'light load: lock': 'lock',
  'light load: lock per order': 'lock per order',
  'light load: topic': 'topic',
}

/** Returns the pairs of each operation, in the order of `operations`. */
export async function compareLightLoad(
  builds: Pair<string>,
  operations: readonly LightOperation[],
  sampling: Pick<Sampling, 'seconds' | 'windows' | 'warmUpSeconds'>,
): Promise<Pair[][]> {
  const kinds = builds.map(
    (build): FleetKind =>
      (share, program) =>
        new WorkerFleet(build, 'embedded', () => ({ options: { share }, build: pathToFileURL(build).href })).start(
          program,
        ),
  )
  const rows = await measureLightLoad(kinds, operations, sampling)
  return operations.map((operation) => {
    const [now = [], before = []] = rows
      .filter(({ setting }) => setting === operation)
      .map(({ figures }) => Object.values(figures).flat())
    return now.map((cost, window) => [cost, before[window] as number])
  })
}

/** Returns the microseconds of CPU time that importing the main entry point takes in a new process. */
function measureImport(build: string): number {
  const entry = JSON.stringify(pathToFileURL(`${build}/dist/lib/index.js`).href)
  const program = `const before = process.cpuUsage(); await import(${entry})
    const { user, system } = process.cpuUsage(before); console.log(user + system)`
  return Number(execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' }))
}

export const compareImport = ([now, before]: Pair<string>, times: number): Pair[] =>
  Array.from({ length: times }, () => [measureImport(now), measureImport(before)])
