/** How a diverged replica appears to the application, to operators and in the store. */
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { readdir } from 'node:fs/promises'
import type { Coord } from '../../../lib/index.ts'
import type { MemberLimits } from '../../../lib/runtime/limits.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { writeSnapshotFile } from '../../../lib/runtime/store/snapshot-file.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { followerOf, leaderFirst, leaderOf } from '../../support/coords.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { digestOfState } from '../../unit/core/tree/state.ts'
import { diverge } from './diverge.ts'

type Ensemble = TestEnsemble<number, string>

const create = (seed: number, size = 3, durable = false): Promise<Ensemble> =>
  createTestEnsemble({ size, seed, durable, valueEncoding: 'utf8' }) as Promise<Ensemble>

const createWith = (seed: number, limits: Partial<MemberLimits>, voters?: 3): Promise<Ensemble> =>
  TestEnsemble.create({ size: 3, seed, durable: true, valueEncoding: 'utf8', voters }, { limits })

const oftenCheckpoints = { checkpointEntries: 5, checkpointShare: 0 }

/**
 * Creates unresolved divergence: one voter is down and the other two differ. The fault is checkpointed before an entry
 * reveals it.
 */
async function doubtFromCheckpoint(ensemble: Ensemble) {
  const [leader, wrong, gone] = leaderFirst(ensemble.coords)
  ensemble.crash(gone)
  await ensemble.until(leader.create('/a', ''))
  const state = ensemble.members().find(({ self }) => self.id === wrong.member.id)?.state
  Object.assign(state?.tree.find('/a') ?? {}, { version: 7 })
  for (let count = 0; count < 20; count += 1) await ensemble.until(leader.create(`/n${count}`, ''))
  await ensemble.advance(1000)
  await ensemble.until(leader.setData('/a', ''))
  await ensemble.advance(1000)
  assert.deepEqual([wrong.explain().noLeader, leader.explain().noLeader], ['doubtful', 'doubtful'])
  return { leader, wrong, gone }
}

