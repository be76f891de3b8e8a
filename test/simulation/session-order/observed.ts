/** One client's records, with its calls joined to their results, events and positions in the history. */
import type { History, Span } from './history.ts'
import type { CallRecord, ClientRecord, RecordOf, ResultRecord } from './records.ts'

/** The index of a record in its log. */
export type Line = { readonly line: number }

export interface Call extends CallRecord, Line {
  readonly isWrite: boolean
  readonly events: (RecordOf<'oneShot'> & Line)[]
  result?: ResultRecord & Line
  /** The position of a write that was applied. */
  readonly position: number | undefined
  /** The earliest position that the result proves the client to have seen. rules/calls.ts sets it. */
  seen?: number
  /** The states that a read may have returned. rules/calls.ts sets them. */
  candidates?: Span[]
  /** The spans that have the same result, but follow the session's next write. */
  lateCandidates?: Span[]
}

export interface Observed {
  readonly name: string
  readonly records: readonly ClientRecord[]
  readonly calls: readonly Call[]
  /** Missing if the client was killed or closed. */
  readonly end: RecordOf<'end'> | undefined
}

export function observedBy(name: string, records: readonly ClientRecord[], history: History): Observed {
  const calls: Call[] = []
  for (const [line, record] of records.entries()) {
    if (record.type === 'call') {
      const { method, call, paths } = record
      const isWrite = ['create', 'setData', 'delete', 'multi'].includes(method)
      const position =
        method === 'delete' ? history.deletions.get(paths[0] as string) : history.positionOfToken(`${name}:${call}`)
      calls.push({ ...record, line, isWrite, position, events: [] })
    } else if (record.type === 'result') (calls[record.call - 1] as Call).result = { ...record, line }
    else if (record.type === 'oneShot') calls[record.call - 1]?.events.push({ ...record, line })
  }
  return { name, records, calls, end: records.find((record) => record.type === 'end') }
}

const answers = [undefined, 'COORD_NO_NODE', 'COORD_NODE_EXISTS', 'COORD_BAD_VERSION']

/** Whether the result describes the tree, rather than a failure to reach it. */
export const isAnswer = (result: ResultRecord | undefined): boolean =>
  result !== undefined && answers.includes(result.code)
