import { queueCases } from '../recipes/cases/queue.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

queueCases(openVirtualStage)
