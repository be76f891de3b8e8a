import { jobsBackendCases } from '../recipes/cases/jobs.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

jobsBackendCases(openVirtualStage)
