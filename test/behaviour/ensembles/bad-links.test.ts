/** A leader hands over if a link keeps losing large frames, and stays if another leader would do no better. */
import assert from 'node:assert/strict'
import { seedsToRun } from '../../support/seeds.ts'
import { startLinkStage } from './link-stage.ts'

const involves =
  (...names: string[]) =>
  (from: string, to: string): boolean =>
    names.every((name) => name === from || name === to)

/**
 * Drops the followers' reports that would arrive while the leader has no link to this member. Such a report moves the
 * leader by the rule for a link that is down, so a test would otherwise depend on luck.
 */
function hideGaps({ world }: Awaited<ReturnType<typeof startLinkStage>>, name: string): void {
  for (const { member } of world.machines) {
    if (member === undefined) continue
    const step = member.step.bind(member)
    const isLinked = (): boolean => [...(member.peer?.zab.links.values() ?? [])].some(({ peer }) => peer.name === name)
    member.step = (input) => {
      const isReport = input.type === 'message' && input.message.type === 'reach' && member.status?.role === 'leading'
      if (!isReport || isLinked()) step(input)
    }
  }
}

for (const seed of [1, 2, 3].slice(0, seedsToRun(3).length))
  describe(`a bad link, with seed ${seed} @slow`, () => {
    it('lets a newcomer join whose path from the leader loses large frames', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      stage.paths.loses = involves('a', 'edge')
      hideGaps(stage, 'edge')
      const began = stage.world.now
      assert.equal(await stage.until(stage.join('edge')), true)
      assert.ok(stage.world.now - began < 10_000)
      assert.deepEqual(stage.harmed(), [])
    })

    it('lets that newcomer join although each link ends with the bytes of a close frame, as on WebSocket', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      stage.paths.loses = involves('a', 'edge')
      hideGaps(stage, 'edge')
      const { member } = stage.machine('a')
      assert.ok(member)
      const step = member.step.bind(member)
      member.step = (input) => {
        if (input.type === 'linkDown') step({ type: 'receiving', from: input.id })
        step(input)
      }
      assert.equal(await stage.until(stage.join('edge')), true)
    })

    for (const voters of ['ab', 'abc', 'abcde'])
      it(`lets a newcomer join if the machine of the leader of ${voters} loses large frames`, async () => {
        await using stage = await startLinkStage({ seed, voters, dataBytes: 100_000 })
        stage.paths.loses = involves('a')
        hideGaps(stage, 'edge')
        assert.deepEqual([await stage.until(stage.join('edge')), stage.harmed()], [true, []])
      })

    for (const [voters, far] of [
      ['abc', []],
      ['abc', ['b']],
      ['abc', ['c']],
      ['abcde', ['b', 'e']],
    ] as const)
      it(`keeps the leader of ${voters} if a bad line leads to a newcomer and ${far.join(' and ') || 'no voter'}`, async () => {
        await using stage = await startLinkStage({ seed, voters, dataBytes: 100_000 })
        const site = new Set(['edge', ...far])
        stage.paths.loses = (from, to) => site.has(from) !== site.has(to)
        hideGaps(stage, 'edge')
        stage.every(125, () => stage.write('a', 10))
        await stage.until(stage.join('edge'))
        assert.deepEqual([stage.harmed(), stage.successors], [[], []])
        void stage.write('a', 5000)
        await stage.advance(30_000)
        assert.deepEqual(stage.harmed('a'), [])
      })

    it('keeps the leader if that line carries jumbo frames, but no snapshot chunk', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      const site = new Set(['edge', 'b'])
      stage.paths.smallBytesMax = 16_384
      stage.paths.loses = (from, to) => site.has(from) !== site.has(to)
      hideGaps(stage, 'edge')
      await stage.until(stage.join('edge'))
      assert.deepEqual(stage.successors, [])
    })

    // Otherwise only the voter behind the bad line would report, and the rule for a link that is down would choose it.
    it('lets a voter keep reporting the newcomer after its probe has closed their link', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      const site = new Set(['edge', 'b'])
      stage.paths.loses = (from, to) => site.has(from) !== site.has(to)
      hideGaps(stage, 'edge')
      const { member } = stage.machine('a')
      assert.ok(member)
      const step = member.step.bind(member)
      const reports = { b: 0, c: 0, edge: 0 }
      member.step = (input) => {
        if (input.type === 'message' && input.message.type === 'reach')
          reports[member.peer?.zab.links.get(input.from)?.peer.name as keyof typeof reports] += 1
        step(input)
      }
      await stage.until(stage.join('edge'))
      assert.ok(reports.edge > 0 && reports.c > 0.9 * reports.b, JSON.stringify(reports))
    })

    it("sends only small probes to a newcomer whose own MTU is wrong, so that they do not fill its site's line", async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      const sizes: number[] = []
      stage.paths.loses = (from, to, bytes) => {
        if (from !== 'a' && to === 'edge') sizes.push(bytes)
        return to === 'edge'
      }
      hideGaps(stage, 'edge')
      await stage.until(stage.join('edge'))
      assert.ok(sizes.length > 0 && Math.max(...sizes) < 3000, String(sizes))
    })

    it('lets a newcomer join if a voter misses the first round of probes', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      stage.paths.loses = involves('a', 'edge')
      hideGaps(stage, 'edge')
      stage.world.network.block('c', 'edge')
      const joining = stage.join('edge')
      await stage.advance(8000)
      assert.deepEqual(stage.successors, [])
      stage.world.network.unblock('c', 'edge')
      assert.equal(await stage.until(joining), true)
    })

    it('hands over to the far side of a bad line if most voters are there', async () => {
      await using stage = await startLinkStage({ seed, voters: 'abcde', dataBytes: 100_000 })
      const site = new Set(['edge', 'c', 'd', 'e'])
      stage.paths.loses = (from, to) => site.has(from) !== site.has(to)
      hideGaps(stage, 'edge')
      assert.equal(await stage.until(stage.join('edge')), true)
      assert.match(stage.successors.join(), /^[cde]$/)
    })

    it('moves the leader again only after ten minutes', async () => {
      await using stage = await startLinkStage({ seed })
      await stage.until(stage.join('edge'))
      hideGaps(stage, 'edge')
      const counts = []
      for (const waitMs of [0, 560_000, 40_000]) {
        await stage.advance(waitMs)
        stage.paths.loses = involves('edge', stage.leader() as string)
        void stage.write('a', 20_000)
        await stage.advance(12_000)
        stage.paths.loses = () => false
        counts.push(stage.successors.length)
      }
      assert.deepEqual(counts, [1, 1, 2])
    })

    it('moves the leader for a link that is down, even right after another hand-over', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      stage.paths.loses = involves('a', 'edge')
      await stage.until(stage.join('edge'))
      stage.paths.loses = () => false
      await stage.advance(1000)
      const second = stage.leader() as string
      stage.world.network.block(second, 'edge')
      stage.world.network.block('edge', second)
      await stage.advance(15_000)
      assert.equal(stage.successors.length, 2)
    })

    for (const [voters, sick, healthy] of [
      ['abc', 'b', 'ac'],
      ['abcde', 'de', 'abc'],
    ] as const)
      it(`keeps the leader of ${voters} if the machine of ${sick} loses a large write`, async () => {
        await using stage = await startLinkStage({ seed, voters })
        stage.paths.loses = (from, to) => sick.includes(from) !== sick.includes(to)
        void stage.write(sick.charAt(0), 5000)
        stage.every(500, () => stage.write('c', 10))
        await stage.advance(30_000)
        assert.deepEqual([stage.harmed(healthy), stage.successors], [[], []])
      })

    it("keeps the locks at the leader's site if a large write from elsewhere is lost on the way there", async () => {
      await using stage = await startLinkStage({ seed })
      await stage.until(stage.join('edge'))
      const lock = await stage.until(stage.coord('edge').lock('/locks/edge'))
      stage.paths.loses = (from, to) => 'bc'.includes(from) !== 'bc'.includes(to)
      void stage.write('b', 5000)
      await stage.advance(30_000)
      assert.deepEqual([stage.harmed('ac'), lock.held], [[], true])
    })

    it('lets a newcomer join whose path from the leader resets large frames', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      stage.paths.resets = involves('a', 'edge')
      for (const [from, to] of [
        ['a', 'edge'],
        ['edge', 'a'],
      ] as const)
        stage.world.network.delay(from, to, { min: 75, max: 75 })
      assert.equal(await stage.until(stage.join('edge')), true)
    })

    it('keeps the leader if a proxy resets a newcomer twice during its snapshot', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 5_000_000 })
      stage.narrow('abc', ['edge'], 375)
      hideGaps(stage, 'edge')
      const joining = stage.join('edge')
      for (const ms of [6000, 3000]) {
        await stage.advance(ms)
        stage.world.network.reset(stage.machine('a').process, stage.machine('edge').process)
      }
      assert.deepEqual([await stage.until(joining), stage.successors], [true, []])
    })

    it('does not promote a voter with a thin uplink because of an observer that loses large frames', async () => {
      await using stage = await startLinkStage({ seed })
      await stage.until(stage.join('edge'))
      stage.paths.loses = (from) => from === 'edge'
      stage.narrow('b', ['a', 'c', 'edge'], 10)
      stage.every(125, () => stage.write('a', 4000))
      stage.every(1000, () => stage.write('edge', 4000))
      await stage.advance(30_000)
      assert.deepEqual([stage.harmed('ac'), stage.successors], [[], []])
    })

    it('keeps the leader with the majority while the line between two sites stalls', async () => {
      await using stage = await startLinkStage({ seed, voters: 'abcde' })
      for (let ms = 0; ms < 30_000; ms += 100) {
        // What is sent in the first 1.2 s of a stall takes 3 s, and nothing overtakes it.
        const delayMs = ms % 5000 < 1200 ? { min: 3000, max: 3000 } : { min: 10, max: 10 }
        for (const main of 'abc')
          for (const small of 'de') {
            stage.world.network.delay(main, small, delayMs)
            stage.world.network.delay(small, main, delayMs)
          }
        void stage.write('b', 10)
        await stage.advance(100)
      }
      assert.deepEqual([stage.harmed('abc'), stage.successors.filter((name) => 'de'.includes(name))], [[], []])
    })

    it('does not keep a spare from joining if a voter never receives its snapshot', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 2_000_000 })
      stage.paths.loses = (_, to) => to === 'c'
      stage.every(1000, () => stage.write(stage.leader() ?? 'a', 20_000))
      stage.narrow('abc', ['spare'], 2000)
      await stage.advance(5000)
      assert.equal(await stage.until(stage.join('spare')), true)
    })
  })
