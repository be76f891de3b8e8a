/** How the voter set of an ensemble with a bootstrap lease recovers from replicas that stop without `close()`. */
import assert from 'node:assert/strict'
import { type Replica, Replicas } from '../../support/replicas.ts'

const namesOf = (replicas: readonly { readonly name: string }[]): string[] => replicas.map(({ name }) => name).sort()
const votersOf = ({ coord }: Replica): string[] => namesOf(coord.member.members.filter(({ voter }) => voter))

/** Starts five voters. The first is the leader. */
async function five(replicas: Replicas): Promise<[Replica, Replica, Replica, Replica, Replica]> {
  const all = [...(await replicas.three()), await replicas.join(), await replicas.join()] as const
  await replicas.waitFor(() => votersOf(all[0]).length === 5)
  await replicas.advance(100)
  return [...all]
}

describe('the voters of an ensemble with a bootstrap lease @slow', () => {
  for (const [silently, pauseMs] of [
    [false, 1500],
    [true, 4000],
  ] as const)
    it(`survive a deploy that kills a replica every ${pauseMs} ms${silently ? ', leaving its connections open' : ''}`, async () => {
      await using replicas = new Replicas()
      const next: Replica[] = []
      const locks = []
      for (const replica of await replicas.three()) {
        const successor = await replicas.join()
        next.push(successor)
        locks.push(await replicas.until(successor.coord.lock(`/${successor.name}`)))
        replicas.crash({ ...replica, silently })
        await replicas.advance(pauseMs)
      }
      assert.deepEqual(votersOf(next[0] as Replica), namesOf(next))
      assert.ok(locks.every(({ held }) => held))
    })

  it('shrink from five to three promptly after two crashes, and then survive a third', async () => {
    await using replicas = new Replicas()
    const [leader, second, third, ...broken] = await five(replicas)
    replicas.crash(...broken)
    await replicas.advance(1500)
    assert.deepEqual(votersOf(leader), namesOf([leader, second, third]))
    replicas.crash(leader)
    await replicas.until(second.coord.create('/after'))
    assert.equal(second.coord.member.predecessor, undefined)
  })

  it('wait 10 s for one of five, because three voters would tolerate no more failures', async () => {
    await using replicas = new Replicas()
    const [leader, oldest, crashed, ...youngest] = await five(replicas)
    replicas.crash(crashed)
    await replicas.advance(9500)
    assert.equal(votersOf(leader).length, 5)
    await replicas.advance(1500)
    assert.deepEqual(votersOf(leader), namesOf([leader, ...youngest]))
    assert.equal(oldest.coord.member.role, 'observer')
  })

  it('all close together without a warning that they could not be removed @slow', async () => {
    for (const gapMs of [0, 1, 2, 3, 5, 8]) {
      await using replicas = new Replicas()
      const all = await five(replicas)
      const closing = []
      for (const { coord } of all) {
        closing.push(coord.close())
        await replicas.advance(gapMs)
      }
      await replicas.until(Promise.all(closing))
      assert.doesNotMatch(all.flatMap(({ warnings }) => warnings).join(), /could not be removed/)
    }
  })

  it('grow back when a partition ends', async () => {
    await using replicas = new Replicas()
    const all = await five(replicas)
    const heal = replicas.isolate(all[3], all[4])
    await replicas.advance(5000)
    assert.equal(votersOf(all[0]).length, 3)
    heal()
    await replicas.advance(10_000)
    assert.deepEqual(votersOf(all[0]), namesOf(all))
  })

  it('keep the third seat for a minute, and never shrink to one voter @slow', async () => {
    await using replicas = new Replicas()
    const [leader, second, crashed] = await replicas.three()
    replicas.crash(crashed)
    await replicas.advance(59_000)
    assert.equal(votersOf(leader).length, 3)
    await replicas.advance(60_000)
    assert.deepEqual(namesOf(leader.coord.member.members), namesOf([leader, second]))
    assert.deepEqual(votersOf(leader), namesOf([leader, second]))
    await replicas.join()
    await replicas.advance(100)
    assert.equal(votersOf(leader).length, 3)
  })

  it('promote the youngest observer, and list it as the youngest voter', async () => {
    await using replicas = new Replicas({ join: { voters: 3 } })
    const [leader, crashed] = await replicas.three()
    const [, youngest] = [await replicas.join(), await replicas.join()]
    await replicas.advance(3000)
    replicas.crash(crashed)
    await replicas.advance(1500)
    await replicas.until(leader.coord.close())
    assert.equal(youngest.coord.member.role, 'leader')
  })

  it('do not change after a reset connection', async () => {
    await using replicas = new Replicas()
    const all = await five(replicas)
    const [leader] = all
    for (const { machine } of all.slice(3)) replicas.world.network.reset(leader.machine.process, machine.process)
    for (let ms = 0; ms < 3000; ms += 50) {
      await replicas.advance(50)
      assert.deepEqual(votersOf(leader), namesOf(all))
    }
  })

  it("elect a leader if the leader's node fails, together with an observer, one connection at a time", async () => {
    await using replicas = new Replicas()
    const [leader, second, third] = await replicas.three()
    const neighbour = await replicas.join()
    await replicas.advance(3000)
    replicas.world.network.block(leader.name, third.name)
    replicas.world.network.reset(leader.machine.process, third.machine.process)
    await replicas.advance(300)
    replicas.crash(leader, neighbour)
    await replicas.until(second.coord.create('/after'))
    assert.equal(second.coord.member.predecessor, undefined)
  })
})
