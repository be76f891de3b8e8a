import { electionCases } from '../recipes/cases/election.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

electionCases(openVirtualStage)
