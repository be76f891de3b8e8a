/** A tool that walks the tree from `/` must be able to read the library's own nodes under every encoding. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { joinEnsemble } from '../modes/mode.ts'

async function walk(coord: Coord<unknown>, path = '/', seen = new Map<string, unknown>()) {
  seen.set(path, (await coord.getData(path)).data)
  const { children } = await coord.getChildren(path)
  for (const name of children) await walk(coord, path === '/' ? `/${name}` : `${path}/${name}`, seen)
  return seen
}

const upperCase = {
  name: 'capitals',
  encode: (value: string) => Buffer.from(value.toUpperCase()),
  decode(bytes: Uint8Array) {
    const text = Buffer.from(bytes).toString()
    if (!/^[A-Z]+$/.test(text)) throw new Error('not in capitals')
    return text
  },
}

/** Creates the library's own nodes: recipe records in JSON, and system nodes in plain text. */
async function useRecipes(coord: Coord<unknown>, value: unknown) {
  await coord.lock('/locks/one')
  await coord.semaphore('/locks/two', 2).acquire()
  await coord.claim('key')
  await coord.queue('/queue').put(value)
  await coord.counter('/counter').add(5)
  await coord.names('/names').bind('a', 'b')
  await coord.services.register('api', { address: 'here', port: 1 })
  await coord.group('/crew').join(value)
  await coord.setQuota('/queue', { count: 1000 })
}

describe('traversing the whole tree', () => {
  for (const encoding of ['json', 'cbor'] as const) {
    it(`decodes every node, including recipe and system nodes, with the '${encoding}' encoding`, async () => {
      await using coord = await joinEnsemble({ valueEncoding: encoding })
      await useRecipes(coord, { order: 7 })
      const seen = await walk(coord)
      assert.equal(seen.get('/'), undefined)
      assert.equal(seen.get('/counter'), 5)
      assert.match(String(seen.get('/zookeeper/config')), /version=/)
      assert.match(String(seen.get('/zookeeper/quota/queue/zookeeper_limits')), /count=1000/)
      const [root, config] = await coord.multiRead([
        { type: 'getData', path: '/' },
        { type: 'getData', path: '/zookeeper/config' },
      ])
      assert.ok('data' in root && root.data === undefined)
      assert.match(String('data' in config && config.data), /version=/)
    })
  }

  it('returns undefined data for the root and system nodes when a custom codec is used', async () => {
    await using coord = await joinEnsemble({ valueEncoding: upperCase })
    await coord.create('/a', 'abc')
    const seen = await walk(coord as unknown as Coord<unknown>)
    assert.equal(seen.get('/a'), 'ABC')
    assert.equal(seen.get('/zookeeper/config'), undefined)
  })

  it('does not treat /zookeeper inside a namespace as a system node', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    const texts = coord.namespace('/app', { valueEncoding: 'utf8' })
    await texts.create('/zookeeper/a', '{', { parents: true })
    await rejectsWith('COORD_BAD_DATA', coord.namespace('/app').getData('/zookeeper/a'), /cannot be decoded as json/)
  })
})