describe('an ensemble whose replicas have diverged @slow', () => {
  const folder = folderFor('all')

  for (const role of ['follower', 'leader']) {
    it(`SY19: takes the diverged ${role} out of service with a warning, and repairs it without losing sessions or watches`, async () => {
      await using ensemble = await create(71)
      const wrong = (role === 'leader' ? leaderOf : followerOf)(ensemble.coords)
      const sound = ensemble.coords.find((coord) => coord !== wrong) as Coord<string>
      await ensemble.until(sound.create('/a', 'before'))
      await ensemble.until(wrong.sync())
      const [states, warnings, events]: [string[], string[], string[]] = [[], [], []]
      wrong.on('state', (next) => states.push(next))
      wrong.member.on('warning', (text) => warnings.push(text))
      const { id } = wrong.session
      const watch = wrong.watch('/a', { recursive: true })
      const heard = (async () => {
        for await (const event of watch) {
          events.push('path' in event ? `${event.type} ${event.path}` : event.type)
          if (events.at(-1) === 'created /a/last') return
        }
      })()
      await ensemble.advance(50)
      diverge(ensemble, wrong)
      await ensemble.until(sound.create('/a/missed', ''))
      await ensemble.advance(2000)
      await ensemble.until(sound.create('/a/last', ''))
      await ensemble.until(heard)
      assert.match(warnings.join(), /this member's state has diverged/)
      assert.deepEqual(states.slice(0, 2), ['suspended', 'connected'])
      assert.equal(wrong.session.id, id)
      assert.equal(await wrong.exists('/wrong'), undefined)
      assert.ok(await wrong.exists('/a/missed'))
      // The event is delivered late, after the member has received the correct state.
      assert.ok(events.includes('created /a/missed') || events.includes('gap'), events.join())
      const digests = new Set(ensemble.members().map(({ state }) => digestOfState(state)))
      assert.equal(digests.size, 1)
    })
  }

  it('SY19: stops serving while two voters disagree about the state, until the third voter returns and breaks the tie', async () => {
    await using ensemble = await create(72)
    const [leader, wrong, gone] = leaderFirst(ensemble.coords)
    // With the third voter partitioned away, each state has one vote.
    ensemble.partition([gone], [wrong, leader])
    await ensemble.advance(3000)
    diverge(ensemble, wrong)
    await ensemble.until(leader.create('/a', ''))
    await ensemble.advance(2000)
    for (const coord of [wrong, leader]) {
      const { serving, noLeader, reason } = coord.explain()
      assert.deepEqual([serving, noLeader], [false, 'doubtful'])
      assert.match(reason, /the voters disagree about the state/)
      assert.match(reason, /unless it needs a snapshot.*you must choose/)
    }
    // The third voter breaks the tie.
    ensemble.heal()
    await ensemble.advance(5000)
    for (const coord of ensemble.coords) assert.equal(coord.explain().noLeader, undefined)
    assert.equal(await wrong.exists('/wrong'), undefined)
    assert.ok(await gone.exists('/a'))
  })

  it('keeps two voters with conflicting state out of service after a restart, even if one of them stalls while an observer is connected', async () => {
    for (let pausedAtMs = 0; pausedAtMs <= 2000; pausedAtMs += 400) {
      await using ensemble = await createWith(75, oftenCheckpoints, 3)
      await ensemble.join({ role: 'observer' })
      const { leader, wrong } = await doubtFromCheckpoint(ensemble)
      const names = [wrong, leader].map((coord) => coord.member.name)
      for (const coord of [leader, wrong]) ensemble.crash(coord)
      for (const coord of [wrong, leader]) ensemble.restart(coord).catch(() => {})
      const voters = (): readonly Member[] => ensemble.members().filter(({ self }) => names.includes(self.name))
      let hasPaused = false
      for (let ms = 0; ms < 6000; ms += 20) {
        await ensemble.advance(20)
        const follower = voters().find(({ peer }) => peer?.zab.role.name === 'following')
        if (!hasPaused && ms >= pausedAtMs && follower !== undefined) {
          hasPaused = true
          ensemble.pause(follower.self.name === wrong.member.name ? wrong : leader, 1700)
        }
        assert.ok(!voters().some(({ status }) => status?.serving === true), `a state in doubt is served after ${ms} ms`)
      }
      assert.ok(hasPaused)
    }
  })

  it('repairs the diverged member by log replay when two voters have conflicting state and the third is down', async () => {
    await using ensemble = await create(75, 3, true)
    const [leader, wrong, gone] = leaderFirst(ensemble.coords)
    await ensemble.until(wrong.create('/before', 'x'))
    const { id } = wrong.session
    const cache = await ensemble.until(wrong.treeCache('/'))
    await ensemble.advance(50)
    ensemble.crash(gone)
    diverge(ensemble, wrong)
    await ensemble.until(leader.create('/a', 'acknowledged'))
    await ensemble.advance(1000)
    assert.deepEqual([wrong.explain().noLeader, leader.explain().noLeader], ['doubtful', 'doubtful'])
    await ensemble.advance(3000)
    assert.deepEqual([wrong.explain().noLeader, leader.explain().noLeader], [undefined, undefined])
    assert.equal(wrong.session.id, id)
    assert.equal(await wrong.exists('/wrong'), undefined)
    assert.equal((await wrong.getData('/a')).data, 'acknowledged')
    assert.deepEqual([cache.get('a'), cache.has('wrong')], ['acknowledged', false])
    await ensemble.until(leader.create('/after', ''))
  })

  it('notifies watchers on a repaired member exactly once of each missed or rolled-back change', async () => {
    await using ensemble = await create(75, 3, true)
    const [leader, wrong, gone] = leaderFirst(ensemble.coords)
    const [heard, known]: [string[], Set<string>] = [[], new Set()]
    const listen = ({ type, path }: { readonly type: string; readonly path: string }): number =>
      heard.push(`${type} ${path}`)
    await ensemble.until(wrong.addWatch('/', 'persistent-recursive', listen))
    const watch = wrong.watch('/', { recursive: true })
    void (async () => {
      for await (const event of watch) {
        if (event.type === 'gap') known.clear()
        else if (event.type === 'created') known.add(event.path)
        else if (event.type === 'deleted') known.delete(event.path)
      }
    })()
    await ensemble.advance(50)
    ensemble.crash(gone)
    diverge(ensemble, wrong)
    await ensemble.until(leader.create('/a', ''))
    await ensemble.advance(1000)
    assert.equal(wrong.explain().noLeader, 'doubtful')
    ensemble.partition([wrong], [leader])
    await ensemble.restart(gone)
    await ensemble.advance(3000)
    await ensemble.until(leader.create('/b', ''))
    ensemble.heal()
    for (let count = 0; count < 100; count += 1) {
      await ensemble.until(leader.setData('/b', `${count}`))
      await ensemble.advance(10)
    }
    await ensemble.advance(3000)
    assert.equal(wrong.explain().noLeader, undefined)
    const seen = heard.filter((event) => !event.startsWith('changed'))
    assert.deepEqual(seen.sort(), ['created /a', 'created /b', 'created /wrong', 'deleted /wrong', 'gap /'])
    assert.deepEqual([known.has('/a'), known.has('/b'), known.has('/wrong')], [true, true, false])
  })

  it('lets a member that lost its disk rejoin after the other two voters disagreed about the state', async () => {
    await using ensemble = await create(76, 3, true)
    const [leader, wrong, gone] = leaderFirst(ensemble.coords)
    ensemble.crash(gone)
    diverge(ensemble, wrong)
    await ensemble.until(leader.create('/a', 'acknowledged'))
    await ensemble.advance(2000)
    ensemble.crash(leader)
    ensemble.damageStore(leader)
    const back = await Promise.all([ensemble.restart(leader), ensemble.restart(gone)])
    await ensemble.advance(20_000)
    for (const coord of [wrong, ...back]) {
      assert.equal(coord.explain().noLeader, undefined)
      await ensemble.until(coord.sync())
      assert.equal((await coord.getData('/a')).data, 'acknowledged')
      assert.equal(await coord.exists('/wrong'), undefined)
    }
    assert.notEqual(back[0]?.member.id, leader.member.id)
    assert.equal(wrong.member.members.filter(({ voter }) => voter).length, 3)
  })

  it("resumes serving when a third voter restarts, even if that voter's log ends before the leader's last checkpoint", async () => {
    await using ensemble = await createWith(75, oftenCheckpoints)
    const [leader, wrong, gone] = leaderFirst(ensemble.coords)
    ensemble.crash(gone)
    for (let count = 0; count < 20; count += 1) await ensemble.until(leader.create(`/n${count}`, ''))
    await ensemble.advance(1000)
    diverge(ensemble, wrong)
    await ensemble.until(leader.create('/a', ''))
    await ensemble.advance(1000)
    assert.equal(leader.explain().noLeader, 'doubtful')
    ensemble.crash(wrong)
    await ensemble.advance(4000)
    const back = await ensemble.restart(gone)
    await ensemble.advance(2000)
    for (const coord of [leader, back]) assert.equal(coord.explain().noLeader, undefined)
  })

  it('does not let a restarted member serve clients or send snapshots while it is unknown which replica is correct', async () => {
    await using ensemble = await createWith(75, oftenCheckpoints)
    const { leader, wrong, gone } = await doubtFromCheckpoint(ensemble)
    for (const coord of [leader, wrong]) ensemble.crash(coord)
    for (const coord of [wrong, gone]) void ensemble.restart(coord).catch(() => {})
    for (let ms = 0; ms < 10_000; ms += 100) {
      await ensemble.advance(100)
      assert.ok(ensemble.members().every(({ status }) => status?.serving !== true))
    }
    const explained = ensemble.members().map((member) => member.explain())
    assert.deepEqual(new Set(explained.map(({ noLeader }) => noLeader)), new Set(['doubtful', 'synchronizing']))
    assert.ok(explained.some(({ reason }) => /you must choose/.test(reason)))
  })

  it("lets a lagging voter catch up from the leader's snapshot after the diverged observer and another voter have crashed", async () => {
    await using ensemble = await createWith(75, { tail: { entries: 3, bytes: 1 << 20 } })
    const wrong = await ensemble.join({ role: 'observer' })
    const [leader, silent, gone] = leaderFirst(ensemble.coords)
    ensemble.crash(gone)
    for (let count = 0; count < 30; count += 1) await ensemble.until(leader.create(`/n${count}`, ''))
    diverge(ensemble, wrong)
    await ensemble.until(leader.create('/a', ''))
    ensemble.cut(silent, leader)
    await ensemble.advance(600)
    for (const coord of [silent, wrong]) ensemble.crash(coord)
    const back = await ensemble.restart(gone)
    await ensemble.advance(2000)
    for (const coord of [leader, back]) assert.equal(coord.explain().noLeader, undefined)
  })

  it('does not export a snapshot from the diverged member', async () => {
    await using ensemble = await create(73)
    const wrong = followerOf(ensemble.coords)
    const member = ensemble.members().find(({ self }) => self.id === wrong.member.id) as Member
    const file = folder.at('wrong.snapshot')
    const source = await member.snapshotSource(undefined)
    const told = new Promise((resolve) => {
      wrong.member.on('warning', (text) => {
        if (text.includes('has diverged')) resolve(source.isSound())
      })
    })
    diverge(ensemble, wrong)
    await ensemble.until(leaderOf(ensemble.coords).create('/a', ''))
    await ensemble.advance(2000)
    assert.equal(await told, false)
    await assert.rejects(writeSnapshotFile(file, { ...source, isSound: () => false }), {
      code: 'COORD_SNAPSHOT_FAILED',
      message: /has diverged from the other members/,
    })
    assert.deepEqual(await readdir(folder.path), [])
    const { nodes } = await wrong.exportSnapshot(file)
    assert.equal(nodes, member.state.tree.nodeCount)
  })

  it('does not reload the diverged state from disk when a repaired member restarts', async () => {
    await using ensemble = await create(74, 3, true)
    const wrong = followerOf(ensemble.coords)
    const checkpoints: unknown[] = []
    const note = (message: unknown): void => {
      const { member, type } = message as { readonly member: { readonly id: string }; readonly type: string }
      if (type === 'checkpoint') checkpoints.push(member.id)
    }
    subscribe('embedded-coord:storage', note)
    await ensemble.until(wrong.create('/before', ''))
    diverge(ensemble, wrong)
    await ensemble.until(leaderOf(ensemble.coords).create('/a', ''))
    await ensemble.advance(2000)
    assert.equal(await wrong.exists('/wrong'), undefined)
    unsubscribe('embedded-coord:storage', note)
    assert.deepEqual(checkpoints, [wrong.member.id])
    ensemble.crash(wrong)
    const back = await ensemble.restart(wrong)
    assert.equal(back.member.id, wrong.member.id)
    await ensemble.until(back.sync())
    assert.equal(await back.exists('/wrong'), undefined)
    assert.ok(await back.exists('/a'))
    const member = ensemble.members().find(({ self }) => self.id === back.member.id)
    assert.equal(member?.status?.health, 'sound')
  })
})
