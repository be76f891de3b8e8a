/**
 * Without a quorum, calls wait and then fail with a code that shows whether they were sent. A client replaces a lost
 * session automatically.
 */
import assert from 'node:assert/strict'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { addressAt, founders, leaderOf, rejectsWith, test, until, type World } from './fixture.ts'
import { Gate } from './gate.ts'

/** The options of one of three founders. The other two never start. */
async function lonely(options: JoinOptions = {}): Promise<JoinOptions> {
  const ports = await freePorts(3)
  return {
    listen: { port: ports[0] as number },
    storage: 'memory',
    peers: ports.map(addressAt),
    waitFor: 'start',
    ...options,
  }
}

/** Starts three members whose network can be partitioned. */
async function gated(world: World, options: JoinOptions) {
  const ports = await freePorts(3)
  const gates = ports.map((port) => new Gate(port))
  const joining = founders(ports, { timing: undefined, ...options }).map((each, index) =>
    world.join({ ...each, listen: undefined, transport: gates[index]?.transport }),
  )
  const coords = await Promise.all(joining)
  const leader = await until('there is a leader', () => leaderOf(coords))
  const gate = gates[coords.indexOf(leader)] as Gate
  return { coords, leader, gate }
}

describe("joinEnsemble with waitFor: 'start'", () => {
  test('resolves immediately in the suspended state, and ready() waits for a quorum', async (world) => {
    const [first, second, third] = founders(await freePorts(3)) as [JoinOptions, JoinOptions, JoinOptions]
    const coord = await world.join({ ...first, waitFor: 'start' })
    assert.equal(coord.state, 'suspended')
    assert.equal(coord.member.role, 'looking')
    const states: string[] = []
    coord.on('state', (next, previous) => states.push(`${previous} → ${next}`))
    const creating = coord.create('/early')
    await assert.rejects(coord.ready({ signal: AbortSignal.timeout(50) }), { name: 'AbortError', code: 'ABORT_ERR' })
    const ready = coord.ready()
    await Promise.all([world.join(second), world.join(third), ready])
    assert.equal(coord.state, 'connected')
    assert.equal(await creating, '/early')
    assert.deepEqual(states, ['suspended → connected'])
  })

  it('rejects a pending ready() when close() is called', async () => {
    const coord = await joinEnsemble((await lonely()) as object)
    const ready = rejectsWith('COORD_CLOSED', coord.ready())
    await coord.close({ timeoutMs: 100 })
    await ready
  })
})

describe('calls without a quorum', () => {
  test('fail with COORD_NO_QUORUM after requestTimeoutMs, for both reads and writes', async (world) => {
    const coord = await world.join(await lonely({ requestTimeoutMs: 200 }))
    const started = performance.now()
    const errors = await Promise.all([
      rejectsWith('COORD_NO_QUORUM', coord.create('/a')),
      rejectsWith('COORD_NO_QUORUM', coord.exists('/a')),
      rejectsWith('COORD_NO_QUORUM', coord.sync()),
    ])
    assert.ok(performance.now() - started >= 190)
    assert.ok(errors.every(({ notApplied }) => notApplied))
  })

  test('can be aborted by their signal', async (world) => {
    const coord = await world.join(await lonely())
    await assert.rejects(coord.create('/a', undefined, { signal: AbortSignal.timeout(20) }), { code: 'ABORT_ERR' })
    await assert.rejects(coord.openSession({ signal: AbortSignal.timeout(20) }), { code: 'ABORT_ERR' })
  })

  it('are rejected on close() without waiting for the request timeout', async () => {
    // The test times out if close() waits for the call's own timeout.
    const coord = await joinEnsemble((await lonely({ requestTimeoutMs: 3_600_000 })) as object)
    const creating = coord.create('/a').catch((error: unknown) => error)
    await coord.close({ timeoutMs: 100 })
    assert.equal(coord.state, 'closed')
    assert.ok(['COORD_CLOSED', 'COORD_NO_QUORUM'].includes(((await creating) as { code: string }).code))
  })
})

describe('a partitioned leader', () => {
  test('fails in-flight calls with COORD_CONNECTION_LOSS and new calls with COORD_NO_QUORUM', async (world) => {
    const { leader, gate } = await gated(world, { requestTimeoutMs: 6000, sessionTimeoutMs: 30_000 })
    await leader.create('/a')
    gate.cut()
    const sent = leader.create('/sent')
    const lost = rejectsWith('COORD_CONNECTION_LOSS', sent)
    await until('it notices', () => leader.state === 'suspended')
    const unsent = leader.create('/unsent')
    const notSent = rejectsWith('COORD_NO_QUORUM', unsent)
    assert.equal((await lost).notApplied, false)
    assert.equal((await notSent).notApplied, true)
    gate.heal()
    await until('it is back', () => leader.state === 'connected')
    assert.equal(await leader.exists('/unsent'), undefined)
    await leader.create('/after')
  })

  test('keeps its session if the partition heals in time, and applies each pending write exactly once', async (world) => {
    const { leader, gate, coords } = await gated(world, { sessionTimeoutMs: 30_000 })
    await leader.create('/a')
    const { id } = leader.session
    const states: string[] = []
    leader.on('state', (next) => states.push(next))
    gate.cut()
    const mode = { mode: 'persistent-sequential' } as const
    const before = Array.from({ length: 20 }, () => leader.create('/a/before-', undefined, mode))
    await until('it notices', () => leader.state === 'suspended')
    await until('another leads', () => coords.some((coord) => coord !== leader && coord.member.role === 'leader'))
    const after = Array.from({ length: 20 }, () => leader.create('/a/after-', undefined, mode))
    gate.heal()
    const paths = await Promise.all([...before, ...after])
    assert.equal(leader.session.id, id)
    assert.deepEqual(states, ['suspended', 'connected'])
    assert.equal(new Set(paths).size, 40)
    const { children } = await leader.getChildren('/a', { consistency: 'linearizable' })
    assert.equal(children.length, 40)
    assert.deepEqual(
      paths.map((path) => Number(path.slice(-10))),
      [...Array(40).keys()],
      'in the order of the calls',
    )
  })

  test('loses its session after the timeout, and its client opens a new session automatically', async (world) => {
    const { leader, gate, coords } = await gated(world, { sessionTimeoutMs: 6000, requestTimeoutMs: 60_000 })
    await leader.create('/here', undefined, { mode: 'ephemeral' })
    const own = await leader.openSession()
    const lostSession = leader.session
    const states: string[] = []
    leader.on('state', (next) => states.push(next))
    gate.cut()
    const sent = rejectsWith('COORD_CONNECTION_LOSS', leader.create('/sent'))
    await until('it is suspended', () => leader.state === 'suspended')
    const unsent = rejectsWith('COORD_NO_QUORUM', leader.create('/unsent'))
    await Promise.all([sent, unsent])
    await until('it is lost', () => states.includes('lost'))
    await until('the other session of this member, too', () => own.state === 'lost')
    await rejectsWith('COORD_SESSION_EXPIRED', own.exists('/'))
    const other = coords.find((coord) => coord !== leader) as Coord
    await until('the others gave its nodes away', async () => (await other.exists('/here')) === undefined)
    // A call on the client waits for the new session.
    const creating = leader.create('/new')
    gate.heal()
    assert.equal(await creating, '/new')
    assert.deepEqual(states, ['suspended', 'lost', 'connected'])
    assert.notEqual(leader.session.id, lostSession.id)
    assert.equal(lostSession.state, 'lost')
    await rejectsWith('COORD_SESSION_EXPIRED', lostSession.exists('/'))
  })
})
