/** Stores lose commits that they have confirmed, as in a failover of their database server to a lagging standby. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/coord/coord.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { warningsOf } from '../../support/coords.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const coordOf = ({ coord }: Machine): Coord<unknown> => coord ?? assert.fail('the member has not started')

/** Returns a function that takes the disks back to their present contents, and lets their members notice. */
async function standbyOf(fleet: VirtualFleet, machines: readonly Machine[]): Promise<() => Promise<string[]>> {
  await fleet.advance(3000)
  const copies = machines.map(({ disk }) => ({ disk, image: disk.image() }))
  return async () => {
    await fleet.advance(100)
    const warnings = machines.map((machine) => warningsOf(coordOf(machine)))
    for (const { disk, image } of copies) {
      disk.restore(image)
      disk.failNextCommit()
    }
    coordOf(fleet.machine)
      .create('/after')
      .catch(() => {})
    await fleet.advance(3000)
    return warnings.map((texts) => texts.join('\n'))
  }
}

describe('a store that has lost confirmed commits @slow', () => {
  it('is repaired by the other members', async () => {
    await using fleet = await VirtualFleet.start({ durable: true })
    const [first, , last] = fleet.machines as [Machine, Machine, Machine]
    const { id } = coordOf(last).member
    const failOver = await standbyOf(fleet, [last])
    await fleet.until(coordOf(first).create('/acknowledged'))
    assert.match((await failOver()).join(), /lost commits that it had confirmed.*will restore its data/)
    await fleet.advance(10_000)
    const { member } = coordOf(last)
    assert.deepEqual([member.id === id, member.role], [false, 'follower'])
    assert.ok(await fleet.until(coordOf(last).exists('/acknowledged')))
  })

  it('does not vote, so that a forgotten lock gets no second holder', async () => {
    await using fleet = await VirtualFleet.start({ durable: true })
    const [first, second] = fleet.machines.map(coordOf) as [Coord<unknown>, Coord<unknown>]
    await fleet.until(first.create('/invoice'))
    const failOver = await standbyOf(fleet, fleet.machines)
    await fleet.until(first.lock('/lock'))
    for (const warnings of await failOver()) assert.match(warnings, /lost commits that it had confirmed/)
    await assert.rejects(fleet.until(second.lock('/lock', { timeoutMs: 30_000 })), { code: 'COORD_TIMEOUT' })

    for (const machine of fleet.machines) fleet.crash(machine)
    await fleet.until(Promise.all(fleet.machines.map((machine) => fleet.startMember(machine))))
    assert.ok(await fleet.until(coordOf(fleet.machine).exists('/invoice')), 'a restart keeps the earlier writes')
  })

  for (const durable of [false, true])
    it(`leaves the last copy of those commits to an observer ${durable ? 'with' : 'without'} a store`, async () => {
      await using fleet = await VirtualFleet.start({ durable: true, delayMs: { min: 5, max: 5 } })
      using folder = new TempFolder()
      const founders = fleet.machines.map(({ address }) => address)
      const machine = fleet.world.addMachine('observer', durable)
      const observer = await fleet.until(fleet.world.start(machine, founders, { role: 'observer' }))
      const warnings = warningsOf(observer)
      const failOver = await standbyOf(fleet, fleet.machines)
      await fleet.until(observer.create('/acknowledged'))
      const { lastZxid } = observer.member
      await failOver()
      await fleet.advance(30_000)
      assert.doesNotMatch(warnings.join(), /all founders restarted/)
      assert.deepEqual([observer.failure, observer.member.lastZxid >= lastZxid], [undefined, true])
      await observer.exportSnapshot(folder.at('rescued'))
      await using restored = await joinEnsemble({ restoreFrom: folder.at('rescued') })
      assert.ok(await restored.exists('/acknowledged'))
    })

  it('is not replaced by the new ensemble of a sole founder that restarts empty', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, durable: true })
    const { world, machine: founder } = fleet
    const others = ['b', 'c'].map((name) => world.addMachine(name, true))
    const start = (machine: Machine) => world.start(machine, [founder.address])
    const coords = await fleet.until(Promise.all(others.map(start)))
    await fleet.until(coordOf(founder).create('/invoice'))
    await fleet.advance(10_000)
    const failOver = await standbyOf(fleet, [founder, ...others])
    await fleet.until(coordOf(founder).create('/acknowledged'))
    await failOver()
    const images = others.map(({ disk }) => disk.image())

    fleet.crash(founder)
    founder.disk.wipe()
    await fleet.until(start(founder))
    await fleet.advance(30_000)
    assert.deepEqual(
      coords.map(({ failure }) => failure?.code),
      ['COORD_STORE_FOREIGN', 'COORD_STORE_FOREIGN'],
    )
    assert.deepEqual(
      others.map(({ disk }) => disk.image()),
      images,
    )
  })
})
