import { workersCases } from '../recipes/cases/workers.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

workersCases(openVirtualStage)
