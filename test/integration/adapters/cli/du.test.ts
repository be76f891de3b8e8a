/** The `du` command, as an operator and as a client. */
import assert from 'node:assert/strict'
import { serveClients } from '../../../../adapters/clients/index.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { runCli } from '../run-cli.ts'

describe('du', () => {
  let coord: Coord<string>
  let clients: Awaited<ReturnType<typeof serveClients>>

  const asOperator = (...words: string[]) => runCli(['du', ...words], { COORD_PEERS: coord.member.address })
  const asClient = (...words: string[]) => runCli(['du', ...words, '--url', clients.address], {})

  before(async () => {
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'utf8' })
    clients = await serveClients(coord, { port: 0, authenticate: () => ({ root: '/', access: 'read' }) })
    await coord.create('/shop/a/b/c', 'x'.repeat(10), { parents: true })
    await coord.create('/shop/leaf', 'x'.repeat(100))
    await coord.create('/shop/vault/key', 'x'.repeat(1000), { parents: true })
    await coord.setAcl('/shop/vault', [{ scheme: 'world', id: 'anyone', permissions: 'a' }])
    await coord.create('/wide')
    await Promise.all(Array.from({ length: 1100 }, (_, index) => coord.create(`/wide/é${index}`, 'x'.repeat(index))))
  })

  after(async () => {
    await clients.close()
    await coord.close()
  })

  it('lists the subtrees, largest first', async () => {
    assert.deepEqual((await asOperator('/shop')).text.trimEnd().split('\n').slice(1), [
      '1008   2      /shop/vault',
      '104    1      /shop/leaf',
      '13     3      /shop/a',
      'total of /shop: 1129 bytes in 7 nodes',
    ])
  })

  it('leaves out what a client may not read, and says so', async () => {
    const { bytes, children } = JSON.parse((await asClient('/shop', '--json')).out)
    assert.deepEqual([bytes, children.at(-1)], [126, { path: '/shop/vault', nodes: 1, bytes: 5, unreadable: 1 }])
    assert.match((await asClient('/shop')).error, /no permission to read 1 node/)
    const denied = await asClient('/shop/vault')
    assert.deepEqual([denied.code === 0, denied.out], [false, ''])
  })

  it('counts all children, and lists the largest 1,000', async () => {
    const usage = JSON.parse((await asOperator('/wide', '--json')).out)
    assert.deepEqual([usage.nodes, usage.children.length, usage.children[0].path], [1101, 1000, '/wide/é1099'])
    assert.deepEqual(JSON.parse((await asClient('/wide', '--json')).out), usage)
    assert.match((await asOperator('/wide')).out, /and 100 more subtrees/)
  })

  it('measures the whole tree by default, and rejects a missing or invalid path', async () => {
    for (const du of [asOperator, asClient]) {
      assert.match((await du()).out, /\/wide\n.*\/shop\n.*\/zookeeper\ntotal of \/: /)
      assert.deepEqual([(await du('/missing')).code, (await du('shop')).code], [3, 64])
    }
  })
})
