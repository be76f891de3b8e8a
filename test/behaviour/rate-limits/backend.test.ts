import { limitBackendCases } from '../recipes/cases/rate-limit.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

limitBackendCases(openVirtualStage)
