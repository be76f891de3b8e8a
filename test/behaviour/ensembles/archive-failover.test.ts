import assert from 'node:assert/strict'
import { ArchivedReplicas, confirm, has, heal } from '../../support/archived-replicas.ts'
import type { Replica } from '../../support/replicas.ts'

describe('a takeover from a leader without access to the archive @slow', () => {
  /** Starts the only voter and an observer, and makes the voter's uploads fail. */
  async function startTwo(replicas: ArchivedReplicas): Promise<[faulty: Replica, healthy: Replica]> {
    const [faulty, healthy] = [await replicas.join(), await replicas.join()]
    await confirm(replicas, healthy, '/first')
    replicas.faultOf = (process) => (process === faulty.name ? { failure: 'rejected' } : undefined)
    await replicas.until(healthy.coord.create('/unconfirmed', 1))
    return [faulty, healthy]
  }

  async function expectSurvival(replicas: ArchivedReplicas, survivor: Replica, crashing: Replica): Promise<void> {
    const { session } = survivor.coord
    replicas.crash(crashing)
    await replicas.advance(10_000)
    assert.equal(session.state, 'connected')
    await confirm(replicas, survivor, '/after')
  }

  it('leaves two replicas able to survive the crash of the former leader', async () => {
    await using replicas = new ArchivedReplicas()
    const [faulty, healthy] = await startTwo(replicas)
    await replicas.advance(25_000)
    await expectSurvival(replicas, healthy, faulty)
  })

  it('leaves two replicas able to survive the crash of a successor that could not lead', async () => {
    await using replicas = new ArchivedReplicas({ join: { replaceAfterMs: 30_000, sessionTimeoutMs: 8000 } })
    const [leader, other] = await startTwo(replicas)
    replicas.lease.faultOf = (process) => (process === other.name ? { failure: 'rejected' } : undefined)
    await replicas.waitFor(() => other.warnings.join().includes('requesting the leadership'))
    heal(replicas)
    await replicas.advance(10_000)
    await expectSurvival(replicas, leader, other)
  })

  it('lets the former leader vote and lead again', async () => {
    await using replicas = new ArchivedReplicas()
    const [former, healthy] = await startTwo(replicas)
    await replicas.advance(25_000)
    heal(replicas)
    assert.equal(former.coord.member.role, 'observer')
    await replicas.join()
    await replicas.waitFor(() => former.coord.member.role === 'follower')
    await replicas.advance(1000)
    await expectSurvival(replicas, former, healthy)
  })

  for (const closing of [0, 1])
    it(`keeps the ensemble and its seats if replica ${closing} closes while the vote is taken back`, async () => {
      for (const delayMs of [0, 995, 1000, 1003, 1006, 1010]) {
        await using replicas = new ArchivedReplicas()
        const both = await startTwo(replicas)
        const [leaving, staying] = [both[closing], both[1 - closing]] as [Replica, Replica]
        const { cluster } = replicas.record
        await replicas.until(
          new Promise<void>((resolve) => both[1].coord.member.on('role', (role) => role === 'leader' && resolve())),
        )
        heal(replicas)
        await replicas.advance(delayMs)
        await replicas.close(leaving)
        assert.ok(await has(replicas, staying, '/unconfirmed'))
        const added = [await replicas.join(), await replicas.join()]
        await replicas.waitFor(() => added.every(({ coord }) => coord.member.role === 'follower'))
        assert.equal(replicas.record.cluster, cluster)
      }
    })

  it('keeps two voters that remain of three', async () => {
    await using replicas = new ArchivedReplicas()
    const [faulty, healthy, third] = await replicas.three()
    replicas.crash(third)
    await replicas.waitFor(() => healthy.coord.member.members.length === 2)
    replicas.faultOf = (process) => (process === faulty.name ? { failure: 'rejected' } : undefined)
    await confirm(replicas, healthy, '/a')
    await replicas.advance(5000)
    assert.equal(faulty.coord.member.role, 'follower')
  })

  it('replaces a new leader whose requests have been hanging for minutes', async () => {
    await using replicas = new ArchivedReplicas()
    replicas.faultOf = (process) => (process === 'r3' ? { failure: 'dropped' } : undefined)
    const [leader, , faulty] = await replicas.three()
    await replicas.advance(200_000)
    await replicas.until(leader.coord.transferLeadership(faulty.name))
    const startedAt = replicas.now
    await confirm(replicas, leader, '/a')
    assert.ok(replicas.now - startedAt < 45_000, `durably took ${replicas.now - startedAt} ms`)
  })
})
