/**
 * Checks that large arguments get the same result from a remote member as from a local member, without closing the
 * connection.
 */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { VirtualFleet } from './fleet.ts'

const long = 'x'.repeat(70_000)
const ticket = { id: 5n, password: new Uint8Array(100) }

const calls: Readonly<Record<string, (client: Client<string>) => Promise<unknown>>> = {
  'the name of a scheme': (client) => client.addAuth('x'.repeat(65), 'x'),
  credentials: (client) => client.addAuth('digest', `ann:${long}`),
  'too many credentials': (client) => client.addAuth('digest', `ann:${long.repeat(16)}`),
  'the name after which a page begins': (client) => client.getChildren('/', { after: long }),
  'the beginning of paths': (client) => client.getEphemerals(`/${long}`),
  'a password': (client) => client.openSession({ attach: ticket }),
}

async function outcomes(client: Client<string>, until: <T>(promise: Promise<T>) => Promise<T>): Promise<object> {
  const found: Record<string, unknown> = {}
  for (const [name, call] of Object.entries(calls))
    found[name] = await until(call(client).catch(({ code }: { readonly code: string }) => code))
  return found
}

describe('an argument of the wrong type', () => {
  it('is converted if it is a flag of watch(), and otherwise fails alone', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const remote = fleet.connect<string>({ valueEncoding: 'utf8' })
    const { client } = remote
    await fleet.until(client.create('/a/b', 'text', { parents: true }))
    const watch = client.watch('/a', { recursive: 'true', includeData: 1 } as never)
    await fleet.until(watch.next())
    assert.equal(Object((await fleet.until(watch.next())).value).data, 'text')
    await assert.rejects(fleet.until(client.multiRead(Array(1))), { code: 'COORD_BAD_ARGUMENTS', notApplied: true })
    await fleet.until(client.create('/next'))
    assert.equal(remote.dials, 1)
  })
})

describe('a very large argument', () => {
  it('has the same outcome remotely as locally, and does not break the connection', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const expected = await outcomes(ensemble.coords[0], (promise) => ensemble.until(promise))
    await using fleet = await VirtualFleet.start({ members: 1 })
    const remote = fleet.connect<string>({ valueEncoding: 'utf8' })
    const found = await outcomes(remote.client, (promise) => fleet.until(promise))
    assert.deepEqual(Object.keys(found), Object.keys(calls))
    const plain = (value: object): unknown =>
      JSON.parse(JSON.stringify(value, (key, one) => (key === 'stat' ? 0 : one)))
    assert.deepEqual(plain(found), plain(expected))
    assert.equal(remote.dials, 2, 'one for the client, one for the other session')
  })

  it('fails alone if it is a multiRead of more than 65,536 reads @slow', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const remote = fleet.connect()
    const read = (length: number) =>
      fleet.until(remote.client.multiRead(Array.from({ length }, () => ({ type: 'exists', path: '/a' }))))
    await assert.rejects(read(65_537), { code: 'COORD_TOO_LARGE', message: /65537 reads.* 65536/ })
    assert.equal((await read(65_536)).length, 65_536)
    assert.equal(remote.dials, 1)
  })
})
