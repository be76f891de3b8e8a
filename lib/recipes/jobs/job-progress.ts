/** The fields that a run adds to the record of its assignment. */
import type { AssignmentRecord } from '../../core/jobs/records/assignment-record.ts'
import { suspensionIn } from '../../core/jobs/records/run-record.ts'
import { splitRecord } from './jobs-tree.ts'

export type Progress = Pick<AssignmentRecord, 'report' | 'waitsFor' | 'lingers' | 'waitsForRoomIn'>

export function parseProgress(assignment: Uint8Array | undefined): Progress {
  const { record } = splitRecord(assignment)
  const { report, lingers, waitsForRoomIn } = record
  return {
    report,
    waitsFor: suspensionIn(record).waitsFor,
    lingers: typeof lingers === 'boolean' ? lingers : undefined,
    waitsForRoomIn: typeof waitsForRoomIn === 'string' ? waitsForRoomIn : undefined,
  }
}
