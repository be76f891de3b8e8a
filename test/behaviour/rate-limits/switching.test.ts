import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { RateLimit } from '../../../lib/recipes/rate-limits/rate-limit.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst, leaderOf } from '../../support/coords.ts'
import { codeOf } from '../../support/outcomes.ts'
import { zooKeeperLimit } from '../../support/zookeeper-backends.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const options = { limit: 100_000, perMs: 3_600_000, window: 'fixed' } as const
const delayMs = { min: 5, max: 5 }
const methods = ['tryTake', 'use', 'status', 'giveBack', 'reset'] as const

interface Time {
  advance(ms: number): Promise<void>
  until<T>(promise: Promise<T>): Promise<T>
}

/** Calls every method every 4 ms around `disturb`, and checks that each call succeeds and counts once. */
async function assertUndisturbed(time: Time, limit: RateLimit, disturb: () => unknown): Promise<void> {
  const calls: Promise<string>[] = []
  for (let round = 0; round < 80; round += 1) {
    if (round === 10) calls.push(codeOf(Promise.resolve(disturb())))
    for (const method of methods) calls.push(codeOf(limit[method](method)))
    calls.push(codeOf(limit.use('refunded').then(({ giveBack }) => giveBack())))
    await time.advance(4)
  }
  assert.deepEqual([...new Set(await time.until(Promise.all(calls)))], ['done'])
  const counted = async (key: string) => options.limit - (await limit.status(key)).remaining
  assert.deepEqual(await time.until(Promise.all(['use', 'tryTake', 'refunded'].map(counted))), [80, 80, 0])
}

async function startEnsemble() {
  const ensemble = await createTestEnsemble({ size: 3, seed: 1, durable: true, networkDelayMs: 5 })
  await ensemble.advance(3000)
  return ensemble
}

describe("a member's rate limit @slow", () => {
  for (const call of ['transferLeadership', 'close', 'leave'] as const)
    for (const index of call === 'transferLeadership' ? ([0, 1, 2] as const) : ([1, 2] as const))
      it(`serves member ${index} throughout the leader's ${call}()`, async () => {
        await using ensemble = await startEnsemble()
        const coords = leaderFirst(ensemble.coords)
        await assertUndisturbed(ensemble, coords[index].rateLimit('api', options), () => coords[0][call]())
      })

  it('serves a member throughout each of several hand-overs', async () => {
    await using ensemble = await startEnsemble()
    const [own] = ensemble.coords
    for (const name of ['first', 'second', 'third']) {
      await assertUndisturbed(ensemble, own.rateLimit(name, options), () => own.transferLeadership())
      await ensemble.advance(3000)
    }
  })

  for (const way of ['crash', 'partition', 'close'])
    it(`rejects without any wait once a ${way} has ended the quorum`, async () => {
      await using ensemble = await startEnsemble()
      const [leader, own, other] = leaderFirst(ensemble.coords)
      if (way === 'partition') ensemble.partition([own], [leader, other])
      else if (way === 'crash') for (const coord of [leader, other]) ensemble.crash(coord)
      else await ensemble.until(Promise.all([leader.close(), other.close()]))
      do await ensemble.advance(50)
      while (own.state === 'connected')
      const began = ensemble.now
      for (const method of methods)
        assert.equal(await ensemble.until(codeOf(own.rateLimit('api', options)[method]('ann'))), 'COORD_NO_QUORUM')
      assert.equal(ensemble.now, began)
    })

  for (const [failure, code, waitedMs] of [
    ['hangs', 'COORD_NO_QUORUM', [1900, 2001]],
    ['crashes', 'COORD_NO_QUORUM', [0, 20]],
    ['hangs, and the caller aborts', 'ABORT_ERR', [0, 0]],
  ] as const)
    it(`stops waiting, and takes no permit, if the successor ${failure}`, async () => {
      await using ensemble = await startEnsemble()
      const [leader, own, successor] = leaderFirst(ensemble.coords)
      const limit = own.rateLimit('api', options)
      void codeOf(leader.transferLeadership(successor.member.name))
      while (own.state === 'connected') await ensemble.advance(1)
      const [began, controller] = [ensemble.now, new AbortController()]
      const outcome = codeOf(limit.tryTake('ann', { signal: controller.signal }))
      if (failure === 'crashes') ensemble.crash(successor)
      else ensemble.pause(successor, 5000)
      if (code === 'ABORT_ERR') controller.abort()
      assert.equal(await ensemble.until(outcome), code)
      const ms = ensemble.now - began
      assert.ok(ms >= waitedMs[0] && ms <= waitedMs[1], `it waited ${ms} ms`)
      await ensemble.advance(8000)
      assert.equal((await ensemble.until(limit.status('ann'))).remaining, options.limit)
    })
})

