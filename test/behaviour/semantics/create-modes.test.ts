/** Rules CM-… and CT-… of README.md: the seven create modes, and nodes that expire. */
import assert from 'node:assert/strict'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { Ensemble, Heard, openSession, test } from './fixture.ts'

const often = { limits: { reapIntervalMs: 100 } } as const

describe('create modes', () => {
  test('CM-persistent: a persistent node outlives the session that created it', async (ensemble, coord) => {
    const session = await openSession(coord)
    await session.create('/p')
    assert.equal(await session.create('/s-', undefined, { mode: 'persistent-sequential' }), '/s-0000000001')
    await session.close()
    await ensemble.advance(600_000)
    assert.equal((await coord.exists('/p'))?.ephemeralOwner, 0n)
    assert.equal((await coord.exists('/s-0000000001'))?.ephemeralOwner, 0n)
  })

  test('CM-ephemeral: an ephemeral node has an owner, cannot have children, and is removed on delete or when its session ends', async ({
    coord,
  }) => {
    const session = await openSession(coord)
    await session.create('/e', undefined, { mode: 'ephemeral' })
    await session.create('/e-', undefined, { mode: 'ephemeral-sequential' })
    await session.create('/f', undefined, { mode: 'ephemeral' })
    assert.equal((await coord.exists('/e'))?.ephemeralOwner, session.id)
    for (const mode of ['persistent', 'ephemeral', 'container'] as const)
      await rejectsWith('COORD_NO_CHILDREN_FOR_EPHEMERALS', coord.create('/e/child', undefined, { mode }))
    const below = coord.create('/e/child/below', undefined, { parents: true })
    assert.equal((await rejectsWith('COORD_NO_CHILDREN_FOR_EPHEMERALS', below)).zkCode, -108)
    await coord.delete('/f')
    await session.close()
    assert.equal(await coord.exists('/e'), undefined)
    assert.equal(await coord.exists('/e-0000000001'), undefined)
  })

  it('CM-container: a container has the stat of a persistent node and is reaped after its last child is deleted', async () => {
    await using ensemble = await Ensemble.start(often)
    const { coord } = ensemble
    const { stat } = await coord.createWithStat('/c', undefined, { mode: 'container' })
    assert.equal(stat.ephemeralOwner, 0n)
    await coord.create('/c/child')
    await coord.delete('/c/child')
    assert.notEqual(await coord.exists('/c'), undefined)
    await ensemble.advance(1_000)
    assert.equal(await coord.exists('/c'), undefined)
  })

  it('CM-ttl, differs: TTL nodes are always enabled, have ephemeralOwner 0, may have children, and take a 40-bit TTL', async () => {
    await using ensemble = await Ensemble.start(often)
    const { coord } = ensemble
    const mode = 'persistent-ttl'
    const { stat } = await coord.createWithStat('/t', undefined, { mode, ttlMs: 2 ** 40 - 1 })
    assert.equal(stat.ephemeralOwner, 0n)
    await coord.create('/t/child')
    const sequential = { mode: 'persistent-sequential-ttl', ttlMs: 1 } as const
    assert.equal(await coord.create('/t/s-', undefined, sequential), '/t/s-0000000001')
    for (const ttlMs of [0, -1, 2 ** 40])
      await assert.rejects(coord.create('/x', undefined, { mode, ttlMs }), RangeError)
    for (const ttlMs of [undefined, -1.5, Number.NaN, '1' as never])
      await assert.rejects(coord.create('/x', undefined, { mode, ttlMs }), TypeError)
    for (const other of ['persistent', 'ephemeral', 'container'] as const)
      await assert.rejects(coord.create('/x', undefined, { mode: other, ttlMs: 1 }), TypeError)
  })
})

