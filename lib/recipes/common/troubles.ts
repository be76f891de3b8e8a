/** The troubles that a recipe reports to operators (layout.ts), and the phrases that several recipes share. */

export const troubleKinds = ['failing', 'blocked', 'unattended', 'paused'] as const

/** `unattended` means that no worker, consumer, owner or instance does the work. */
export type TroubleKind = (typeof troubleKinds)[number]

/** A reason why a recipe does not do its work. */
export interface Trouble {
  /** The category, by which lists are filtered and metrics are labelled. */
  readonly kind: TroubleKind
  /** A `warning` may be intended, or may end by itself. */
  readonly severity: 'error' | 'warning'
  /** The reason and the culprit, such as `1 task failed: march (Error: no disk)`. Its wording may change. */
  readonly text: string
  /** The number of affected jobs, items or tasks, if known. */
  readonly count?: number | undefined
  /** When the trouble began, if known. */
  readonly since?: number | undefined
  /** When the trouble is due to end, if known. */
  readonly until?: number | undefined
  /** The id of the job that causes it, if it is a single job. */
  readonly job?: string | undefined
  /** The group that it affects, if it is a single group. */
  readonly group?: string | undefined
}

export const counted = (count: number, singular: string, many: string = `${singular}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? singular : many}`

export const waitingText = (count: number, noun: string): string =>
  counted(count, `${noun} is waiting`, `${noun}s are waiting`)

const errorLengthMax = 200

/** Shortens an error, whose full text is on the page of its job or task. */
export const briefly = (error: string): string =>
  error.length > errorLengthMax ? `${error.slice(0, errorLengthMax).toWellFormed()}…` : error

export const withError = (text: string, error: string | undefined): string =>
  error ? `${text} (${briefly(error)})` : text

/** Appends the first culprits to a message about `total` of them. */
export function naming(text: string, culprits: readonly string[], total: number): string {
  if (culprits.length === 0) return text
  const more = total - culprits.length
  return `${text}: ${culprits.join(', ')}${more > 0 ? ` and ${more.toLocaleString('en')} more` : ''}`
}

interface Pause {
  readonly since: number
  readonly by?: string | undefined
  readonly reason?: string | undefined
}

export function pauseTrouble({ since, by = 'an operator', reason }: Pause): Trouble {
  return { kind: 'paused', severity: 'warning', text: `paused by ${by}${reason ? `: ${reason}` : ''}`, since }
}

/** Says why none of `total` workers or instances can take work. Returns undefined if one can. */
export function shortageOf(noun: string, total: number, draining: number = 0): string | undefined {
  if (total === 0) return `there are no ${noun}`
  return draining >= total ? `all ${noun} are draining` : undefined
}

/** Reports work that waits, if no worker can take it. */
export function workerShortage(noun: string, waiting: number, workers: number, draining?: number): readonly Trouble[] {
  const shortage = shortageOf('workers', workers, draining)
  if (waiting === 0 || shortage === undefined) return []
  return [
    { kind: 'unattended', severity: 'error', text: `${waitingText(waiting, noun)}, but ${shortage}`, count: waiting },
  ]
}

/** The waiting time after which a job or item is reported, because its consumers are probably too slow. */
export const longWait = { ms: 600_000, text: 'more than ten minutes' } as const