describe('a rate limit call that a test awaits without advancing the clock', () => {
  for (const fault of ['pause', 'silent crash', 'partition'])
    it(`rejects if the leader closes after a voter's ${fault}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, durable: true })
      const [leader, own, other] = leaderFirst(ensemble.coords)
      const limit = own.rateLimit('api', options)
      const answer = await limit.use('ann')
      if (fault === 'pause') ensemble.pause(other, 60_000)
      else if (fault === 'partition') ensemble.partition([other], [leader, own])
      else ensemble.crash(other, { silently: true })
      await ensemble.until(leader.close())
      const began = ensemble.now
      for (const method of methods) assert.equal(await codeOf(limit[method]('ann')), 'COORD_NO_QUORUM')
      assert.equal(await codeOf(answer.giveBack()), 'COORD_NO_QUORUM')
      const fallback = zooKeeperLimit(own.recipeContext(), 'fallback', { limit: 5, perMs: 1000 })
      assert.equal(await codeOf(fallback.tryTake('ann')), 'COORD_NO_QUORUM')
      assert.equal(ensemble.now, began)
    })

  it('rejects in a hand-over that takes time, and lets the next call wait', async () => {
    await using ensemble = await startEnsemble()
    const [leader, own] = leaderFirst(ensemble.coords)
    const limit = own.rateLimit('api', options)
    void codeOf(leader.transferLeadership())
    while (own.state === 'connected') await ensemble.advance(1)
    const earlier = codeOf(limit.use('ann'))
    await ensemble.advance(1)
    assert.equal(await earlier, 'COORD_NO_QUORUM')
    assert.equal((await ensemble.until(limit.use('ann'))).remaining, options.limit - 1)
  })

  it('succeeds in a hand-over that takes no time', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
    await ensemble.advance(3000)
    const [leader, own] = leaderFirst(ensemble.coords)
    const suspended = once(own, 'state')
    void codeOf(leader.transferLeadership())
    await suspended
    assert.equal(own.state, 'suspended')
    assert.equal(await own.rateLimit('api', options).tryTake('ann'), true)
  })
})

describe("a remote client's rate limit @slow", () => {
  async function connectTo(fleet: VirtualFleet) {
    const process = fleet.connect()
    await fleet.until(process.client.sync())
    await fleet.advance(3000)
    const leader = leaderOf(fleet.machines.flatMap(({ coord }) => coord ?? []))
    return { process, leader, limit: process.client.rateLimit('api', options) }
  }

  for (const event of ['hand-over', 'reconnect'])
    it(`serves every call during a ${event}`, async () => {
      await using fleet = await VirtualFleet.start({ members: 3, seed: 1, delayMs })
      const { process, leader, limit } = await connectTo(fleet)
      await assertUndisturbed(fleet, limit, () =>
        event === 'reconnect' ? fleet.cut(process) : leader.transferLeadership(),
      )
    })

  it('serves every call during each of several hand-overs', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, seed: 1, delayMs })
    const { process, leader } = await connectTo(fleet)
    for (const name of ['first', 'second', 'third']) {
      await assertUndisturbed(fleet, process.client.rateLimit(name, options), () => leader.transferLeadership())
      await fleet.advance(3000)
    }
  })

  for (const lost of ['its member', "its member's quorum"])
    it(`stops waiting for a hand-over as soon as ${lost} is gone`, async () => {
      await using fleet = await VirtualFleet.start({ members: 3, seed: 1, delayMs })
      const { process, leader, limit } = await connectTo(fleet)
      void codeOf(leader.transferLeadership())
      while (process.client.state === 'connected') await fleet.advance(1)
      const [began, outcome] = [fleet.world.now, codeOf(limit.tryTake('ann'))]
      for (const machine of fleet.machines) if (lost === 'its member' || machine !== process.asked) fleet.crash(machine)
      assert.equal(await fleet.until(outcome), 'COORD_NO_QUORUM')
      const ms = fleet.world.now - began
      assert.ok(ms > 0 && ms < 50, `it waited ${ms} ms`)
    })
})
