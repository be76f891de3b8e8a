/** A link that is too slow for the writes is named, and moves nothing. Other causes of delay are no slow link. */
import assert from 'node:assert/strict'
import { ensembleStatusOf } from '../../../adapters/cli/commands/status.ts'
import { explained } from '../../../adapters/cli/commands/why.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { startLinkStage } from './link-stage.ts'

describe('the report of a slow link @slow', () => {
  it('names a crawling leader within 10 s, once, and ends when the link is repaired', async () => {
    await using stage = await startLinkStage()
    stage.narrow('a', 'bc', 10)
    for (const name of 'bc') stage.every(500, () => stage.write(name, 8000))
    await stage.advance(10_000)
    const named = /^the leader, a, waits at least \d+ s for answers from a quorum/m
    assert.match(stage.slowLinkWarnings.join('\n'), named)
    const answer = new Operator(stage.coord('a')).overview()
    assert.match(explained(answer, []), named)
    const responses = [{ address: answer.address, answer, clock: { aheadMs: 0, slackMs: 0 } }]
    const { members } = ensembleStatusOf({ responses, silent: [] })
    assert.ok(Number(members.find(({ name }) => name === 'a')?.slowLinkMs) > 3000)
    await stage.advance(20_000)
    assert.deepEqual(stage.slowLinkWarnings.map((text) => text.replace(/ waits .*/, '')).sort(), [
      'b',
      'c',
      'the leader, a,',
    ])
    assert.deepEqual(stage.successors, [])
    stage.world.network.heal()
    await stage.advance(10_000)
    for (const name of 'abc') assert.equal(stage.coord(name).explain().slowLinkMs, undefined)
  })

  it("comes only from a follower whose own link crawls, and not from the leader's", async () => {
    await using stage = await startLinkStage()
    stage.narrow('a', 'c', 10)
    stage.every(250, () => stage.write('b', 8000))
    await stage.advance(30_000)
    assert.deepEqual(
      stage.slowLinkWarnings.map((text) => text.split(' waits ')[0]),
      ['c'],
    )
  })

  it('is absent for the largest writes at the documented bandwidth', async () => {
    await using stage = await startLinkStage()
    stage.narrow('abc', 'abc', 400)
    for (const name of 'bac') {
      void stage.write(name, 1e6)
      await stage.advance(10_000)
    }
    assert.deepEqual([stage.harmed(), stage.successors, stage.slowLinkWarnings], [[], [], []])
  })

  it('keeps the leader and all locks during a burst on equally slow links', async () => {
    await using stage = await startLinkStage()
    stage.narrow('abc', 'abc', 32)
    for (let count = 0; count < 8; count++) void stage.write('a', 20_000)
    await stage.advance(20_000)
    assert.deepEqual([stage.harmed(), stage.successors], [[], []])
  })

  it('is absent if the event loops of five voters are blocked in turn', async () => {
    await using stage = await startLinkStage({ voters: 'abcde' })
    for (const [index, name] of 'abcde'.split('').entries()) {
      await stage.advance(310)
      stage.every(1500 + index * 20, () => stage.machine(name).process.pause(1200))
      stage.every(500, () => stage.write(name, 100))
    }
    await stage.advance(36_000)
    assert.deepEqual([stage.harmed(), stage.successors, stage.slowLinkWarnings], [[], [], []])
  })

  for (const names of ['a', 'bc', 'abc'])
    it(`is absent if the disks of ${names} hang`, async () => {
      await using stage = await startLinkStage()
      for (const name of names) stage.machine(name).disk.syncMs = () => 60_000
      stage.every(500, () => stage.write('b', 100))
      await stage.advance(30_000)
      assert.deepEqual(stage.slowLinkWarnings, [])
    })
})
