/** Tests `/zookeeper/config`, which ZooKeeper clients read to discover the other servers. */
import assert from 'node:assert/strict'
import type { Coord } from 'embedded-coord'
import { joinEnsemble } from 'embedded-coord'
import { serveZooKeeper, type ZooKeeperGateway } from 'embedded-coord/adapters/zookeeper'
import { createTestEnsemble } from 'embedded-coord/testing'
import { configurationText } from '../../../../adapters/zookeeper/configuration-node.ts'
import { zkErrors } from '../../../../adapters/zookeeper/protocol.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { ZkClient } from './zk-client.ts'

const node = '/zookeeper/config'

async function read(client: ZkClient, watch = false): Promise<string[]> {
  const { data, stat } = await client.expect('getData', { path: node, watch })
  assert.equal(stat.dataLength, data?.length)
  return new TextDecoder().decode(data).split('\n')
}

/** Extracts each server's client address from the configuration, or '' if it has none. */
const served = (lines: readonly string[]): string[] =>
  lines.filter((line) => line.startsWith('server.')).map((line) => line.split(';')[1] ?? '')

const at = ({ port }: ZooKeeperGateway): string => `127.0.0.1:${port}`

const test = testWith(() => createTestEnsemble({ size: 3, seed: 7 }), 'coords')

describe('the /zookeeper/config node', () => {
  test('lists each member with its client address and distinct quorum and election ports, on every gateway', async (ensemble) => {
    const gateways = await Promise.all(ensemble.coords.map((coord) => serveZooKeeper(coord, { port: 0 })))
    await ensemble.advance(2000)
    for (const gateway of gateways) {
      await using client = await ZkClient.connect(gateway.port)
      const lines = await read(client)
      assert.deepEqual(served(lines).sort(), gateways.map(at).sort())
      for (const line of lines.slice(0, 3)) {
        const [, first, second] = /^server\.[123]=[^:]+:(\d+):(\d+):participant;127\.0\.0\.1:\d+$/.exec(line) ?? []
        assert.ok(first !== undefined && first !== second, line)
      }
      assert.match(lines[3] ?? '', /^version=[\da-f]+$/)
    }
    await Promise.all(gateways.map((gateway) => gateway.close()))
  })

  test('notifies watchers when a gateway starts, and keeps the address of a stopped member', async (ensemble) => {
    const [a, b, c] = ensemble.coords
    await using first = await serveZooKeeper(a, { port: 0 })
    await using client = await ZkClient.connect(first.port)
    assert.deepEqual(served(await read(client, true)).filter(Boolean), [at(first)])
    await using second = await serveZooKeeper(b, { port: 0 })
    await ensemble.advance(2000)
    assert.ok((await read(client)).join('\n').includes(at(second)))
    assert.ok(client.takeEvents().includes(`changed ${node}`))
    ensemble.crash(b)
    await ensemble.advance(2000)
    assert.deepEqual(
      served(await read(client))
        .filter(Boolean)
        .sort(),
      [at(first), at(second)].sort(),
    )
    // The restarted member has a different client address.
    await using third = await serveZooKeeper(c, { port: 0, advertise: 'zoo.example:2181', allowAnyone: true })
    const restarted = await ensemble.until(ensemble.restart(b))
    await using again = await serveZooKeeper(restarted, { port: 0 })
    await ensemble.advance(5000)
    assert.ok(third.port > 0)
    assert.deepEqual(served(await read(client)).sort(), [at(first), at(again), 'zoo.example:2181'].sort())
  })

  test('triggers a watch registered through setWatches when a second gateway starts', async (ensemble, [a, b]) => {
    await using first = await serveZooKeeper(a, { port: 0 })
    await using client = await ZkClient.connect(first.port)
    const { stat } = await client.expect('getData', { path: node, watch: false })
    await client.expect('setWatches', { relativeZxid: stat.mzxid, data: [node], exists: [], children: [] })
    await using second = await serveZooKeeper(b, { port: 0 })
    await ensemble.advance(2000)
    assert.ok((await read(client)).join('\n').includes(at(second)))
    assert.ok(client.takeEvents().includes(`changed ${node}`))
  })

  test('cannot be modified by clients', async (ensemble, [a]) => {
    await using gateway = await serveZooKeeper(a, { port: 0 })
    await ensemble.advance(2000)
    await using client = await ZkClient.connect(gateway.port)
    await assert.rejects(client.create(`${node}/b=evil.example:2181`), new RegExp(`create: ${zkErrors.noAuth}`))
    const [name = ''] = (await client.expect('getChildren', { path: node, watch: false })).children
    const { error } = await client.request('delete', { path: `${node}/${name}`, version: -1 })
    assert.equal(error, zkErrors.noAuth)
  })

  it('lists the client address of a standalone member and has no children', async () => {
    await using coord: Coord = await joinEnsemble({ name: 'alone' })
    await using gateway = await serveZooKeeper(coord, { port: 0, host: '0.0.0.0', allowAnyone: true })
    await using client = await ZkClient.connect(gateway.port)
    assert.deepEqual(served(await read(client)), [`localhost:${gateway.port}`])
    assert.deepEqual((await client.expect('getChildren', { path: node, watch: false })).children, [])
  })

  it('lists distinct quorum and election ports for any member address', () => {
    const text = (address: string, client: string): string =>
      configurationText(
        undefined,
        { members: [{ name: 'a', address, role: 'leader', voter: true }], own: { name: 'a', address: client } },
        [],
      )
    assert.equal(text('ws://10.0.0.5:7400', '10.0.0.5:2181'), 'server.1=10.0.0.5:7400:7401:participant;10.0.0.5:2181')
    assert.equal(text('ws://[::1]:7400/coord', '[::1]:7401'), 'server.1=[::1]:7400:7402:participant;[::1]:7401')
    assert.equal(
      text('wss://a.example/coord', 'a.example:2181'),
      'server.1=a.example:443:444:participant;a.example:2181',
    )
    assert.equal(text('ws://a:65535', 'a:1'), 'server.1=a:65535:2:participant;a:1')
  })

  it('serveZooKeeper rejects an advertise option that is not a valid host:port', async () => {
    await using coord = await joinEnsemble()
    for (const advertise of ['10.0.0.5', 'http://a:1', 'a:0', 'a:70000', 'a b:1', ''])
      await assert.rejects(serveZooKeeper(coord, { port: 0, advertise }), /advertise must be host:port/)
  })
})
