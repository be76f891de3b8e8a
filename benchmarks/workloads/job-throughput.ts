/** Compares the throughput of jobs with BullMQ. Three processes submit and run jobs. CPU time includes the Redis server. */
import type { Sample } from '../contenders/contender.ts'
import { until } from '../processes.ts'
import type { Row, Settings, Workload } from '../workload.ts'
import { inTurn } from './in-turn.ts'
import { installRivals, onRedis, shared, syncEveryWrite, threeMembers, type WorkerFleet, withFleet } from './redis.ts'

const mails = { name: 'mails', outstanding: 100 }
const echo = { name: 'echo', outstanding: 100, bytes: 200 }

const loads: Readonly<Record<string, readonly [command: string, message: object]>> = {
  'no results are kept': ['useJobs', { ...mails, keepsResults: false }],
  'results are kept for a minute': ['useJobs', { ...mails, keepsResults: true }],
  'each result is awaited': ['awaitResults', echo],
}

/** Runs a load, and waits for its last jobs, so that their cost does not count towards the next load. */
async function runLoad(fleet: WorkerFleet, command: string, message: object): Promise<Sample> {
  const sample = await fleet.askAll(command, message)
  await until('every job has run', async () => {
    const counts = await Promise.all(fleet.processes.map((process) => process.ask<number>('unfinished')))
    return counts.reduce((sum, count) => sum + count) <= 0
  })
  return sample
}

/**
 * Fleets run one after another, because results that expire in an idle fleet would use CPU time outside its measured
 * windows. Within a fleet the loads alternate, so that none of them profits from a longer warm-up.
 */
async function measure(settings: Settings): Promise<readonly Row[]> {
  const { seconds, warmUpSeconds, progress } = settings
  const installed = installRivals(settings)
  const rivals =
    installed === undefined
      ? []
      : [
          onRedis('BullMQ, Redis with appendfsync always', installed, syncEveryWrite),
          onRedis('BullMQ, Redis with its defaults', installed, []),
        ]
  const rows: Row[] = []
  for (const kind of [shared, threeMembers, ...rivals]) {
    await withFleet(kind, async (fleet) => {
      for (const process of fleet.processes) await Promise.all([process.ask('work', mails), process.ask('echo', echo)])
      progress(`jobs: ${fleet.name}, warm-up`)
      for (const [command, message] of Object.values(loads))
        await runLoad(fleet, command, { ...message, seconds: warmUpSeconds / Object.keys(loads).length })
      const performers = Object.entries(loads).map(([name, [command, message]]) => ({
        name,
        pids: fleet.pids,
        perform: (): Promise<Sample> => runLoad(fleet, command, { ...message, seconds }),
      }))
      for (const { contender: load, figures } of await inTurn(fleet.name, performers, settings))
        rows.push({ setting: load, contender: fleet.name, figures })
    })
  }
  return rows.sort((a, b) => a.setting.localeCompare(b.setting))
}

export const jobThroughput: Workload = {
  what: 'Jobs that are submitted and completed, compared with BullMQ; three processes with 100 loops each, on disk.',
  run: measure,
}