describe('node expiry', () => {
  test('CT-1: a TTL node is deleted when its TTL expires, and an emptied container within a minute', async (ensemble, coord) => {
    await coord.create('/t', undefined, { mode: 'persistent-ttl', ttlMs: 5000 })
    await ensemble.advance(4900)
    assert.notEqual(await coord.exists('/t'), undefined)
    await ensemble.advance(200)
    assert.equal(await coord.exists('/t'), undefined)
    await coord.create('/emptied', undefined, { mode: 'container' })
    await coord.delete(await coord.create('/emptied/child'))
    await ensemble.advance(50_000)
    assert.notEqual(await coord.exists('/emptied'), undefined)
    await ensemble.advance(11_000)
    assert.equal(await coord.exists('/emptied'), undefined)
  })

  it('CT-2: a container is reaped once it is emptied, or after five minutes if it never had children @slow', async () => {
    await using ensemble = await Ensemble.start(often)
    const { coord } = ensemble
    await coord.create('/fresh', undefined, { mode: 'container' })
    await coord.create('/full/child', undefined, { mode: 'container', parents: true })
    await coord.create('/emptied', undefined, { mode: 'container' })
    await coord.delete(await coord.create('/emptied/child'))
    await ensemble.advance(299_000)
    assert.notEqual(await coord.exists('/fresh'), undefined)
    assert.equal(await coord.exists('/emptied'), undefined)
    await ensemble.advance(2_000)
    assert.equal(await coord.exists('/fresh'), undefined)
    assert.notEqual(await coord.exists('/full'), undefined)
  })

  it('CT-3: a TTL counts from the last data change; children block expiry but do not refresh the TTL', async () => {
    await using ensemble = await Ensemble.start({ limits: { reapIntervalMs: 10 } })
    const { coord } = ensemble
    const ttl = { mode: 'persistent-ttl', ttlMs: 1_000 } as const
    await coord.create('/plain', undefined, ttl)
    await coord.create('/set', undefined, ttl)
    await coord.create('/parent', undefined, ttl)
    await ensemble.advance(800)
    await coord.setData('/set', 'again')
    await coord.create('/parent/child')
    await ensemble.advance(400)
    assert.equal(await coord.exists('/plain'), undefined)
    assert.notEqual(await coord.exists('/set'), undefined)
    assert.notEqual(await coord.exists('/parent'), undefined)
    await coord.delete('/parent/child')
    await ensemble.advance(100)
    assert.equal(await coord.exists('/parent'), undefined)
    await ensemble.advance(700)
    assert.equal(await coord.exists('/set'), undefined)
  })

  it('CT-4: expired nodes are reaped in one log entry, which rechecks each node and fires watches like a delete', async () => {
    await using ensemble = await Ensemble.start(often)
    const { coord } = ensemble
    const heard = new Heard()
    await coord.create('/t', undefined, { mode: 'persistent-ttl', ttlMs: 1 })
    await coord.getData('/t', { watch: heard.by('data') })
    await coord.getChildren('/', { watch: heard.by('root') })
    await ensemble.advance(1_000)
    const [first, second] = heard.events
    assert.equal(first?.zxid, second?.zxid)
    assert.deepEqual(heard.take(), ['data deleted /t', 'root children /'])
    // A child created before the reaping entry keeps its parent alive, even if both entries are in the same batch.
    await coord.create('/c', undefined, { mode: 'container' })
    await coord.delete(await coord.create('/c/1'))
    const { member } = coord
    const reaped = member.lastZxid
    await coord.create('/c/2')
    await ensemble.advance(10_000)
    assert.notEqual(await coord.exists('/c'), undefined)
    assert.ok(member.lastZxid > reaped)
  })

  it('CT-5, differs: TTLs use the replicated clock, so neither a wall clock jump nor a failover expires a node early @slow', async () => {
    await using ensemble = await Ensemble.start({ size: 3, ...often })
    const { leader } = ensemble
    await leader.create('/t', undefined, { mode: 'persistent-ttl', ttlMs: 60_000 })
    for (const coord of ensemble.coords) ensemble.jumpWallClock(coord, 86_400_000)
    await ensemble.advance(10_000)
    assert.notEqual(await ensemble.until(leader.exists('/t', { consistency: 'linearizable' })), undefined)
    ensemble.crash(leader)
    await ensemble.advance(10_000)
    const next = ensemble.coords.find((coord) => coord !== leader && coord.member.role === 'leader')
    assert.ok(next)
    await ensemble.until(next.sync())
    assert.notEqual(await next.exists('/t'), undefined)
    await ensemble.advance(60_000)
    assert.equal(await next.exists('/t'), undefined)
  })
})
