/** A mirror reads many siblings with one request, and gets what it would get from single reads. */
import assert from 'node:assert/strict'
import { CoordError } from '../../../../lib/base/errors.ts'
import { Mirror } from '../../../../lib/recipes/common/mirror.ts'
import { VirtualFleet } from '../../remote/fleet.ts'
import { onCall } from '../fixture.ts'

const names = Array.from({ length: 30 }, (_, index) => `k${index}`)

async function start(dataOf: (index: number) => string | undefined) {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 } })
  const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
  await fleet.until(Promise.all(names.map((name, at) => client.create(`/c/${name}`, dataOf(at), { parents: true }))))
  const context = client.recipeContext()
  const alone: string[] = []
  onCall<'getData', [string]>(context.session, 'getData', (path) => alone.push(path))
  return { fleet, client, context, alone, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
}

describe('a mirror of many siblings', () => {
  it('reads them together, with their stats and descendants', async () => {
    await using stage = await start((index) => [undefined, '', 'value'][index % 3])
    const { fleet, client, context, alone } = stage
    await fleet.until(client.create('/c/k5/inner', 'inner'))
    const mirror = new Mirror(context, { path: '/c', depth: 2, onChange: () => {} })
    await fleet.until(mirror.start())
    assert.deepEqual(alone, ['/c', '/c/k5/inner'])
    assert.equal(mirror.nodes.size, names.length + 2)
    for (const [path, { data, stat }] of mirror.nodes) {
      const found = await fleet.until(context.session.getData(path))
      assert.deepEqual([data && [...data], stat], [found.data && [...found.data], found.stat])
    }
  })

  it('reads the values alone that do not fit into the reply', async () => {
    await using stage = await start((index) => `${index}`.padEnd(20_000))
    const cache = await stage.fleet.until(stage.client.treeCache('/c'))
    for (const [index, name] of names.entries()) assert.equal(cache.get(name), `${index}`.padEnd(20_000))
    assert.ok(stage.alone.length > 1 && stage.alone.length < names.length, `${stage.alone.length} single reads`)
  })

  it('reveals nothing of a sibling that the session may not read', async () => {
    await using stage = await start(() => 'value')
    const { fleet, client, context } = stage
    await fleet.until(client.setAcl('/c/k1', [{ scheme: 'world', id: 'anyone', permissions: 'w' }]))
    const nodes = await fleet.until(context.session.getNodes('/c', ['k0', 'k1', 'missing']))
    assert.deepEqual(
      nodes.map((node) => node?.stat.dataLength),
      [5, undefined, undefined],
    )
    await assert.rejects(fleet.until(client.treeCache('/c')), { code: 'COORD_NO_AUTH' })
  })

  it('reads them again after a failed request', async () => {
    await using stage = await start(() => 'old')
    const { fleet, client, context } = stage
    const cache = await fleet.until(client.treeCache('/c'))
    let requests = 0
    onCall<'getNodes', [string, string[]]>(context.session, 'getNodes', () => {
      if (++requests === 1) throw new CoordError('COORD_CONNECTION_LOSS')
    })
    await fleet.until(client.multi(names.map((name) => ({ type: 'setData', path: `/c/${name}`, data: 'new' }))))
    await fleet.until(fleet.sleep(5000))
    assert.deepEqual([requests, names.map((name) => cache.get(name))], [2, names.map(() => 'new')])
  })
})
