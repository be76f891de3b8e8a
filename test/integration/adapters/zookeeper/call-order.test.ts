/** Tests that the gateway keeps the order of a session's requests, replies and events. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createConnection } from 'node:net'
import { frame } from '../../../../adapters/zookeeper/framing.ts'
import { serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { opcodes } from '../../../../adapters/zookeeper/protocol.ts'
import { pathWatchRequest, requestHeader } from '../../../../adapters/zookeeper/records.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { served } from './served.ts'
import { hello } from './virtual-client.ts'
import { ZkClient } from './zk-client.ts'

/** Opens streams whose deliveries leave no budget for reads in a turn with a change. */
function useUpReadBudget(coord: Coord): void {
  const follow = async (): Promise<void> => {
    for await (const _ of coord.watch('/', { recursive: true }));
  }
  for (let count = 0; count < 8; count += 1) follow().catch(() => {})
}

/** Pipelines a sync, `reads` reads and a write per round, and checks the version that each read sees. */
async function assertInOrder(client: ZkClient, path: string, rounds: number, reads: number): Promise<void> {
  await client.create(path)
  const calls: Promise<unknown>[] = []
  for (let version = 0; version < rounds; version += 1) {
    calls.push(client.expect('sync', { path }))
    for (let count = 0; count < reads; count += 1) {
      const read = client.expect('getData', { path, watch: true })
      // The event of each earlier write precedes the reply.
      calls.push(read.then(({ stat }) => assert.ok(stat.version === version && client.events.length >= version)))
    }
    calls.push(client.expect('setData', { path, data: undefined, version }))
  }
  await Promise.all(calls)
  assert.equal(client.takeEvents().length, rounds)
}

describe('the requests of a ZooKeeper client', () => {
  it('run in order, so that no read sees a later write and no watch misses one', async () => {
    await using gateway = await served()
    useUpReadBudget(gateway.coord)
    await using client = await ZkClient.connect(gateway.port)
    await assertInOrder(client, '/few', 50, 1)
    await assertInOrder(client, '/many', 2, 3000)
  })

  it('run in order while another client has stopped reading its replies', async () => {
    await using gateway = await served()
    useUpReadBudget(gateway.coord)
    await gateway.coord.create('/large', new Uint8Array(500_000))
    const stalled = createConnection(gateway.port, '127.0.0.1').on('error', () => {})
    try {
      stalled.write(hello())
      await once(stalled, 'data')
      stalled.pause()
      for (let xid = 1; xid <= 200; xid += 1) {
        const read = frame((writer) => {
          requestHeader.write(writer, { xid, opcode: opcodes.getData })
          pathWatchRequest.write(writer, { path: '/large', watch: false })
        })
        stalled.write(read)
      }
      await using client = await ZkClient.connect(gateway.port)
      await assertInOrder(client, '/n', 50, 10)
    } finally {
      stalled.destroy()
    }
  })

  it('are all answered if the gateway has accepted them when it closes', async () => {
    await using coord = await joinEnsemble()
    const gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await ZkClient.connect(gateway.port)
    await client.create('/n')
    await coord.getChildren('/n', { watch: () => void gateway.close() })
    const calls = await Promise.allSettled(Array.from({ length: 2000 }, (_, index) => client.create(`/n/${index}`)))
    await gateway.close()
    const { children } = await coord.getChildren('/n', { consistency: 'linearizable' })
    assert.equal(calls.filter(({ status }) => status === 'fulfilled').length, children.length)
  })
})
