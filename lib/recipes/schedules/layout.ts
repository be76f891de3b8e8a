/** The layout of schedules, including those of repeating jobs. */
import type { ListedLayout } from '../common/layout.ts'
import { isRecipeFolder } from '../common/node-reader.ts'
import { below } from '../common/paths.ts'
import { type ScheduleOverview, scheduleOverview, scheduleTroubles } from './overview.ts'
import { scheduleIn } from './schedule-record.ts'

const isRecordPath = (path: string): boolean => /\/schedules?\/[^/]+\/record$/.test(path)

export const scheduleLayout: ListedLayout<ScheduleOverview> = {
  root: {
    hint: { children: ['record'] },
    ownNames: ['record', 'line'],
    isAt: async (nodes, path) => {
      const record = below(path, 'record')
      if (scheduleIn(await nodes.dataOf(record)) !== undefined) return true
      // Operators must also see a schedule whose record is damaged.
      return isRecordPath(record) && isRecipeFolder(nodes, path)
    },
  },
  listing: { noun: 'schedule', summarize: scheduleOverview, troubles: scheduleTroubles },
  unit: { recordsProgress: true, leftOut: [], versioned: [], userFolders: [] },
  roleOf: (path, { data }) => (isRecordPath(path) && scheduleIn(data) !== undefined ? 'effect' : undefined),
}
