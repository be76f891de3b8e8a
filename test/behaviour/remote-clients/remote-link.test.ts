/** Tests a remote session whose channel breaks or whose member dies. */
import assert from 'node:assert/strict'
import type { CallFrame } from '../../../lib/remote/protocol/protocol.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { VirtualFleet } from './fleet.ts'

describe('a remote session @slow', () => {
  it('resumes without losing or repeating calls when its connection breaks', async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 1, max: 5 } })
    const process = fleet.connect<string>({ valueEncoding: 'utf8' })
    const { client } = process
    await fleet.until(client.create('/n'))
    const { id } = client.session
    const names: Promise<string>[] = []
    for (let round = 0; round < 40; round += 1) {
      for (let index = 0; index < 5; index += 1)
        names.push(client.create('/n/x-', undefined, { mode: 'persistent-sequential' }))
      await fleet.advance(3)
      fleet.cut(process)
    }
    const created = await fleet.until(Promise.all(names))
    assert.deepEqual(
      created,
      created.map((_, index) => `/n/x-${String(index).padStart(10, '0')}`),
    )
    assert.equal((await fleet.until(client.getChildren('/n'))).children.length, created.length)
    assert.equal(client.session.id, id)
  })

  it('fails over with its lock, watches and streams when its member dies or stops', async () => {
    await using fleet = await VirtualFleet.start({ members: 3 })
    const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(client.create('/a', 'one'))
    const { id } = client.session
    const lock = await fleet.until(client.lock('/lock'))
    const events: string[] = []
    await fleet.until(client.getData('/a', { watch: ({ type }) => events.push(type) }))
    const stream = client.watch('/a', { includeData: true })
    const told: unknown[] = []
    void (async () => {
      for await (const event of stream) told.push('data' in event ? event.data : event.type)
    })()
    await fleet.advance(10)
    const own = fleet.serving()
    fleet.crash(own)
    const other = fleet.machines.find((machine) => machine !== own)
    assert.ok(other?.coord)
    await fleet.until(other.coord.setData('/a', new TextEncoder().encode('two')))
    await fleet.until(client.sync())
    await fleet.advance(10)
    assert.deepEqual(events, ['changed'])
    assert.deepEqual(told, ['one', 'synced', 'two'])
    await fleet.until(fleet.startMember(own))
    const next = fleet.serving()
    assert.ok(next.coord)
    await fleet.until(next.coord.close())
    assert.equal(await fleet.until(client.setData('/a', 'three').then(({ version }) => version)), 2)
    assert.deepEqual([client.session.id, lock.held], [id, true])
  })

  it('resumes its watch streams after a failover even if authentication on the new member is slow', async () => {
    let waits = (): Promise<void> => Promise.resolve()
    const slow = { scheme: 'slow', authenticate: () => waits().then(() => ['ann']) }
    await using fleet = await VirtualFleet.start({ join: { authSchemes: [slow] } })
    waits = () => fleet.sleep(100)
    const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(client.addAuth('slow', 'ann'))
    await fleet.until(client.create('/a', 'one'))
    const told: unknown[] = []
    void (async () => {
      for await (const event of client.watch('/a', { includeData: true })) told.push('data' in event && event.data)
    })()
    await fleet.advance(10)
    fleet.crash(fleet.serving())
    await fleet.until(client.setData('/a', 'two'))
    await fleet.advance(1000)
    assert.deepEqual(told, ['one', false, 'two'])
  })

  it('keeps its caches up to date across a failover', async () => {
    await using fleet = await VirtualFleet.start({ members: 3 })
    const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(client.create('/config/old', 'one', { parents: true }))
    const { id } = client.session
    const one = await fleet.until(client.cache('/config/old'))
    const all = await fleet.until(client.treeCache('/config'))
    const own = fleet.serving()
    fleet.crash(own)
    const other = fleet.machines
      .find((machine) => machine !== own)
      ?.coord?.namespace('/config', { valueEncoding: 'utf8' })
    assert.ok(other)
    await fleet.until(
      other.multi([
        { type: 'create', path: '/new', data: 'two' },
        { type: 'setData', path: '/old', data: 'three' },
      ]),
    )
    await fleet.until(client.sync())
    await fleet.advance(1000)
    assert.equal(client.session.id, id)
    assert.equal(one.value, 'three')
    assert.deepEqual(Object.fromEntries(all.entries()), { new: 'two', old: 'three' })
  })

  it('is reported as lost before the ensemble expires it when no member is reachable', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const process = fleet.connect({ sessionTimeoutMs: 2_000 })
    const lock = await fleet.until(process.client.lock('/lock'))
    const states: string[] = []
    process.client.on('state', (next) => states.push(next))
    fleet.isolate(process)
    await fleet.advance(2_000)
    assert.deepEqual([lock.held, lock.signal.aborted, states.at(-1)], [false, true, 'lost'])
    fleet.world.network.heal()
    await fleet.advance(2_000)
    assert.equal(process.client.state, 'connected')
  })

  it('marks its locks as lost before delivering any reply after a long stall', async () => {
    for (let seed = 1; seed <= 6; seed += 1) {
      await using fleet = await VirtualFleet.start({ seed, delayMs: { min: 5, max: 5 } })
      const { client, process } = fleet.connect({ sessionTimeoutMs: 2_000 })
      const { signal } = await fleet.until(client.lock('/lock'))
      const isAborted = (): boolean => signal.aborted
      const answered = client.exists('/').then(isAborted, isAborted)
      await fleet.advance(2)
      process.pause(10_000)
      assert.equal(await fleet.until(answered), true, `seed ${seed}`)
    }
  })

  it('uses the timeout that the member negotiated, not the requested timeout', async () => {
    const session = { ...defaultLimits.session, timeoutMs: { min: 500, max: 4_000 } }
    await using fleet = await VirtualFleet.start({ limits: { session } })
    const [first, second] = [fleet.connect({ sessionTimeoutMs: 60_000 }), fleet.connect()]
    const held = await fleet.until(first.client.lock('/lock'))
    // Wait until a confirmed heartbeat has renewed the lease.
    await fleet.advance(10_000)
    fleet.isolate(first)
    await fleet.until(second.client.lock('/lock'))
    assert.equal(held.held, false)
  })

  it('can be taken over by another process only after the previous owner has stopped treating its locks as held', async () => {
    await using fleet = await VirtualFleet.start({ members: 3 })
    const before = fleet.connect({ sessionTimeoutMs: 3_000 })
    const held = await fleet.until(before.client.lock('/lock'))
    const { id, password } = before.client.session
    before.process.pause(10_000)
    const after = fleet.connect()
    const taken = after.client.openSession({ attach: { id, password } })
    let isOpen = false
    taken.then(
      () => {
        isOpen = true
      },
      () => {},
    )
    let heldAtEnd = true
    for (let ms = 0; ms < 8_000 && !isOpen; ms += 20) {
      heldAtEnd = held.held
      await fleet.advance(20)
    }
    assert.deepEqual([isOpen, heldAtEnd], [true, false])
    assert.equal((await taken).id, id)
  })

  it('resumes after the caller has wiped the password with which it attached', async () => {
    await using fleet = await VirtualFleet.start()
    const first = await fleet.until(fleet.connect().client.openSession())
    const process = fleet.connect()
    const password = Uint8Array.from(first.password)
    const opening = process.client.openSession({ attach: { id: first.id, password } })
    password.fill(0)
    const taken = await fleet.until(opening)
    fleet.cut(process)
    await fleet.until(taken.sync())
    assert.deepEqual([taken.id, taken.state], [first.id, 'connected'])
  })

  it('marks its locks as lost before the same process reattaches to the session', async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 1, max: 50 } })
    const { client } = fleet.connect()
    const lock = await fleet.until(client.lock('/lock'))
    const { id, password } = client.session
    let heldAtOpening: boolean | undefined
    void client.openSession({ attach: { id, password } }).then(() => {
      heldAtOpening ??= lock.held
    })
    while (heldAtOpening === undefined) {
      assert.equal(lock.held, false)
      await fleet.advance(1)
    }
    assert.equal(heldAtOpening, false)
  })

  it('acknowledges a large reply with the calls that it causes, or alone if it causes none', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 } })
    const frames: CallFrame[] = []
    const misspeak = (frame: CallFrame): CallFrame => {
      frames.push(frame)
      return frame
    }
    const { client } = fleet.connect({ misspeak, sessionTimeoutMs: 60_000 })
    const store = client.keyValue('store')
    await fleet.until(store.set('key', new Uint8Array(80_000)))
    const read = async (): Promise<void> => {
      for (let count = 0; count < 10; count += 1) await store.get('key')
    }
    // Let the member's send window grow first.
    await fleet.until(read())
    await fleet.advance(1)
    frames.length = 0
    await fleet.until(read())
    await fleet.advance(1)
    assert.deepEqual(
      frames.map(({ calls }) => calls.length),
      [...Array.from({ length: 10 }, () => 1), 0],
    )
  })

  it('does not make the ensemble retain write results indefinitely if the client never acknowledges replies', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const misspeak = (frame: CallFrame): CallFrame => ({
      ...frame,
      calls: frame.calls.map((call) => (call.kind === 'write' ? { ...call, answeredThrough: 0 } : call)),
    })
    const { client } = fleet.connect({ misspeak })
    await fleet.until(client.create('/n'))
    for (let round = 0; round < 20; round += 1) {
      await fleet.until(Promise.all(Array.from({ length: 10 }, () => client.setData('/n', new Uint8Array(1)))))
      await fleet.advance(1)
    }
    const sessions = fleet.machines[0]?.member?.state.sessions.records() ?? []
    const kept = [...sessions].find(({ session }) => session === client.session.id)?.results.length ?? 0
    assert.ok(kept > 0 && kept <= 20, `${kept} answers are kept`)
  })
})
