/**
 * Decides what counts as a problem of a recipe, such as a job queue or a service, for the dashboard's overview
 * and the CLI. This file is bundled for the browser, so it may import only types and run-text.ts.
 */
import { shortageOf, unfinishedTexts } from './run-text.ts'
import type { ScheduleOverview, WorkList } from './work.ts'

export interface Trouble {
  /** The dashboard's view, and the CLI's command, that shows the affected recipe. */
  readonly view: string
  /** The path or name of the affected recipe. */
  readonly of: string
  readonly state: 'bad' | 'warn'
  readonly text: string
  /** The number of affected jobs, items, tasks or runs. */
  readonly count: number
}

/** The phrases that the dashboard and the CLI format differently. */
export interface Wording {
  readonly duration: (ms: number) => string
  readonly plural: (count: number, noun: string, many?: string) => string
  readonly waiting: (count: number, noun: string) => string
  readonly paused: (pause: NonNullable<ScheduleOverview['paused']>) => string
}

/** The waiting time after which a job or item is flagged, because its consumers are probably missing or too slow. */
const longMs = 600_000
/**
 * The age after which a running job is flagged as possibly stuck. It matches the threshold of the `CoordWorkWaits`
 * Prometheus alert.
 */
const hangingMs = 3_600_000

/** Returns all problems, with failures before warnings, and then by descending count. */
export function findTroubles(work: Partial<WorkList>, now: number, wording: Wording): readonly Trouble[] {
  const { jobs = [], queues = [], schedules = [], workers = [], entities = [], services = [] } = work
  const { duration, plural, waiting: waitingText, paused: pausedText } = wording
  const troubles: Trouble[] = []
  const add = (view: string, of: string, state: Trouble['state'], text: string, count: number = 1): void => {
    troubles.push({ view, of, state, text, count })
  }
  for (const { name, waiting, running, failed, workers: working, draining, paused, pausedGroups, oldestAt } of jobs) {
    const shortage = shortageOf('workers', working, draining)
    if (failed > 0) add('jobs', name, 'bad', `${plural(failed, 'job')} failed`, failed)
    if (pausedGroups !== undefined)
      add('jobs', name, 'warn', `${plural(pausedGroups, 'group is', 'groups are')} paused`, pausedGroups)
    if (paused !== undefined)
      add(
        'jobs',
        name,
        'warn',
        `${pausedText(paused)}${waiting > 0 ? `, and ${waitingText(waiting, 'job')}` : ''}`,
        waiting,
      )
    else if (waiting > 0 && shortage !== undefined)
      add('jobs', name, 'bad', `${waitingText(waiting, 'job')}, but ${shortage}`, waiting)
    else if ((waiting > 0 && isOld(oldestAt, now)) || (running > 0 && isOld(oldestAt, now, hangingMs)))
      add('jobs', name, 'warn', `the oldest job is ${duration(now - oldestAt)} old`, waiting + running)
  }
  for (const { path, waiting, taken, consumers, oldestAt } of queues) {
    const why = [
      ...(taken + consumers === 0 ? ['but there are no consumers'] : []),
      ...(isOld(oldestAt, now) ? [`and the oldest is ${duration(now - oldestAt)} old`] : []),
    ]
    if (waiting > 0 && why.length > 0)
      add('queues', path, 'warn', [waitingText(waiting, 'item'), ...why].join(', '), waiting)
  }
  for (const { path, leader, firings, paused, unfinished } of schedules) {
    if (unfinished !== undefined) add('schedules', path, 'warn', unfinishedTexts[unfinished])
    if (paused !== undefined) add('schedules', path, 'warn', pausedText(paused))
    const { outcome, error } = firings.at(-1) ?? {}
    if (outcome === 'failed')
      add('schedules', path, 'bad', `the last run failed${error === undefined ? '' : `: ${error}`}`)
    if (leader === undefined) add('schedules', path, 'warn', 'no process is running this schedule')
  }
  for (const { path, failed, waiting, workerCount, draining } of workers) {
    const shortage = shortageOf('workers', workerCount, draining)
    if (failed > 0) add('workers', path, 'bad', `${plural(failed, 'task')} failed`, failed)
    if (waiting > 0 && shortage !== undefined)
      add('workers', path, 'bad', `${waitingText(waiting, 'task')}, but ${shortage}`, waiting)
  }
  for (const { path, owners, draining } of entities) {
    const shortage = shortageOf('owners', owners.length, draining)
    if (shortage !== undefined) add('entities', path, 'bad', `serves no keys: ${shortage}`)
  }
  for (const { path, total, draining } of services) {
    const shortage = shortageOf('instances', total, draining)
    if (shortage !== undefined) add('services', path, 'bad', `takes no requests: ${shortage}`)
  }
  const rankOf = ({ state }: Trouble): number => (state === 'warn' ? 1 : 0)
  return troubles.sort((a, b) => rankOf(a) - rankOf(b) || b.count - a.count)
}

const isOld = (at: number | undefined, now: number, ms: number = longMs): at is number =>
  at !== undefined && now - at > ms
