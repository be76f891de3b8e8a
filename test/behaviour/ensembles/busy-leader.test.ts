import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { leaderFirst, leaderOf } from '../../support/coords.ts'
import { codeOf } from '../../support/outcomes.ts'

async function start(options: { yieldWhenBusy?: boolean; size?: number; syncMs?: number } = {}) {
  const ensemble = await createTestEnsemble({
    size: 3,
    seed: 1,
    durable: true,
    networkDelayMs: 0.5,
    syncMs: 2,
    ...options,
  })
  const coords = leaderFirst<Coord>(ensemble.coords)
  const random = new Random(1, 'blocks')
  const [warnings, leaders]: [string[], string[]] = [[], []]
  for (const { member } of coords) {
    member.on('warning', (text, code) => code === 'COORD_WARN_BUSY_LEADER' && warnings.push(`${member.name}: ${text}`))
    member.on('role', (role) => role === 'leader' && leaders.push(member.name))
  }
  /** Blocks a process again and again, by default for 90 % of the time. */
  const block = async (target: Coord | (() => Coord | undefined), ms: number, gapMs?: number): Promise<void> => {
    for (;;) {
      const coord = typeof target === 'function' ? target() : target
      if (coord !== undefined) ensemble.pause(coord, ms)
      await ensemble.sleep(ms + (gapMs ?? (ms / 9) * (0.5 + random.random())))
    }
  }
  const stallTwice = async (targets: readonly Coord[]): Promise<void> => {
    await ensemble.advance(5000)
    for (const _ of [1, 2]) {
      for (const coord of targets) ensemble.pause(coord, 700)
      await ensemble.advance(1000)
    }
  }
  const separate = (one: Coord, other: Coord, ms: number): void => {
    ensemble.delay(one, other, ms)
    ensemble.delay(other, one, ms)
  }
  const keepWriting = async (coord: Coord): Promise<void> => {
    for (;;) await Promise.all([codeOf(coord.counter('/n').add()), ensemble.sleep(300)])
  }
  return {
    ensemble,
    coords,
    warnings,
    leaders,
    block,
    stallTwice,
    separate,
    keepWriting,
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

type Stage = Awaited<ReturnType<typeof start>>
const currentLeader = ({ coords }: Stage) => coords.find(({ member }) => member.role === 'leader')
const loads = [[50], [200], [1500], [80, 20]] as const

describe('a busy leader @slow', () => {
  for (const [ms, gapMs] of loads) {
    const load = gapMs === undefined ? `blocks of ${ms} ms` : 'CPU throttling'

    it(`warns once under ${load}, is named by all members while that lasts, and stays the leader`, async () => {
      await using stage = await start()
      const { ensemble, coords, warnings, leaders } = stage
      const { name } = coords[0].member
      let busy: Coord | undefined = coords[0]
      void stage.block(() => busy, ms, gapMs)
      await ensemble.advance(90_000)
      assert.deepEqual(
        coords.map((coord) => coord.explain().busyLeader),
        [name, name, name],
      )
      assert.equal(warnings.length, 1)
      assert.match(warnings.join(), new RegExp(`^${name}: the leader, ${name}, is busy.*thread: true.*yieldWhenBusy`))
      busy = undefined
      await ensemble.advance(31_000)
      assert.ok(coords.every((coord) => !('busyLeader' in coord.explain())))
      assert.deepEqual(leaders, [])
    })

    it(`hands over under ${load} with yieldWhenBusy, to the only responsive voter`, async () => {
      await using stage = await start({ yieldWhenBusy: true })
      const [leader, other, idle] = stage.coords
      const lock = await stage.ensemble.until(idle.lock('/lock'))
      for (const coord of [leader, other]) void stage.block(coord, ms, gapMs)
      await stage.ensemble.advance(50_000)
      assert.deepEqual([stage.leaders, lock.held], [[idle.member.name], true])
    })
  }

  it('warns once under a load that fluctuates around the threshold', async () => {
    await using stage = await start()
    const { ensemble, coords } = stage
    // The share of blocked time in the last 30 s moves between about 30 and 60 %.
    void stage.block(() => (ensemble.now % 20_000 < 10_000 ? coords[0] : undefined), 400)
    await ensemble.advance(200_000)
    assert.equal(stage.warnings.length, 1)
  })

  const harmless: Record<string, (stage: Stage) => unknown> = {
    'is blocked for a quarter of the time': ({ block, coords }) => block(coords[0], 1250, 3750),
    'is blocked often, but briefly': ({ block, coords }) => block(coords[0], 15),
    'has a busy follower': ({ block, coords }) => block(coords[1], 200),
  }
  for (const [name, prepare] of Object.entries(harmless))
    it(`is not a leader that ${name}`, async () => {
      await using stage = await start({ yieldWhenBusy: true })
      prepare(stage)
      await stage.ensemble.advance(70_000)
      assert.deepEqual([stage.warnings, stage.leaders], [[], []])
    })

  it('is not a sole member, or a sole voter after one long pause', async () => {
    await using stage = await start({ size: 1 })
    let busy: Coord | undefined = stage.coords[0]
    void stage.block(() => busy, 200)
    await stage.ensemble.advance(40_000)
    busy = undefined
    await stage.ensemble.join({ role: 'observer' })
    stage.ensemble.pause(stage.coords[0], 25_000)
    await stage.ensemble.advance(40_000)
    assert.deepEqual(stage.warnings, [])
  })

  const reasonsToStay: Record<string, (stage: Stage) => Promise<void> | void> = {
    'all voters are busy': ({ block, coords }) => {
      for (const coord of coords.slice(1)) void block(coord, 200, 600)
    },
    'an operator has chosen it': ({ ensemble, coords }) =>
      ensemble.until(coords[2].transferLeadership(coords[1].member.name)),
    'an operator has confirmed it': ({ ensemble, coords }) =>
      ensemble.until(coords[2].transferLeadership(coords[0].member.name)),
    'the only idle voter is far away': ({ block, separate, coords: [leader, near, far] }) => {
      void block(near, 80)
      for (const coord of [leader, near]) separate(far, coord, 100)
    },
    'the only idle voter has a slow disk': ({ ensemble, block, keepWriting, coords: [, other, slow] }) => {
      void block(other, 80)
      ensemble.slowDisk(slow, 1500)
      void keepWriting(other)
    },
  }
  for (const [reason, prepare] of Object.entries(reasonsToStay))
    it(`only warns despite yieldWhenBusy if ${reason}`, async () => {
      await using stage = await start({ yieldWhenBusy: true })
      await prepare(stage)
      await stage.ensemble.advance(1000)
      stage.leaders.length = 0
      void stage.block(leaderOf(stage.coords), 80)
      await stage.ensemble.advance(70_000)
      assert.deepEqual([stage.warnings.length, stage.leaders], [1, []])
      assert.match(stage.warnings.join(), /with thread: true$/)
    })

  for (const [name, busyMs, changes] of [
    ['once if the load comes with the role', 120_000, 1],
    ['every ten minutes if each successor becomes busy later', 60_000, 2],
  ] as const)
    it(`hands over ${name}`, async () => {
      await using stage = await start({ yieldWhenBusy: true })
      void stage.block(() => (stage.ensemble.now % 120_000 < busyMs ? currentLeader(stage) : undefined), 400)
      await stage.ensemble.advance(590_000)
      assert.equal(stage.leaders.length, 1)
      await stage.ensemble.advance(80_000)
      assert.equal(stage.leaders.length, changes)
    })
})

describe('a hand-over without a named successor @slow', () => {
  for (const call of ['transferLeadership', 'close', 'leave'] as const)
    for (const [busy, idle] of [
      [1, 2],
      [2, 1],
    ] as const)
      it(`passes over the blocked voter ${busy} in ${call}()`, async () => {
        await using stage = await start()
        void stage.block(stage.coords[busy], 1200, 30)
        await stage.ensemble.advance(9835)
        await stage.ensemble.until(stage.coords[0][call]())
        await stage.ensemble.advance(3000)
        assert.equal(stage.leaders[0], stage.coords[idle].member.name)
      })

  it('prefers voters that have recovered from one stall to a voter that has just frozen', async () => {
    await using stage = await start({ size: 5 })
    const [leader, frozen, ...others] = stage.coords
    await stage.ensemble.advance(5000)
    for (const coord of others) stage.ensemble.pause(coord, 1400)
    await stage.ensemble.advance(1450)
    stage.ensemble.pause(frozen, 10_000)
    void leader.close()
    await stage.ensemble.advance(100)
    assert.equal(stage.leaders.length, 1)
  })

  it('prefers voters that have stalled twice to a frozen voter that has missed a write', async () => {
    await using stage = await start({ size: 5 })
    const [leader, frozen, ...others] = stage.coords
    await stage.stallTwice(others)
    stage.ensemble.pause(frozen, 10_000)
    await stage.ensemble.until(leader.create('/missed'))
    await stage.ensemble.advance(10)
    void codeOf(leader.transferLeadership())
    await stage.ensemble.advance(100)
    assert.equal(stage.leaders.length, 1)
  })

  for (const call of ['transferLeadership', 'close', 'leave'] as const)
    for (const syncMs of [2, 40])
      it(`replaces a successor that turns out to be frozen in ${call}(), with syncs of ${syncMs} ms`, async () => {
        await using stage = await start({ size: 5, syncMs })
        const [leader, frozen, ...others] = stage.coords
        await stage.ensemble.until(leader.create('/first'))
        await stage.stallTwice(others)
        stage.ensemble.pause(frozen, 10_000)
        await stage.ensemble.until(leader.create('/missed'))
        void codeOf(leader[call]())
        await stage.ensemble.advance(80 + 8 * syncMs)
        assert.equal(stage.leaders.length, 1)
      })

  for (const [busy, idle] of [
    [1, 2],
    [2, 1],
  ] as const)
    for (const [pauseMs, winner] of [
      [150, idle],
      [800, 1],
    ] as const)
      it(`gives voter ${winner} the lead if the prompt voter ${idle} pauses for ${pauseMs} ms during a write`, async () => {
        await using stage = await start()
        const { ensemble, coords } = stage
        await stage.stallTwice([coords[busy]])
        ensemble.pause(coords[idle], pauseMs)
        void codeOf(coords[0].create('/pending'))
        await ensemble.advance(1)
        void codeOf(coords[0].transferLeadership())
        await ensemble.advance(1000)
        assert.deepEqual(stage.leaders, [coords[winner].member.name])
      })

  it('replaces a successor that still answers pings while its disk stalls', async () => {
    await using stage = await start({ size: 5, syncMs: 10 })
    const { ensemble } = stage
    const [leader, stalled, ...others] = stage.coords
    await ensemble.until(leader.create('/first'))
    await stage.stallTwice(others)
    void codeOf(leader.create('/stored'))
    await ensemble.advance(5)
    ensemble.slowDisk(stalled, 3000)
    await ensemble.until(leader.create('/missed'))
    await ensemble.until(leader.transferLeadership(), 600)
    await ensemble.advance(100)
    assert.equal(stage.leaders.length, 1)
  })

  for (const isFirst of [true, false])
    it(`yields to a request for a stalled voter that arrives just ${isFirst ? 'before' : 'after'} it`, async () => {
      await using stage = await start({ size: 5 })
      const [leader, stalled, ...others] = stage.coords
      await stage.ensemble.until(leader.create('/first'))
      await stage.stallTwice(others)
      stage.ensemble.pause(stalled, 300)
      await stage.ensemble.until(leader.create('/missed'))
      const names = isFirst ? [stalled.member.name, undefined] : [undefined, stalled.member.name]
      await stage.ensemble.until(Promise.all(names.map((name) => leader.transferLeadership(name))))
      await stage.ensemble.advance(100)
      assert.deepEqual(stage.leaders, [stalled.member.name])
    })

  it('passes over a busy voter that has stored the last write a moment before the other', async () => {
    await using stage = await start()
    const [leader, busy, idle] = stage.coords
    stage.separate(leader, idle, 5)
    await stage.ensemble.until(leader.create('/first'))
    for (const _ of [1, 2, 3]) {
      stage.ensemble.pause(busy, 700)
      await stage.ensemble.advance(1000)
    }
    await stage.ensemble.until(leader.create('/last'))
    await stage.ensemble.until(leader.transferLeadership())
    await stage.ensemble.advance(100)
    assert.deepEqual(stage.leaders, [idle.member.name])
  })

  it('remembers a slow disk while nothing is written', async () => {
    await using stage = await start()
    const [leader, far, near] = stage.coords
    for (const coord of [leader, near]) stage.separate(far, coord, 35)
    stage.ensemble.slowDisk(near, 1500)
    await stage.ensemble.until(leader.create('/last'))
    await stage.ensemble.advance(5000)
    await stage.ensemble.until(leader.transferLeadership())
    await stage.ensemble.advance(1000)
    assert.deepEqual(stage.leaders, [far.member.name])
  })

  it('prefers a distant voter to a near voter whose disk is slow', async () => {
    await using stage = await start()
    const [leader, near, far] = stage.coords
    for (const coord of [leader, near]) stage.separate(far, coord, 35)
    stage.ensemble.slowDisk(near, 1500)
    void stage.keepWriting(leader)
    await stage.ensemble.advance(5000)
    await stage.ensemble.until(leader.transferLeadership())
    await stage.ensemble.advance(1000)
    assert.deepEqual(stage.leaders, [far.member.name])
  })
})
