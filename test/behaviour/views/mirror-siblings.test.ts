/** A mirror reads many siblings with one request, and gets what it would get from single reads. */

import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import { valuesReadMax } from '../../../lib/core/tree/request-limits.ts'
import { Mirror } from '../../../lib/recipes/common/mirror.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { bothPaths, usingPaths } from '../../support/without-commands.ts'
import { onCall } from '../recipes/fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const names = Array.from({ length: 30 }, (_, index) => `k${index}`)

async function start(dataOf: (index: number) => string | undefined) {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 } })
  const remote = fleet.connect<string>({ valueEncoding: 'utf8' })
  const { client } = remote
  await fleet.until(Promise.all(names.map((name, at) => client.create(`/c/${name}`, dataOf(at), { parents: true }))))
  const context = client.recipeContext()
  const alone: string[] = []
  onCall<'getData', [string]>(context.session, 'getData', (path) => alone.push(path))
  return { fleet, remote, client, context, alone, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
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
    // Events would carry smaller values.
    const data = 'new'.repeat(1000)
    await fleet.until(client.multi(names.map((name) => ({ type: 'setData', path: `/c/${name}`, data }))))
    await fleet.until(fleet.sleep(5000))
    assert.deepEqual([requests, names.map((name) => cache.get(name))], [2, names.map(() => data)])
  })

  it('needs no second round trip per batch for large values', async () => {
    const roundTripsFor = async (length: number): Promise<number> => {
      await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 50, max: 50 } })
      const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
      const paths = Array.from({ length: 8 * valuesReadMax }, (_, index) => `/c/${index}`)
      await fleet.until(Promise.all(paths.map((path) => client.create(path, 'x'.repeat(length), { parents: true }))))
      const since = fleet.now
      const cache = await fleet.until(client.treeCache('/c'))
      assert.ok(paths.every((path) => cache.get(path.slice('/c/'.length))?.length === length))
      return Math.round((fleet.now - since) / 100)
    }
    const [small, large] = [await roundTripsFor(10), await roundTripsFor(1500)]
    assert.ok(large <= small + 2, `${large} round trips for large values, and ${small} for small ones`)
  })

  it('follows the changes that it missed while it was disconnected, also at the root', async () => {
    await using stage = await start(() => 'old')
    const { fleet, remote, client } = stage
    const { client: other } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(Promise.all(names.map((name) => other.create(`/${name}`, 'old'))))
    const cache = await fleet.until(client.treeCache('/'))
    fleet.isolate(remote)
    fleet.cut(remote)
    const changes = [
      other.setData('/', 'root'),
      other.setData('/k1', 'new'),
      other.delete('/k2'),
      other.delete('/c/k3'),
    ]
    await fleet.until(Promise.all([...changes, other.create('/c/k4/inner', 'inner')]))
    fleet.world.network.heal()
    await fleet.advance(8000)
    assert.deepEqual(
      ['', 'k0', 'k1', 'k2', 'c/k3', 'c/k4/inner'].map((key) => cache.get(key)),
      ['root', 'old', 'new', undefined, undefined, 'inner'],
    )
  })

  it('stays within the grant of a remote client', async () => {
    await using stage = await start(() => 'value')
    const { fleet } = stage
    await fleet.until(stage.client.create('/secret', 'secret'))
    const grant = { ...fullGrant, root: '/c', access: 'read' } as const
    await fleet.until(fleet.offer(grant))
    const { client } = fleet.connect<string>({ valueEncoding: 'utf8', grant, root: '/c' })
    assert.equal((await fleet.until(client.treeCache('/'))).get('k29'), 'value')
    const { session } = client.recipeContext()
    await assert.rejects(fleet.until(session.getNodes('/', ['secret'])), { code: 'COORD_NO_AUTH' })
    assert.deepEqual(await fleet.until(session.getNodes('/c', ['..', '../secret', ''])), Array(3).fill(undefined))
  })

  for (const paths of bothPaths)
    it(`shows only whole transactions ${paths}`, async () => {
      using _ = usingPaths(paths)
      await using fleet = await VirtualFleet.start({ delayMs: { min: 0, max: 3 } })
      const connect = () => fleet.connect<string>({ valueEncoding: 'utf8' }).client
      const [writer, reader] = [connect(), connect()]
      await fleet.until(Promise.all(names.map((name) => writer.create(`/c/${name}`, '0', { parents: true }))))
      await fleet.until(reader.sync())
      const context = reader.recipeContext()
      let requests = 0
      onCall<'getNodes', [string, string[]]>(context.session, 'getNodes', () => requests++)
      const seen: string[] = []
      const onChange = (): void => {
        const values = names.map((name) => new TextDecoder().decode(mirror.nodes.get(`/c/${name}`)?.data).trim())
        seen.push([...new Set(values)].join())
      }
      const mirror = new Mirror(context, { path: '/c', depth: 1, onChange })
      await fleet.until(mirror.start())
      // The values outgrow the reply, so that one transaction is read with several requests.
      const writes = Array.from({ length: 12 }, (_, index) => `${index + 1}`.padEnd(index * 1500)).map((data) =>
        writer.multi(names.map((name) => ({ type: 'setData', path: `/c/${name}`, data }))),
      )
      await fleet.until(Promise.all(writes))
      await fleet.advance(1000)
      mirror.close()
      assert.deepEqual([seen.filter((values) => values.includes(',')), seen.at(-1)], [[], '12'])
      assert.equal(requests > 0, paths === 'with commands')
    })
})
