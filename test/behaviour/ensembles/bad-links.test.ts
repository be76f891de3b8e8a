/** A leader hands over if a link keeps losing large frames, and stays if another leader would do no better. */
import assert from 'node:assert/strict'
import { startLinkStage } from './link-stage.ts'

const involves =
  (...names: string[]) =>
  (...ends: string[]): boolean =>
    names.every((name) => ends.includes(name))

for (const seed of [1, 2, 3])
  describe(`a bad link, with seed ${seed} @slow`, () => {
    it('moves a leader that loses large frames once, and the writer keeps its lock', async () => {
      await using stage = await startLinkStage({ seed })
      stage.paths.loses = involves('a')
      void stage.write('b', 20_000)
      await stage.advance(16_000)
      assert.deepEqual([stage.harmed('bc'), stage.successors], [[], ['c']])
    })

    it('lets a newcomer join whose path from the leader loses large frames', async () => {
      await using stage = await startLinkStage({ seed, dataBytes: 100_000 })
      stage.paths.loses = involves('a', 'edge')
      const began = stage.world.now
      assert.equal(await stage.until(stage.join('edge')), true)
      assert.ok(stage.world.now - began < 10_000)
      assert.deepEqual(stage.harmed(), [])
    })

    it('moves the leader again only after ten minutes', async () => {
      await using stage = await startLinkStage({ seed })
      const counts = []
      for (const waitMs of [0, 570_000, 30_000]) {
        await stage.advance(waitMs)
        // The writer is always the same, because a voter whose own link has failed is no candidate.
        const leader = stage.leader() as string
        stage.paths.loses = involves('b', leader)
        void stage.write('b', 20_000)
        await stage.advance(7000)
        stage.paths.loses = () => false
        counts.push(stage.successors.length)
      }
      assert.deepEqual(counts, [1, 1, 2])
    })

    it('moves the leader for a link that is down, even right after another hand-over', async () => {
      await using stage = await startLinkStage({ seed })
      stage.paths.loses = involves('a', 'b')
      void stage.write('b', 20_000)
      await stage.advance(16_000)
      stage.paths.loses = () => false
      for (const [from, to] of ['ca', 'ac'] as const) stage.world.network.block(from as string, to as string)
      await stage.advance(15_000)
      assert.deepEqual(stage.successors, ['c', 'b'])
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
      const joining = stage.join('edge')
      for (const ms of [6000, 3000]) {
        await stage.advance(ms)
        // A report that arrives while the link is down moves the leader by the other rule.
        for (const name of 'bc') stage.world.network.block(name, 'a')
        stage.world.network.reset(stage.machine('a').process, stage.machine('edge').process)
        await stage.advance(300)
        for (const name of 'bc') stage.world.network.unblock(name, 'a')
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
