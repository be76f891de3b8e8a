/** Surges of writes on slow disks, with changes of leader: order, `notApplied`, locks, and the share of useful writes. */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { SurgeStage } from './surge.ts'

const data = new Uint8Array(8000)
const capacity = 124

const leaderOf = ({ fleet }: SurgeStage): Machine =>
  fleet.machines.find(({ isUp, member }) => isUp && member?.status?.role === 'leading') ?? assert.fail('no leader')

const faults: Record<string, (stage: SurgeStage) => void> = {
  transfer: (stage) =>
    void leaderOf(stage)
      .coord?.transferLeadership()
      .catch(() => {}),
  reset(stage) {
    const leader = leaderOf(stage)
    for (const { process } of stage.fleet.machines) stage.fleet.world.network.reset(leader.process, process)
  },
  pause: (stage) => leaderOf(stage).process.pause(2500),
  crash: (stage) => stage.fleet.crash(leaderOf(stage)),
}

describe('a surge of writes', () => {
  for (const seed of seedsToRun(2))
    it(`keeps their order, their outcomes and all locks, with seed ${seed}`, async () => {
      const processes = seed % 2 === 0 ? 3 : 10
      await using stage = await SurgeStage.start({ seed, processes })
      const { fleet, clients, random } = stage
      const locks = await fleet.until(Promise.all(clients.map((client, index) => client.lock(`/locks/${index}`))))
      // A crash would end an embedded caller too.
      const fault = random.pick(Object.keys(faults).slice(0, processes === 3 ? 3 : 4))
      const calls: { path: string; index: number; outcome?: string }[] = []
      let served = 0
      const offer = (ms: number): Promise<void> =>
        stage.offer({
          perSecond: 5 * capacity,
          ms,
          call(client, index) {
            const call: (typeof calls)[number] = { path: `/n-${calls.length}`, index }
            calls.push(call)
            const signal = random.chance(0.01) ? undefined : stage.signalAfter(random.between(450, 550))
            const onError = (error: unknown): void => {
              call.outcome = error instanceof CoordError && error.notApplied ? 'notApplied' : 'unknown'
            }
            return client.create(call.path, data, { signal }).then(() => {
              call.outcome = 'applied'
              served += 1
            }, onError)
          },
        })
      await offer(random.between(200, 2500))
      faults[fault]?.(stage)
      await offer(7000)
      served = 0
      await offer(2000)
      assert.ok(served >= 0.7 * 2 * capacity, `${served} writes were served after a ${fault}`)
      await fleet.advance(2000)
      const reader = clients[0] ?? assert.fail()
      await fleet.until(Promise.all(clients.map((client) => client.sync())).then(() => reader.sync()))
      const stats = await fleet.until(Promise.all(calls.map(({ path }) => reader.exists(path))))
      const lastZxids = clients.map(() => 0n)
      for (const [at, { path, index, outcome }] of calls.entries()) {
        const stat = stats[at]
        if (outcome !== 'unknown') assert.equal(stat === undefined ? 'notApplied' : 'applied', outcome, path)
        if (stat === undefined) continue
        assert.ok(stat.czxid > (lastZxids[index] as bigint), `${path} has overtaken an earlier write`)
        lastZxids[index] = stat.czxid
      }
      assert.ok(
        locks.every(({ held }) => held),
        `a ${fault} has cost a lock`,
      )
    })
})
