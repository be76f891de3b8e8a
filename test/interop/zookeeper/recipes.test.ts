/** Runs the recipe tests on a three-server Apache ZooKeeper ensemble. */

import { recipeCases } from '../../behaviour/recipes/cases/index.ts'
import { longSessionMs, startEnsemble, type ZooKeeperServer } from './server.ts'
import { stagesOn } from './zookeeper-stage.ts'

describe('recipes on Apache ZooKeeper', () => {
  let servers: ZooKeeperServer[] = []

  before(async () => {
    servers = await startEnsemble(3, { reapIntervalMs: 500, sessionTimeoutMaxMs: longSessionMs })
  })

  after(async () => {
    for (const server of servers) await server.stop()
  })

  recipeCases(stagesOn(() => servers))
})
