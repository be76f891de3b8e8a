import assert from 'node:assert/strict'
import { chaos } from '../../behaviour/remote-clients/chaos.ts'
import { remoteSwarm } from '../../behaviour/remote-clients/swarm.ts'
import { firstSeed, seedsToRun } from '../../support/seeds.ts'

describe('remote clients under simulated random faults', () => {
  for (const seed of seedsToRun(20, 100)) {
    it(`preserve mutual exclusion and exactly-once writes: seed ${seed}`, async () => {
      assert.deepEqual((await chaos({ seed, ms: 20_000 })).violations, [])
    })
  }
})

remoteSwarm(firstSeed(100), 8)
