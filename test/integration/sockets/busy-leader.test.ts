/** How operators and earlier releases see a busy leader. The virtual clock tests the measurement itself. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { Registry } from 'prom-client'
import { observe } from '../../../adapters/metrics/index.ts'
import type { Zab } from '../../../lib/core/zab/zab.ts'
import type { Coord } from '../../../lib/index.ts'
import { LoadProbe } from '../../../lib/runtime/time/load-probe.ts'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { runCli } from '../adapters/run-cli.ts'
import { founders, test, until } from './fixture.ts'

function prometheus(coord: Coord): Promise<string> {
  const registry = new Registry()
  observe(coord, registry)
  return registry.metrics()
}

describe('a busy leader', () => {
  test('shows in the status and the metrics, and keeps its link to a member of the last release', async (world) => {
    let busy: string | undefined
    const probe = mock.method(LoadProbe.prototype, 'follow', function (this: LoadProbe, { self }: Zab) {
      this.level = self.name === busy ? 'busy' : undefined
    })
    world.defer(() => probe.mock.restore())
    const [first, second, third] = founders(await freePorts(3), { timing: { syncLimitMs: 20_000 } })
    const api = await released(lastRelease)
    const [leader, follower, joined] = await Promise.all([
      world.join(first),
      world.join(second),
      api.joinEnsemble(third as object),
    ])
    await using earlier = joined
    const transferTo = async (name: string): Promise<void> => {
      await until('all are up to date', async () => (await leader.canStop()) && follower.canStop())
      await leader.transferLeadership(name)
      await Promise.all([leader, follower, earlier].map((coord) => coord.sync()))
    }
    await transferTo('member-2')
    const warnings: string[] = []
    earlier.member.on(
      'warning',
      (text, code) => !/EVENT_LOOP_BLOCKED|VOTER_IN_MEMORY/.test(code) && warnings.push(text),
    )
    await transferTo('member-1')
    assert.match(await prometheus(follower), /^embedded_coord_leader_busy.* 0$/m)
    earlier.on('state', (state) => warnings.push(state))

    busy = 'member-1'
    await until('the follower knows', () => follower.explain().busyLeader === busy)
    const status = async (...flags: string[]) =>
      (await runCli(['status', '--peers', follower.member.address, ...flags], {}, false)).text
    assert.match(await status(), /the leader, member-1, is busy.*yieldWhenBusy/)
    assert.equal(JSON.parse(await status('--json')).busyLeader, busy)
    for (const coord of [leader, follower]) assert.match(await prometheus(coord), /^embedded_coord_leader_busy.* 1$/m)
    await earlier.sync()
    assert.deepEqual(warnings, [])
  })
})
