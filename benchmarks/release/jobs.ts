/** The comparison with a release for jobs and workflows, on one member with `FileStorage`. */
import { pathToFileURL } from 'node:url'
import type { Sample } from '../contenders/contender.ts'
import type { NodeProcess } from '../contenders/node-load.ts'
import { cpuNanoseconds } from '../processes.ts'
import type { Sampling } from '../workload.ts'
import { warmUpInTurn } from '../workloads/in-turn.ts'
import { outstanding, withMembers } from '../workloads/steps.ts'
import type { Pair } from './difference.ts'

export const jobLoads: Readonly<Record<string, { readonly hasSteps: boolean }>> = {
  'jobs without steps': { hasSteps: false },
  'jobs with five steps': { hasSteps: true },
}

/** CPU time of one job, in microseconds. */
async function costOf(member: NodeProcess, seconds: number): Promise<number> {
  const before = cpuNanoseconds([member.pid])
  const { count } = await member.ask<Sample>('runWorkflows', { outstanding, seconds })
  return (cpuNanoseconds([member.pid]) - before) / count / 1000
}

export function compareJobs(
  builds: Pair<string>,
  variant: { readonly hasSteps: boolean; readonly execArgv: readonly string[] },
  { seconds, windows, warmUpSeconds }: Pick<Sampling, 'seconds' | 'windows' | 'warmUpSeconds'>,
): Promise<Pair[]> {
  const withBuild = (build: string, use: (member: NodeProcess) => Promise<Pair[]>): Promise<Pair[]> =>
    withMembers(1, ([member]) => use(member as NodeProcess), {
      ...variant,
      build: pathToFileURL(build).href.replace(/\/$/, ''),
    })
  const compare = async (members: Pair<NodeProcess>): Promise<Pair[]> => {
    await warmUpInTurn(members, warmUpSeconds, costOf)
    const pairs: Pair[] = []
    for (let window = 0; window < windows; window += 1) {
      const costs: [number, number] = [0, 0]
      for (const index of window % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const))
        costs[index] = await costOf(members[index], seconds)
      pairs.push(costs)
    }
    return pairs
  }
  return withBuild(builds[0], (first) => withBuild(builds[1], (second) => compare([first, second])))
}
