/** The audit trail: the author and outcome of each write, without its data. */
import assert from 'node:assert/strict'
import { channel, subscribe, unsubscribe } from 'node:diagnostics_channel'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { CREATOR_ALL_ACL, type Diagnostics, digestId, joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { until } from '../../integration/sockets/fixture.ts'

type Message = Diagnostics['embedded-coord:write']

class Trail {
  readonly messages: Message[] = []
  readonly #onMessage = (message: unknown): void => void this.messages.push(message as Message)

  constructor() {
    subscribe('embedded-coord:write', this.#onMessage)
  }

  /** Returns the single message published since the last call. */
  take(): Message {
    assert.equal(this.messages.length, 1, JSON.stringify(this.messages))
    return this.messages.pop() as Message
  }

  [Symbol.dispose](): void {
    unsubscribe('embedded-coord:write', this.#onMessage)
  }
}

describe('the audit trail', () => {
  it('records the writer, the operation, and the resulting path and zxid', async () => {
    await using coord = await joinEnsemble({ name: 'orders-1', valueEncoding: 'utf8' })
    using trail = new Trail()
    const path = await coord.create('/n-', 'a value', { mode: 'persistent-sequential' })
    const { stat } = await coord.getData(path)
    assert.deepEqual(trail.take(), {
      member: { id: coord.member.id, name: 'orders-1' },
      session: `${coord.session.id}`,
      address: undefined,
      identities: [],
      operations: [{ type: 'create', path, mode: 'persistent-sequential' }],
      result: 'done',
      zxid: `${stat.czxid}`,
    })
    await coord.getData(path)
    await coord.delete(path, { recursive: true })
    assert.deepEqual(trail.take().operations, [{ type: 'delete', path, recursive: true }])
  })

  it('does not subscribe to its own diagnostics channel, so no records are built by default', async () => {
    await using coord = await joinEnsemble()
    await coord.create('/a')
    assert.equal(channel('embedded-coord:write').hasSubscribers, false)
  })

  it('records each operation of a failed transaction and the error code', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    using trail = new Trail()
    const failing = coord.multi([
      { type: 'create', path: '/a', data: 'a value' },
      { type: 'setData', path: '/missing', data: 'a value' },
    ])
    await assert.rejects(failing)
    const { operations, result, zxid } = trail.take()
    assert.deepEqual(operations, [
      { type: 'create', path: '/a', mode: 'persistent' },
      { type: 'setData', path: '/missing' },
    ])
    assert.equal(result, 'COORD_NO_NODE')
    assert.ok(zxid !== undefined)
  })

  it('records the address and users of ZooKeeper gateway clients, including for rejected writes, but no passwords', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    await coord.create('/app', '', { acl: [{ scheme: 'world', id: 'anyone', permissions: 'r' }] })
    await using gateway = await serveZooKeeper(coord, { port: 0 })
    using trail = new Trail()
    const client = await connectZooKeeper(`127.0.0.1:${gateway.port}`, { valueEncoding: 'utf8' })
    await client.addAuth('digest', 'alice:pass phrase')
    await client.create('/hers', 'a value', { acl: CREATOR_ALL_ACL })
    const { address, identities, operations } = trail.take()
    assert.equal(address, '127.0.0.1')
    assert.deepEqual(identities, [
      { scheme: 'ip', id: '127.0.0.1' },
      { scheme: 'digest', id: 'alice' },
    ])
    assert.deepEqual(operations, [{ type: 'create', path: '/hers', mode: 'persistent' }])
    await assert.rejects(client.setData('/app', 'a value'))
    const refusedByTree = trail.take()
    assert.equal(refusedByTree.result, 'COORD_NO_AUTH')
    await assert.rejects(client.setAcl('/', CREATOR_ALL_ACL))
    const refusedBefore = trail.take()
    assert.deepEqual([refusedBefore.result, refusedBefore.zxid], ['COORD_NO_AUTH', undefined])
    assert.deepEqual(refusedBefore.operations, [{ type: 'setAcl', path: '/' }])
    await client.close()
    await until('the end of the session is told', () => trail.messages.length > 0)
    const closed = trail.take()
    assert.deepEqual(closed.operations, [{ type: 'closeSession' }])
    const told = JSON.stringify([identities, operations, refusedByTree, refusedBefore, closed])
    const hash = digestId('alice', 'pass phrase').split(':')[1] as string
    for (const secret of ['a value', 'pass phrase', hash]) assert.ok(!told.includes(secret))
  })

  it('records each write once, on the member that hosts the session, even if the outcome is unknown', async () => {
    await using ensemble = await createTestEnsemble({ seed: 3, sessionTimeoutMs: 3000 })
    const [a, b, c] = ensemble.coords
    using trail = new Trail()
    await ensemble.until(a.create('/one'))
    await ensemble.advance(1000)
    const { member, result } = trail.take()
    assert.deepEqual([member.name, result], [a.member.name, 'done'])
    ensemble.partition([a], [b, c])
    const lost = assert.rejects(a.create('/two'))
    await ensemble.advance(15_000)
    await lost
    const unknown = trail.take()
    assert.deepEqual([unknown.result, unknown.zxid], ['COORD_CONNECTION_LOSS', undefined])
    assert.deepEqual(unknown.operations, [{ type: 'create', path: '/two', mode: 'persistent' }])
  })
})
