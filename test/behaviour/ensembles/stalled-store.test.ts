/** A store whose commit does not end is reported, and no request relies on it. Nothing else happens by itself. */
import assert from 'node:assert/strict'
import { health } from '../../../adapters/metrics/index.ts'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble, type TestEnsembleOptions } from '../../../lib/testing/index.ts'

const forever = 1e10
const named = ({ member }: Coord): RegExp => new RegExp(`the store of ${member.name} has not completed a write`)
const votersOf = ({ member }: Coord): string[] =>
  member.members.flatMap(({ name, voter }) => (voter ? name : [])).sort()
const namesOf = (...coords: Coord[]): string[] => coords.map(({ member }) => member.name).sort()

async function start({ spares = 0, ...options }: TestEnsembleOptions<number, 'view'> & { spares?: number } = {}) {
  const ensemble = await createTestEnsemble({ size: 3, voters: 3, durable: true, syncMs: 2, seed: 1, ...options })
  const leader = ensemble.coords.find(({ member }) => member.role === 'leader') as Coord
  const [follower, other] = ensemble.coords.filter((coord) => coord !== leader) as [Coord, Coord]
  const added: Coord[] = []
  while (added.length < spares) added.push(await ensemble.join({ name: `spare-${added.length}` }))
  const [spare] = added as [Coord]
  const warnings: string[] = []
  for (const { member } of [...ensemble.coords, ...added])
    member.on('warning', (message, code) => code === 'COORD_WARN_STORE_STALLED' && warnings.push(message))
  await ensemble.advance(5000)
  return {
    ...{ ensemble, leader, follower, other, spare, warnings },
    /** Makes one write, whose sync takes `syncMs` on the disks of these members, and then waits. */
    async stall(coords: readonly Coord[], syncMs = forever, waitMs = 11_000): Promise<void> {
      for (const coord of coords) ensemble.slowDisk(coord, syncMs)
      leader.setData('/', new Uint8Array(1)).catch(() => {})
      await ensemble.advance(100)
      for (const coord of coords) ensemble.slowDisk(coord, 2)
      await ensemble.advance(waitMs - 100)
    },
    canStop: (...coords: Coord[]) => ensemble.until(Promise.all(coords.map((coord) => coord.canStop()))),
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

describe('the report of a stalled store @slow', () => {
  for (const role of ['leader', 'follower', 'spare'] as const)
    it(`names the ${role} from 10 s after a single write until the commit ends, and costs it no lock`, async () => {
      await using stage = await start({ spares: 1 })
      const { ensemble, leader, warnings, [role]: sick } = stage
      const lock = await ensemble.until(sick.lock('/lock'))
      const seenByLeader = () => leader.explain().lagging.flatMap(({ name, isStalled }) => (isStalled ? name : []))
      await stage.stall([sick], 60_000, 9900)
      assert.deepEqual([warnings.length, sick.explain().storeStalledMs, seenByLeader()], [0, undefined, []])
      await ensemble.advance(1000)
      assert.match(warnings.join(), named(sick))
      assert.match(sick.explain().reason, named(sick))
      assert.deepEqual(seenByLeader(), namesOf(sick))
      await ensemble.advance(39_100)
      assert.equal(Math.round(Number(sick.explain().storeStalledMs) / 1000), 50)
      await ensemble.advance(11_000)
      assert.deepEqual([warnings.length, sick.explain().storeStalledMs, seenByLeader()], [1, undefined, []])
      assert.ok(lock.held)
    })

  it('is repeated only after a commit has ended in time', async () => {
    await using stage = await start()
    const counts = []
    for (const syncMs of [12_000, 12_000, 9000, 12_000]) {
      await stage.stall([stage.follower], syncMs, 13_000)
      counts.push(stage.warnings.length)
    }
    assert.deepEqual(counts, [1, 1, 1, 2])
  })

  it('explains a close() that waits for the commit', async () => {
    await using stage = await start()
    await stage.stall([stage.follower], 60_000, 200)
    await stage.ensemble.until(stage.follower.close(), 120_000)
    assert.match(stage.warnings.join(), named(stage.follower))
  })

  it('leaves a sole member ready and live', async () => {
    await using stage = await start({ size: 1, sessionTimeoutMs: 60_000 })
    const reader = await stage.ensemble.until(stage.leader.openSession())
    await stage.stall([stage.leader])
    const statuses: number[] = []
    const { ready, live } = health(stage.leader)
    for (const probe of [ready, live])
      probe({}, { writeHead: (code: number) => statuses.push(code), end() {} } as never)
    assert.deepEqual([stage.warnings.length, statuses], [1, [200, 200]])
    await stage.ensemble.until(reader.getData('/'))
  })

  for (const fault of ['pause', 'suspendHost'] as const)
    it(`does not count the time of a ${fault}, even if it is repeated`, async () => {
      await using stage = await start({ size: 1 })
      await stage.stall([stage.leader], forever, 200)
      for (let count = 0; count < 15; count++) {
        stage.ensemble[fault](stage.leader, 12_000)
        await stage.ensemble.advance(12_001)
      }
      assert.deepEqual([stage.warnings, stage.leader.explain().lagging], [[], []])
    })

  it('does not take a long installation of a snapshot for a stall', async () => {
    await using stage = await start()
    const { ensemble, leader, follower, other } = stage
    ensemble.partition([follower], [leader, other])
    await ensemble.advance(5000)
    for (let index = 0; index < 250; index++) await ensemble.until(leader.create(`/${index}`, new Uint8Array(100_000)))
    ensemble.slowDisk(follower, 600)
    ensemble.heal()
    let seconds = 0
    for (; !follower.explain().serving && seconds < 60; seconds++) {
      await ensemble.advance(1000)
      assert.ok([leader, follower].every((coord) => coord.explain().lagging.every(({ isStalled }) => !isStalled)))
    }
    assert.ok(seconds > 11 && seconds < 60, `${seconds} s`)
    assert.deepEqual(stage.warnings, [])
  })
})

describe('canStop beside a stalled store @slow', () => {
  for (const roles of [['leader'], ['follower'], ['follower', 'other'], ['leader', 'follower']] as const)
    it(`approves only the stalled ${roles.join(' and ')}, until the stall ends`, async () => {
      await using stage = await start()
      const [all, sick] = [[stage.leader, stage.follower, stage.other], roles.map((role) => stage[role])]
      await stage.stall(sick, 15_000)
      assert.deepEqual(
        await stage.canStop(...all),
        all.map((coord) => sick.includes(coord)),
      )
      await stage.ensemble.advance(300_000)
      await stage.stall(sick, 1000, 200)
      assert.deepEqual(await stage.canStop(...all), [true, true, true])
    })

  it('notices a disk that hangs within a burst of writes', async () => {
    await using stage = await start()
    stage.ensemble.slowDisk(stage.follower, 20)
    await stage.ensemble.until(stage.leader.create('/first'))
    await stage.stall([stage.follower])
    assert.deepEqual(await stage.canStop(stage.other), [false])
  })

  it('notices a disk that hangs while the writes continue', async () => {
    await using stage = await start()
    const { ensemble, leader, follower, other } = stage
    ensemble.slowDisk(follower, forever)
    for (let second = 0; second < 15; second++) {
      await ensemble.until(leader.setData('/', new Uint8Array(1)))
      await ensemble.advance(1000)
    }
    assert.deepEqual(await stage.canStop(other), [false])
  })

  it('counts a slow disk that is always behind', async () => {
    await using stage = await start()
    stage.ensemble.slowDisk(stage.follower, 3000)
    for (let second = 0; second < 30; second++) await stage.stall([], 0, 1000)
    assert.deepEqual(await stage.canStop(stage.other), [true])
  })
})

describe('a requested change beside a stalled store @slow', () => {
  it('neither keeps nor replaces a stalled leader as the only voter', async () => {
    await using stage = await start()
    await stage.stall([stage.leader])
    await assert.rejects(stage.ensemble.until(stage.follower.reconfigure({ voters: 1 })), {
      message: named(stage.leader),
    })
    await stage.ensemble.until(stage.other.create('/after'))
    assert.equal(votersOf(stage.other).length, 3)
  })

  for (const remainingMs of [1500, 3500])
    for (const [sick, first] of [
      ['leader', 'follower'],
      ['follower', 'leader'],
    ] as const)
      it(`returns the last seat to a ${sick} that stalls for another ${remainingMs} ms while the others leave`, async () => {
        await using stage = await start()
        await stage.stall([stage[sick]], 11_500 + remainingMs, 11_500)
        for (const coord of [stage[first], stage.other]) await stage.ensemble.until(coord.leave())
        await stage.ensemble.until(stage[sick].create('/after'))
        assert.deepEqual(votersOf(stage[sick]), namesOf(stage[sick]))
      })

  it('lets the last voter stop within twice its timeout if the stall does not end', async () => {
    await using stage = await start()
    const { ensemble, leader, follower, other } = stage
    await stage.stall([leader])
    await ensemble.until(follower.leave())
    const codes: string[] = []
    other.member.on('warning', (_, code) => codes.push(code))
    const began = ensemble.now
    await ensemble.until(other.leave())
    assert.ok(ensemble.now - began <= 4100, `${ensemble.now - began} ms`)
    assert.ok(codes.includes('COORD_WARN_LEAVE_FAILED'))
  })

  it('is rejected with the names if the new voters would need those stores', async () => {
    await using stage = await start({ spares: 1 })
    const { ensemble, leader, follower, other, spare } = stage
    await stage.stall([follower, spare])
    const change = leader.reconfigure({ add: namesOf(spare), remove: namesOf(other) })
    await assert.rejects(ensemble.until(change), { code: 'COORD_NEW_CONFIG_NO_QUORUM', message: named(follower) })
    await ensemble.until(other.create('/after'))
  })

  for (const role of ['leader', 'follower'] as const)
    it(`gives the seat of the stalled ${role} to a spare`, async () => {
      await using stage = await start({ spares: 1 })
      const { ensemble, leader, follower, other, spare, [role]: sick } = stage
      await stage.stall([sick])
      await ensemble.until(other.reconfigure({ add: [{ name: sick.member.name, role: 'observer' }] }))
      assert.deepEqual(votersOf(other), namesOf(sick === leader ? follower : leader, other, spare))
    })

  it('is rejected if the current voters cannot commit it', async () => {
    await using stage = await start({ spares: 2 })
    await stage.stall([stage.follower, stage.other])
    const change = stage.leader.reconfigure({ remove: namesOf(stage.follower, stage.other) })
    await assert.rejects(stage.ensemble.until(change), { message: named(stage.other) })
  })

  it('keeps a stalled leader and its lock if the other new voters are a quorum', async () => {
    await using stage = await start({ size: 5, voters: 5 })
    const lock = await stage.ensemble.until(stage.leader.lock('/lock'))
    await stage.stall([stage.leader])
    await stage.ensemble.until(stage.other.reconfigure({ voters: 3 }))
    await stage.ensemble.advance(30_000)
    assert.deepEqual([stage.leader.member.role, lock.held], ['leader', true])
  })

  it('does not make an in-memory member the only voter because of a brief stall', async () => {
    await using stage = await start({ durable: [true, false, false] })
    const [durable, leaving] = stage.ensemble.coords as [Coord, Coord]
    await stage.ensemble.until(durable.transferLeadership(durable.member.name))
    await stage.ensemble.advance(5000)
    await stage.stall([durable], 12_000)
    await assert.rejects(stage.ensemble.until(leaving.reconfigure({ voters: 1 })), { message: named(durable) })
    await stage.ensemble.until(leaving.leave())
    assert.deepEqual(votersOf(durable), namesOf(durable))
  })

  for (const spares of [1, 2])
    it(`does not give the seat of a leaving member to a second stalled store, with ${spares} spares`, async () => {
      await using stage = await start({ spares })
      await stage.stall([stage.follower, stage.spare])
      await stage.ensemble.until(stage.other.leave())
      await stage.ensemble.advance(30_000)
      await stage.ensemble.until(stage.leader.create('/after'))
      assert.equal(votersOf(stage.leader).length, spares === 1 ? 1 : 3)
    })

  for (const spares of [0, 1])
    for (const [sick, leaving, writing] of [
      ['follower', 'follower', 'other'],
      ['follower', 'other', 'leader'],
      ['follower', 'leader', 'other'],
      ['leader', 'other', 'follower'],
    ] as const)
      it(`lets the ${leaving} leave beside a stalled ${sick} and ${spares} spares`, async () => {
        await using stage = await start({ spares })
        await stage.stall([stage[sick]])
        void stage[leaving].leave()
        await stage.ensemble.advance(30_000)
        await stage.ensemble.until(stage[writing].create('/after'))
        assert.ok(stage[writing].member.members.every(({ name }) => name !== stage[leaving].member.name))
      })
})

describe('a stalled store by itself @slow', () => {
  for (const scope of ['one disk', 'all disks'])
    it(`changes no voter, leader or lock if it affects ${scope}`, async () => {
      await using stage = await start({ spares: 1 })
      const { ensemble, leader, follower } = stage
      const locks = await ensemble.until(Promise.all(ensemble.coords.map((coord, index) => coord.lock(`/${index}`))))
      const view = () => [leader.member.epoch, votersOf(leader), locks.map(({ held }) => held)]
      const before = view()
      await stage.stall([follower], 25_000, 200)
      if (scope === 'all disks') await stage.stall(ensemble.coords, 25_000, 200)
      for (let second = 0; second < 60; second++) {
        await ensemble.advance(1000)
        assert.deepEqual(view(), before)
      }
    })

  it('keeps three voters while an in-memory voter restarts', async () => {
    await using stage = await start({ durable: [true, false, false], joinTimeoutMs: 120_000 })
    const { ensemble } = stage
    const [durable, restarting, leader] = ensemble.coords as [Coord, Coord, Coord]
    await ensemble.until(leader.transferLeadership(leader.member.name))
    await ensemble.advance(5000)
    await stage.stall([durable], 60_000)
    await ensemble.until(restarting.close())
    assert.equal(votersOf(leader).length, 3)
  })

  it("lets a member join during the leader's checkpoint, and leaves a complete store", async () => {
    await using stage = await start()
    const { ensemble, leader, follower } = stage
    for (let index = 0; index < 30; index++) await ensemble.until(follower.create(`/${index}`, new Uint8Array(100_000)))
    await stage.stall([leader], 300_000, 200)
    for (let round = 0; round < 14; round++)
      await ensemble.until(Promise.all(Array.from({ length: 500 }, () => follower.setData('/0', new Uint8Array(1)))))
    await ensemble.advance(30_000)
    await ensemble.join({ name: 'new' })
    assert.match(leader.explain().reason, named(leader))
    await ensemble.advance(300_000)
    ensemble.crash(leader)
    const restarted = await ensemble.restart(leader)
    assert.equal(restarted.member.id, leader.member.id)
    assert.equal((await ensemble.until(restarted.exists('/0')))?.version, 7000)
  })
})
