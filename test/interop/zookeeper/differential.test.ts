/**
 * Runs the same random plans, through the same client, on Apache ZooKeeper 3.8 and on an in-memory member's gateway.
 * Results, error codes, stats, children and event order must match, except as listed in `deviations.ts`. Zxids are
 * compared by rank, and timestamps are ignored. The environment variables PLANS, START and SUBJECT restrict a run.
 */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import { serveZooKeeper, type ZooKeeperGateway } from '../../../adapters/zookeeper/index.ts'
import type { Coord } from '../../../lib/index.ts'
import { joinWith } from '../../../lib/join/start-member.ts'
import { SystemEntropy } from '../../../lib/runtime/system-entropy.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { firstSeed } from '../../support/seeds.ts'
import { compare, describeDifference, shrink } from './differential.ts'
import { plans, type Subject } from './plan.ts'
import { longSessionMs, startZooKeeper, superDigest, type ZooKeeperServer } from './server.ts'

const seed = firstSeed()
const total = Number(process.env['PLANS'] ?? 2000)
const stepsPerPlan = 50

/** The fraction of plans per subject. Expiry plans are rare because they wait for a session timeout. */
const shares: Readonly<Record<Subject, number>> = { watches: 0.45, acls: 0.3, quotas: 0.21, expiry: 0.04 }

describe(`differential test against ZooKeeper 3.8 (START=${seed})`, () => {
  let zookeeper: ZooKeeperServer
  let coord: Coord<unknown>
  let gateway: ZooKeeperGateway

  before(async () => {
    zookeeper = await startZooKeeper({ sessionTimeoutMaxMs: longSessionMs })
    // Neither system may reap an empty container in the middle of a plan.
    const limits = { reapIntervalMs: 3_600_000 }
    coord = await joinWith({}, { clock: new SystemClock(), entropy: new SystemEntropy(), limits })
    gateway = await serveZooKeeper(coord, {
      port: 0,
      superDigest,
      connectionsPerAddressMax: 1000,
      sessionTimeoutMinMs: 1000,
      sessionTimeoutMaxMs: longSessionMs,
    })
  })

  after(async () => {
    await gateway?.close()
    await coord?.close()
    await zookeeper?.stop()
  })

  for (const [subject, share] of Object.entries(shares) as [Subject, number][]) {
    if (process.env['SUBJECT'] !== undefined && process.env['SUBJECT'] !== subject) continue
    const count = Math.ceil(total * share)
    it(`matches ZooKeeper for ${subject} in ${count} random sequences of ${stepsPerPlan} operations`, async function () {
      this.timeout(1_200_000)
      const systems = { theirs: zookeeper.port, ours: gateway.port }
      const all = fc.sample(plans(subject, stepsPerPlan), { seed, numRuns: count })
      let next = 0
      let failed: number | undefined
      const work = async (): Promise<void> => {
        while (next < all.length && failed === undefined) {
          const index = next
          next += 1
          const plan = all[index] as (typeof all)[number]
          const difference = await compare(systems, plan)
          if (difference === undefined) continue
          failed ??= index
          // Shrinking can take minutes, and loses a difference that does not repeat.
          console.log(`plan ${index}, ${describeDifference(plan, difference)}`)
        }
      }
      // Expiry plans mostly wait.
      const parallel = subject === 'expiry' ? 80 : 8
      await Promise.all(Array.from({ length: parallel }, work))
      if (failed === undefined) return
      const { plan, difference } = await shrink(systems, all[failed] as (typeof all)[number])
      assert.fail(`START=${seed}, plan ${failed}, ${describeDifference(plan, difference)}`)
    })
  }
})
