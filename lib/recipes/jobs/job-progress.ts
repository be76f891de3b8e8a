/** The fields that a run adds to the record of its assignment. */
import type { AssignmentRecord } from '../../core/jobs/assignment-record.ts'
import { suspensionIn } from '../../core/jobs/run-record.ts'
import { hasCode, type RecipeSession, readNode, toJson } from '../common/context.ts'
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

/** Merges fields into the record of the assignment at `path`. */
export async function writeProgress(
  session: RecipeSession,
  path: string,
  token: bigint,
  fields: Progress,
): Promise<void> {
  for (;;) {
    const found = await readNode(session, path, {})
    const data = toJson({ ...splitRecord(found?.data).record, ...fields })
    try {
      await session.multi([{ type: 'setData', path, data, version: found?.stat.version }], { ifHeld: { path, token } })
      return
    } catch (error) {
      // The dispatcher or master changed the assignment concurrently, so retry.
      if (!hasCode(error, 'COORD_BAD_VERSION')) throw error
    }
  }
}
