import { lockCases } from '../recipes/cases/lock.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

lockCases(openVirtualStage)
