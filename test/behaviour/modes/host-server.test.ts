/** Tests the host of a shared member with clients that send raw protocol messages. */
import assert from 'node:assert/strict'
import { featureLevel, oldestCompatibleLevel } from '../../../lib/core/features.ts'
import type { MemberView } from '../../../lib/modes/member-proxy/member-view.ts'
import { HostServer } from '../../../lib/modes/share/host-server.ts'
import type { StopVerdict } from '../../../lib/operator/shapes.ts'
import type { Channel } from '../../../lib/remote/protocol/channel.ts'
import { valueToBytes } from '../../../lib/remote/protocol/value-bytes.ts'
import { HandClient } from '../remote-clients/hand-client.ts'
import { type Ensemble, test } from '../semantics/fixture.ts'

const view = { kind: 'view' } as MemberView

const receptionOf = ({ coord }: Ensemble, served: Promise<void> = Promise.resolve(), level = 3): HostServer =>
  new HostServer({
    localJoins: () => 1,
    coord: coord as never,
    served,
    view: () => view,
    level: () => level,
    deadSessionsEnded: async () => {},
  })

/** Connects a raw protocol client to the host. */
const visitorOf = ({ coord }: Ensemble, reception: HostServer): HandClient =>
  new HandClient(coord, undefined, { serve: (channel) => reception.receive(channel) })

/** Encodes the message with an extra field that exceeds the nesting limit. */
function withDeepField(message: object): Uint8Array {
  const bytes = valueToBytes({ ...message, later: 0 })
  return Buffer.concat([bytes.subarray(0, -1), Buffer.alloc(100, 0x81), Uint8Array.of(0)])
}

describe('the host process of a member that several processes share', () => {
  test('skips message fields that are not part of its protocol', async (ensemble) => {
    const reception = receptionOf(ensemble)
    const client = visitorOf(ensemble, reception)
    const link = 'ab'.repeat(16)
    const opening = { timeoutMs: 10_000, requestTimeoutMs: 10_000, answeredThrough: 0 }
    const hello = { kind: 'hello', version: 1, level: 12, link, nextLink: link, opening, received: 0, sentAt: 1 }
    client.sendBytes(withDeepField({ ...hello, level: featureLevel }))
    await ensemble.advance(10)
    const calls = [{ kind: 'sync', id: 1 }]
    client.sendBytes(withDeepField({ kind: 'calls', calls, received: 0, sentAt: 1 }))
    await ensemble.advance(10)
    assert.deepEqual([client.ended, client.resultOf(1)?.type], [undefined, 'done'])
    reception.close()
  })

  test('closes a connection whose first message is invalid', async (ensemble) => {
    const reception = receptionOf(ensemble)
    const objects = [{}, { kind: 'view' }, { kind: 'operate', purpose: 'x' }, { kind: 'calls', calls: [] }]
    for (const message of [1, null, undefined, ...objects]) {
      const client = visitorOf(ensemble, reception)
      client.send(message)
      await ensemble.advance(10)
      assert.ok(client.ended, JSON.stringify(message))
    }
  })

  test('does not open client or operator sessions until the member is ready', async (ensemble) => {
    let serve = (): void => {}
    const served = new Promise<void>((resolve) => {
      serve = resolve
    })
    const reception = receptionOf(ensemble, served)
    const [process, tool] = [visitorOf(ensemble, reception), visitorOf(ensemble, reception)]
    tool.send({ kind: 'operate', purpose: 'session' })
    process.greet({}, { level: featureLevel })
    tool.greet()
    await ensemble.advance(10)
    assert.deepEqual([process.messages, tool.messages], [[], []])
    serve()
    await ensemble.advance(10)
    for (const one of [process, tool]) assert.equal(one.messages[0]?.kind, 'welcome')
    reception.close()
  })

  test('reports that it is safe to stop only if a compatible standby process is connected', async (ensemble) => {
    const server = receptionOf(ensemble)
    const mayStop = async (): Promise<boolean> => {
      const operator = visitorOf(ensemble, server)
      operator.send({ kind: 'operate', purpose: 'ask' })
      await ensemble.advance(10)
      operator.send({ id: 1, ask: 'mayStop', args: [] })
      await ensemble.advance(100)
      return (operator.messages[0] as unknown as { answer: StopVerdict }).answer.mayStop
    }
    const [host, outdated, standby] = [
      visitorOf(ensemble, server),
      visitorOf(ensemble, server),
      visitorOf(ensemble, server),
    ]
    host.send({ kind: 'look', level: featureLevel })
    outdated.send({ kind: 'look' })
    assert.equal(await mayStop(), false)
    standby.send({ kind: 'look', level: featureLevel })
    assert.equal(await mayStop(), true)
    standby.leave()
    assert.equal(await mayStop(), false)
    server.close()
  })

  test('rejects a process below the oldest compatible level, even if that process could open the store', async (ensemble) => {
    const reception = receptionOf(ensemble, undefined, 3)
    const [session, viewer, current] = [1, 2, 3].map(() => visitorOf(ensemble, reception)) as [
      HandClient,
      HandClient,
      HandClient,
    ]
    session.greet({}, { level: oldestCompatibleLevel - 1 })
    viewer.send({ kind: 'look' })
    current.send({ kind: 'look', level: oldestCompatibleLevel })
    await ensemble.advance(10)
    assert.deepEqual(
      session.messages.map((message) => 'code' in message && message.code),
      ['COORD_PROTOCOL'],
    )
    const obstacles = [viewer, current].map(({ messages: [first] }) => (first as unknown as MemberView).obstacle?.code)
    assert.deepEqual(obstacles, ['COORD_PROTOCOL', undefined])
    assert.equal(reception.commonFeatureLevel, oldestCompatibleLevel)
    reception.close()
  })

  test('rejects a process that does not support the feature level of the store', async (ensemble) => {
    const reception = receptionOf(ensemble, undefined, featureLevel)
    const viewers = [oldestCompatibleLevel, featureLevel].map((level) => {
      const viewer = visitorOf(ensemble, reception)
      viewer.send({ kind: 'look', level })
      return viewer
    })
    await ensemble.advance(10)
    const obstacles = viewers.map(({ messages: [first] }) => (first as unknown as MemberView).obstacle?.code)
    assert.deepEqual(obstacles, ['COORD_PROTOCOL', undefined])
    assert.equal(reception.commonFeatureLevel, oldestCompatibleLevel)
    reception.close()
  })

  test('stops sending status updates to a process that is not reading them', async (ensemble) => {
    const reception = receptionOf(ensemble)
    const told: unknown[] = []
    let bufferedBytes = 0
    const channel: Channel = {
      get bufferedBytes() {
        return bufferedBytes
      },
      open: (handlers) => handlers.message({ kind: 'look' }),
      send: (message) => void told.push(message),
      close: () => {},
    }
    reception.receive(channel)
    await ensemble.advance(1)
    const before = told.length
    reception.broadcastView()
    bufferedBytes = 100_000
    for (let second = 0; second < 100; second += 1) reception.broadcastView()
    assert.equal(told.length, before + 1)
    bufferedBytes = 0
    reception.broadcastView()
    assert.equal(told.length, before + 2)
  })
})
