/**
 * The recipes under random faults: crashes, partitions, stalls and expired sessions. Each seed runs two of the
 * workloads in one world (test/simulation/swarm). SEEDS=1000 START=1 runs more; WORKLOADS=queue,workers only these.
 */

import { firstSeed } from '../../support/seeds.ts'
import { testSeeds } from './seeds.ts'
import { runSeed } from './world.ts'

const seeds = Number(process.env['SEEDS'] ?? 1)
const start = firstSeed()

describe('the recipes under random faults', () => testSeeds(runSeed, start, seeds))
