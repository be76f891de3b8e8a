import { scheduleCases } from '../recipes/cases/schedule.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

scheduleCases(openVirtualStage)
