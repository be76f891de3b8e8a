/** Runs the recipe tests over remote clients of a three-member ensemble. */

import { recipeCases } from '../../behaviour/recipes/cases/index.ts'
import { remoteStages } from '../../behaviour/remote-clients/remote-stage.ts'

describe('recipes over remote clients', () => {
  recipeCases(remoteStages(3))
})
