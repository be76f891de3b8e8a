/**
 * Runs the recipes over remote clients under random faults. `SEEDS=1000 START=1` runs more seeds, and
 * `WORKLOADS=queue,workers` selects workloads.
 */

import { remoteSwarm } from '../../behaviour/remote-clients/swarm.ts'
import { firstSeed } from '../../support/seeds.ts'

remoteSwarm(firstSeed(8), Number(process.env['SEEDS'] ?? 1))
