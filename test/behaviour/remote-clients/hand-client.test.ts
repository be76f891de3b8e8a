/** Tests how a member handles clients that violate the protocol. */
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { digestId } from '../../../lib/index.ts'
import type { Connection, ConnectionHandlers } from '../../../lib/ports/transport.ts'
import type { Channel } from '../../../lib/remote/protocol/channel.ts'
import { clientMessage } from '../../../lib/remote/protocol/client-messages.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import { valueToBytes } from '../../../lib/remote/protocol/value-bytes.ts'
import type { Grant } from '../../../lib/remote/server/grant.ts'
import { memoryOf } from '../../../lib/remote/server/member-memory.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import { defaultServedLimits } from '../../../lib/remote/server/serving.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { Ensemble, test } from '../semantics/fixture.ts'
import { HandClient } from './hand-client.ts'

const grant = { root: '', access: 'write', identities: [], address: '192.0.2.7' } as const

const outcome = (ensemble: Ensemble, client: HandClient, call: object): Promise<string> =>
  client.outcomeOf(client.call(call), ensemble)

async function greeted(ensemble: Ensemble, opening?: object): Promise<HandClient> {
  const client = new HandClient(ensemble.coord, grant)
  client.greet(opening)
  await ensemble.advance(10)
  return client
}

