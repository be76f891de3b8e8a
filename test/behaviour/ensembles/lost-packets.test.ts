/** A path that loses large packets is named, and moves nothing. Other causes of broken links are no wrong MTU. */
import assert from 'node:assert/strict'
import { ensembleStatusOf } from '../../../adapters/cli/commands/status.ts'
import { explained } from '../../../adapters/cli/commands/why.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { startLinkStage } from './link-stage.ts'

async function start() {
  const stage = await startLinkStage()
  const warnings: string[] = []
  for (const name of 'abc')
    stage.coord(name).member.on('warning', (message, code) => code === 'COORD_WARN_MTU' && warnings.push(message))
  return Object.assign(stage, { warnings })
}

const named = /the link of b to the leader, a, keeps breaking during large writes.*MTU/

describe('the report of lost packets @slow', () => {
  const paths: Record<string, (from: string, to: string) => boolean> = {
    'to the leader': (from, to) => from === 'b' && to === 'a',
    'from the leader': (from, to) => from === 'a' && to === 'b',
    'in both directions': (from, to) => from === 'a' || to === 'a',
  }
  for (const [direction, loses] of Object.entries(paths))
    it(`names the MTU if a member's large write is lost ${direction}, until one arrives`, async () => {
      await using stage = await start()
      stage.paths.loses = loses
      // Only the writer's link carries large frames, so no other member can offer a better path.
      if (direction === 'from the leader') stage.paths.loses = (_, to) => to === 'b'
      void stage.write('b', 20_000)
      await stage.advance(9000)
      assert.equal(stage.warnings.length, 1)
      assert.match(stage.warnings[0] as string, named)
      const answer = new Operator(stage.coord('b')).overview()
      assert.match(explained(answer, []), named)
      const responses = [{ address: answer.address, answer, clock: { aheadMs: 0, slackMs: 0 } }]
      const { members } = ensembleStatusOf({ responses, silent: [] })
      assert.equal(members.find(({ name }) => name === 'b')?.losesPacketsTo, 'a')
      assert.deepEqual(stage.successors, [])
      stage.paths.loses = () => false
      await stage.advance(5000)
      await stage.until(stage.write('b', 20_000))
      assert.equal(stage.coord('b').explain().losesPacketsTo, undefined)
    })

  it("names it if a member cannot receive another member's large write", async () => {
    await using stage = await start()
    stage.paths.loses = (_, to) => to === 'b'
    await stage.until(stage.write('c', 20_000))
    await stage.advance(12_000)
    assert.match(stage.warnings.join(), named)
  })

  type Stage = Awaited<ReturnType<typeof start>>
  const faults: Record<string, (stage: Stage) => unknown> = {
    resets: ({ world, machine }) => world.network.reset(machine('a').process, machine('b').process),
    'stalls of the member': ({ machine }) => machine('b').process.pause(2500),
    'stalls of the leader': ({ machine, leader }) => machine(leader() ?? 'a').process.pause(2500),
    partitions: ({ world }) => {
      world.network.block('a', 'b')
      world.network.block('b', 'a')
      world.scheduler.schedule(2500, () => world.network.heal())
    },
  }
  for (const [name, inject] of Object.entries(faults))
    it(`is absent after repeated ${name} during large writes`, async () => {
      await using stage = await start()
      stage.every(400, () => stage.machine('b').process.isAwake && stage.write('b', 5000))
      stage.every(3601, () => inject(stage))
      await stage.advance(20_000)
      assert.deepEqual(stage.warnings, [])
    })
})
