/** Words the problems that the commands note below their tables. */
import { findTroubles } from '../../lib/operator/troubles.ts'
import type { WorkList } from '../../lib/operator/work.ts'
import { durationText, pausedText, plural, safe } from './text.ts'

/** The table has the count. */
const waiting = (_count: number, noun: string): string => `${noun}s are waiting`

/** Returns a line for each problem, in the same order as the dashboard's overview. */
export const troubleLines = (work: Partial<WorkList>, now: number): readonly string[] =>
  findTroubles(work, now, { duration: durationText, plural, waiting, paused: pausedText }).map(({ of, text }) =>
    safe(`${of}: ${text}`),
  )