describe('a member serving a client that sends hand-crafted protocol messages', () => {
  test('ignores session options that are not part of the protocol', async (ensemble) => {
    await ensemble.coord.create('/own', 'x', { acl: [{ scheme: 'digest', id: 'ann:hash', permissions: 'cdrwa' }] })
    const client = await greeted(ensemble, {
      superDigest: digestId('eve', 'pw'),
      proven: [{ scheme: 'super', id: '' }],
    })
    const credentials = new TextEncoder().encode('eve:pw')
    assert.equal(await outcome(ensemble, client, { kind: 'auth', scheme: 'digest', credentials }), 'done')
    const read = { type: 'getData', path: '/own', watch: false }
    assert.equal(await outcome(ensemble, client, { kind: 'read', read, consistency: 'session' }), 'COORD_NO_AUTH')
  })

  it('pauses the connection while received frames are waiting to be decoded @slow', async () => {
    const changes: string[] = []
    const heard: unknown[] = []
    let handlers: ConnectionHandlers | undefined
    const connection: Connection = {
      remoteAddress: '',
      bufferedBytes: 0,
      open: (given) => {
        handlers = given
      },
      pause: () => void changes.push('pause'),
      resume: () => void changes.push('resume'),
      send: () => {},
      close: () => {},
    }
    const message = (one: unknown): void => void heard.push(one)
    frameChannel(connection).open({ message, closed: () => {}, clock: new SystemClock(), schema: clientMessage })
    const values = Array.from({ length: 1_000_000 }, () => 0)
    const frame = valueToBytes({ kind: 'calls', calls: [], received: 0, sentAt: 1, values })
    for (let count = 0; count < 3; count += 1) handlers?.frame(frame)
    assert.deepEqual(changes, ['pause'])
    while (heard.length < 3) await setImmediate()
    assert.deepEqual(changes, ['pause', 'resume'])
  })

  test('returns COORD_TOO_LARGE for an oversized reply without building the reply @slow', async (ensemble) => {
    await ensemble.coord.create('/long', 'x'.repeat(1_000_000))
    const client = await greeted(ensemble)
    const reads = Array.from({ length: 10_000 }, () => ({ type: 'getData', path: '/long' }))
    const before = process.memoryUsage().arrayBuffers
    const call = { kind: 'read', read: { type: 'multiRead', reads }, consistency: 'session' }
    assert.equal(await outcome(ensemble, client, call), 'COORD_TOO_LARGE')
    assert.ok(process.memoryUsage().arrayBuffers - before < 200_000_000)
    const long = { type: 'exists', path: `/${'p'.repeat(16_000)}` }
    const heavy = { type: 'multiRead', reads: Array.from({ length: 400 }, () => long) }
    assert.equal(
      await outcome(ensemble, client, { kind: 'read', read: heavy, consistency: 'session' }),
      'COORD_TOO_LARGE',
    )
  })

  it('keeps serving other clients when one client sends more reads than fit in an event-loop turn @slow', async () => {
    await using ensemble = await Ensemble.start()
    await ensemble.coord.create('/n')
    const loud = await Promise.all([1, 2, 3, 4, 5].map(() => greeted(ensemble)))
    const quiet = await greeted(ensemble)
    const read = { type: 'exists', path: '/n', watch: false }
    const many = { type: 'reads', reads: Array.from({ length: 10_000 }, () => read) }
    // Send more reads than the limit for all of a member's sessions combined.
    for (const client of loud)
      for (let count = 0; count < 6; count += 1) client.call({ kind: 'read', read: many, consistency: 'session' })
    const own = ensemble.coord.sync()
    assert.equal(await outcome(ensemble, quiet, { kind: 'read', read, consistency: 'session' }), 'stat')
    await ensemble.until(own)
    while (loud.some((client) => client.resultOf(6) === undefined)) {
      for (const client of loud) client.acknowledge()
      await ensemble.advance(1)
    }
    assert.equal(loud[0]?.resultOf(6)?.type, 'reads')
  })

  test('sends one large reply at a time while replies to other clients fill the shared memory budget', async (ensemble) => {
    await ensemble.coord.create('/large', 'x'.repeat(900_000))
    const memory = memoryOf(ensemble.coord.hosting.door)
    const others = Array.from({ length: 100 }, () => memory.open())
    others[0]?.set(memory.max)
    const client = await greeted(ensemble)
    const call = { kind: 'read', read: { type: 'getData', path: '/large', watch: false }, consistency: 'session' }
    const [first, second] = [client.call(call), client.call(call)]
    await ensemble.advance(100)
    assert.equal(Math.round((memory.count - memory.max) / 900_000), 1)
    assert.equal(await client.outcomeOf(first, ensemble), 'data')
    client.acknowledge()
    assert.equal(await client.outcomeOf(second, ensemble), 'data')
    client.acknowledge()
    others[0]?.set(2 * memory.max)
    assert.equal(await outcome(ensemble, client, call), 'COORD_THROTTLED')
    const small = { ...call, read: { ...call.read, type: 'exists' } }
    assert.equal(await outcome(ensemble, client, small), 'stat')
    // A client that stops reading is disconnected to free memory for the others.
    others[0]?.set(memory.max - 1)
    client.call(call)
    others[0]?.set(memory.max)
    await ensemble.advance(12_000)
    assert.equal(client.ended, 'the client has too many unread replies')
    for (const other of others) other.close()
    assert.equal(memory.count, 0)
  })

  test('sends `checking` keep-alives during authentication', async (ensemble, coord) => {
    const host = new RemoteHost(coord.hosting)
    const { clock } = coord.hosting
    const login = (): Promise<Grant> => new Promise((resolve) => clock.setTimer(9_000, () => resolve(grant)))
    const slow = { serve: (channel: Channel): void => host.serve(channel, login) }
    const client = new HandClient(coord, grant, slow)
    client.greet()
    await ensemble.advance(8_999)
    const kinds = client.messages.map(({ kind }) => kind)
    assert.deepEqual(new Set(kinds), new Set(['checking']))
    // With this session timeout, a client drops a member that is silent for 5 s.
    assert.ok(kinds.length >= 4 && kinds.length < 10, `${kinds.length}`)
    await ensemble.advance(10)
    assert.ok(client.messages.some(({ kind }) => kind === 'welcome'))
  })

  for (const [hello, kind] of [
    [{ level: undefined }, 'refused'],
    [{ level: 11 }, 'refused'],
    [{ level: 12 }, 'welcome'],
    [{ level: 99 }, 'welcome'],
  ] as const)
    test(`answers a hello with ${JSON.stringify(hello)} with "${kind}"`, async (ensemble, coord) => {
      const client = new HandClient(coord)
      client.greet({}, hello)
      await ensemble.advance(100)
      const [answer] = client.messages
      assert.equal(answer?.kind, kind)
      if (answer?.kind === 'refused') assert.match(answer.reason, /too old; upgrade it to release 0\.14\.0/)
    })

  test('does not deduct the time spent on authentication from the session lease', async (ensemble, coord) => {
    const host = new RemoteHost(coord.hosting)
    const { clock } = coord.hosting
    const login = (): Promise<Grant> => new Promise((resolve) => clock.setTimer(30_000, () => resolve(grant)))
    const client = new HandClient(coord, grant, { serve: (channel) => host.serve(channel, login) })
    client.greet({ timeoutMs: 10_000 }, { sentAt: 0 })
    await ensemble.advance(30_100)
    const [first] = client.messages.filter((message) => message.kind === 'items')
    const { heardAt = 0, confirmedMs = 0 } = first ?? {}
    const certainUntil = heardAt + confirmedMs
    // The lease must not end later than this, because the ensemble may have expired the session by then.
    assert.ok(certainUntil > 39_000 && certainUntil <= 40_100, `${certainUntil}`)
  })

  test('rejects a hello message whose owner id or process id is not well-formed Unicode', async (ensemble) => {
    for (const opening of [{ owner: '\ud800' }, { life: '\ud800' }])
      assert.match((await greeted(ensemble, opening)).ended ?? '', /valid hello/)
  })

  test('sends no extra heartbeats when the client fakes long gaps in its timestamps', async (ensemble) => {
    const client = await greeted(ensemble)
    for (let count = 1; count <= 500; count += 1) {
      client.send({ kind: 'calls', calls: [], received: 0, sentAt: count * 1e7 })
      await ensemble.advance(1)
    }
    const pings = client.messages.filter((message) => message.kind === 'items' && message.isPing)
    assert.ok(pings.length < 10, `${pings.length} pings in half a second`)
  })

  test('counts abandoned sessions against the per-address session limit, and still accepts clients from other addresses', async (ensemble, coord) => {
    const sessionsMax = 10
    const host = new RemoteHost(coord.hosting, { ...defaultServedLimits, sessionsMax })
    const visit = async (link: string, nextLink: string, address = grant.address as string) => {
      const client = new HandClient(coord, { ...grant, address }, host)
      client.greet({ timeoutMs: 60_000 }, { link: link.padStart(32, '0'), nextLink: nextLink.padStart(32, '0') })
      await ensemble.advance(10)
      return client
    }
    const before = coord.hosting.sessionCount
    for (let count = 0; count < 30; count += 1) {
      const client = await visit(`${count}`, count % 2 === 0 ? 'a' : `${count}`)
      if (count % 3 === 0) client.send('nonsense')
      client.leave()
    }
    assert.equal(coord.hosting.sessionCount - before, sessionsMax)
    assert.match((await visit('b', 'b')).ended ?? '', /limit of client sessions/)
    assert.equal((await visit('c', 'c', '192.0.2.8')).ended, undefined)
    await ensemble.advance(70_000)
    assert.equal((await visit('d', 'd')).ended, undefined)
    host.close()
  })
})
