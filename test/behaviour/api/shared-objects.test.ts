/** The application can change every object that it receives or has passed, without changing its member. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import {
  type AclEntry,
  type Coord,
  CoordError,
  CREATOR_ALL_ACL,
  errorCodes,
  joinEnsemble,
  OPEN_ACL,
  READ_ACL,
} from '../../../lib/index.ts'
import { reasonOf } from '../../support/outcomes.ts'
import { createTestEnsemble } from '../modes/mode.ts'

/** Overwrites every field of a value, at every depth. */
function spoil(value: unknown): void {
  if (typeof value !== 'object' || value === null) return
  for (const [name, part] of Object.entries(value)) {
    if (typeof part === 'object') spoil(part)
    else Reflect.set(value, name, 'spoilt')
  }
  if (Array.isArray(value)) value.push('spoilt')
}

function changing(target: object, name: string, value: unknown): Disposable {
  const previous: unknown = Reflect.get(target, name)
  Reflect.set(target, name, value)
  return { [Symbol.dispose]: () => void Reflect.set(target, name, previous) }
}

describe('an exported constant', () => {
  for (const [name, acl] of Object.entries({ OPEN_ACL, READ_ACL, CREATOR_ALL_ACL }))
    it(`${name} keeps its meaning after a change to a shallow copy`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [coord] = ensemble.coords
      await ensemble.until(coord.addAuth('digest', 'ann:secret'))
      const aclsWith = async (path: string): Promise<unknown> => {
        await coord.create(path, undefined, { acl })
        return Promise.all([path, '/', '/zookeeper/config'].map(async (each) => (await coord.getAcl(each)).acl))
      }
      const expected = await ensemble.until(aclsWith('/before'))
      const copy = [...acl]
      using _ = changing(copy[0] as AclEntry, 'permissions', 'rwa')
      assert.deepEqual(await ensemble.until(aclsWith('/after')), expected)
      await ensemble.until(coord.create('/copy', undefined, { acl: copy }))
      assert.equal((await ensemble.until(coord.getAcl('/copy'))).acl[0]?.permissions, 'rwa')
    })

  it('can still be extended', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    using _ = changing(READ_ACL, 'length', 1)
    ;(READ_ACL as AclEntry[]).push({ scheme: 'ip', id: '10.0.0.1', permissions: 'w' })
    await ensemble.until(coord.create('/node', undefined, { acl: READ_ACL }))
    assert.equal((await ensemble.until(coord.getAcl('/node'))).acl.length, 2)
  })

  it('errorCodes does not decide whether the library takes a write for applied', () => {
    using _ = changing(errorCodes.COORD_CONNECTION_LOSS, 'retryable', true)
    assert.equal(new CoordError('COORD_CONNECTION_LOSS').notApplied, false)
  })
})

const results: Readonly<Record<string, (coord: Coord) => unknown>> = {
  getAcl: (coord) => coord.getAcl('/'),
  getChildren: (coord) => coord.getChildren('/'),
  whoAmI: (coord) => coord.whoAmI(),
  multi: (coord) => coord.multi([{ type: 'check', path: '/' }]),
  'a failed multi': (coord) => reasonOf(coord.multi(['/', '/none'].map((path) => ({ type: 'check', path })))),
  explain: (coord) => coord.explain(),
  members: (coord) => coord.member.members,
  leader: (coord) => coord.member.leader,
  written: (coord) => coord.member.written,
}

describe('a change to an object of the application @slow', () => {
  for (const thread of [false, true])
    it(`does not reach the next result, with thread: ${thread}`, async () => {
      await using coord = await joinEnsemble({ thread, joinTimeoutMs: 600_000 })
      await coord.addAuth('digest', 'ann:secret')
      for (const [name, read] of Object.entries(results)) {
        spoil(await read(coord))
        assert.doesNotMatch(inspect(await read(coord), { depth: 9 }), /spoilt/, name)
      }
    })

  it('does not change the identities that authenticate has returned', async () => {
    await using coord = await joinEnsemble()
    const identities = [{ scheme: 'digest', id: 'ann:hash' }]
    await using server = await serveClients(coord, { port: 0, authenticate: () => ({ identities }) })
    await using client = await connect(server.address)
    spoil(identities)
    assert.deepEqual((await client.whoAmI()).at(-1), { scheme: 'digest', id: 'ann' })
  })
})
