/**
 * Sends calls directly on a session link, bypassing the client's checks, to verify that the member validates them
 * itself.
 */
import assert from 'node:assert/strict'
import type { CreateOperation, Operation } from '../../../lib/core/tree/operation.ts'
import { bytesPerOperation, dataBytesMax, multiReadMax, pathLengthMax } from '../../../lib/core/tree/request-limits.ts'
import type { ReadOperation, SessionOpening } from '../../../lib/ports/session-link.ts'
import { Ensemble, RawSession } from '../semantics/fixture.ts'

const create = (path: string, rest: Partial<CreateOperation> = {}): Operation => ({
  type: 'create',
  path,
  data: undefined,
  mode: 'persistent',
  ...rest,
})
const aclOf = (id: string, scheme = 'digest', permissions = 'cdrwa') => [{ scheme, id, permissions }]
const multiOf = (count: number, path: string): Operation => ({
  type: 'multi',
  operations: Array.from({ length: count }, () => ({ type: 'check', path, version: -1 })),
})
const inMulti = (...operations: Operation[]): Operation => ({ type: 'multi', operations: operations as never })
/** The number of `check` operations on the root that fit in one multi. */
const checksMax = Math.floor(dataBytesMax / (bytesPerOperation + 1))
const half = '\ud800'

/** Builds an operation that takes permits from a rate limit key. */
const useOf = (key: string, calls = 1): Operation => ({
  type: 'decide',
  path: '/limits/x',
  request: {
    ...{ of: 'limit', limit: 1, perMs: 1000, lateMs: 0, uses: 1, isFixed: false, back: [] },
    items: [{ key, calls }],
  },
})

/** The test cases: each has an operation and the expected result type or error code. */
const writes: Readonly<Record<string, readonly [Operation, string]>> = {
  'data at the limit': [create('/data', { data: new Uint8Array(dataBytesMax) }), 'create'],
  'data beyond it': [create('/more', { data: new Uint8Array(dataBytesMax + 1) }), 'COORD_TOO_LARGE'],
  'a path at the limit': [create(`/${'p'.repeat(pathLengthMax - 1)}`), 'create'],
  'a path beyond it': [create(`/${'p'.repeat(pathLengthMax)}`), 'COORD_TOO_LARGE'],
  'a multi at the limit': [multiOf(checksMax, '/'), 'multi'],
  'a multi beyond it': [multiOf(checksMax + 1, '/'), 'COORD_TOO_LARGE'],
  'data beyond the limit in a multi': [
    inMulti({ type: 'setData', path: '/', data: new Uint8Array(15_000_000), version: -1 }),
    'COORD_TOO_LARGE',
  ],
  'half a character in a path to create': [create(`/${half}`), 'COORD_BAD_ARGUMENTS'],
  'half a character in a path to delete': [{ type: 'delete', path: `/${half}`, version: -1 }, 'COORD_BAD_ARGUMENTS'],
  'half a character in a path of a multi': [
    inMulti({ type: 'check', path: `/${half}`, version: -1 }),
    'COORD_BAD_ARGUMENTS',
  ],
  'missing parents in a multi': [inMulti(create('/p/c', { parents: true })), 'COORD_BAD_ARGUMENTS'],
  'a deletion of all below a node in a multi': [
    inMulti({ type: 'delete', path: '/data', version: -1, recursive: true }),
    'COORD_BAD_ARGUMENTS',
  ],
  'half a character in the path of a lock': [
    { type: 'multi', operations: [], ifHeld: { path: `/${half}`, czxid: 1n as never } },
    'COORD_BAD_ARGUMENTS',
  ],
  'half a character in an ACL': [create('/acl', { acl: aclOf(`${half}:hash`) }), 'COORD_INVALID_ACL'],
  'half a character in an ACL of a multi': [
    inMulti(create('/acl', { acl: aclOf(`${half}:hash`) })),
    'COORD_INVALID_ACL',
  ],
  'half a character in a scheme': [create('/acl', { acl: aclOf('x', half) }), 'COORD_INVALID_ACL'],
  'half a character in permissions': [create('/acl', { acl: aclOf('a:b', 'digest', half) }), 'COORD_INVALID_ACL'],
  'half a character in a new ACL': [
    { type: 'setAcl', path: '/', acl: aclOf(`a${half}:hash`), version: -1 },
    'COORD_INVALID_ACL',
  ],
  'a negative time to live': [create('/ttl', { mode: 'persistent-ttl', ttlMs: -1 }), 'COORD_BAD_ARGUMENTS'],
  'half a millisecond to live': [
    inMulti(create('/ttl', { mode: 'persistent-ttl', ttlMs: 0.5 })),
    'COORD_BAD_ARGUMENTS',
  ],
  'a key of a rate limit': [useOf('k'.repeat(16_000)), 'decide'],
  'a key that is longer than any name': [useOf('k'.repeat(pathLengthMax)), 'COORD_TOO_LARGE'],
  'half a character in a key': [useOf(half), 'COORD_BAD_ARGUMENTS'],
  'fewer than no uses': [useOf('k', -1), 'COORD_BAD_ARGUMENTS'],
  'half a use': [useOf('k', 0.5), 'COORD_BAD_ARGUMENTS'],
  'a version of 53 bits': [{ type: 'setData', path: '/', data: undefined, version: 2 ** 52 }, 'COORD_BAD_ARGUMENTS'],
  'a version of 53 bits of an ACL': [
    { type: 'setAcl', path: '/', acl: aclOf('anyone', 'world'), version: 2 ** 52 },
    'COORD_BAD_ARGUMENTS',
  ],
}

const path = '/'
const readsOf = (count: number): ReadOperation => ({
  type: 'multiRead',
  reads: Array.from({ length: count }, () => ({ type: 'exists', path })),
})
const long = `/${'p'.repeat(pathLengthMax)}`
const reads: Readonly<Record<string, readonly [ReadOperation, string]>> = {
  'many reads': [readsOf(20_000), 'reads'],
  'too many reads': [{ type: 'multiRead', reads: Object.assign([], { length: multiReadMax + 1 }) }, 'COORD_TOO_LARGE'],
  'a long path in a read': [{ type: 'exists', path: long, watch: true }, 'COORD_TOO_LARGE'],
  'a long path to watch': [{ type: 'addWatch', path: long, kind: 'persistent' }, 'COORD_TOO_LARGE'],
  'a watch of a path without a slash': [
    { type: 'addWatch', path: 'xa', kind: 'persistent-recursive' },
    'COORD_BAD_ARGUMENTS',
  ],
  'a stream of a path without a slash': [
    { type: 'openStream', stream: 1, path: '', recursive: true, includeData: false, from: undefined },
    'COORD_BAD_ARGUMENTS',
  ],
  'a watch again of a path without a slash': [
    {
      type: 'resumeWatches',
      seen: 0n as never,
      watched: { data: [], exists: [], children: [], persistent: [], 'persistent-recursive': ['/a', 'xa'] },
    },
    'COORD_BAD_ARGUMENTS',
  ],
  'a long path to watch again': [
    {
      type: 'resumeWatches',
      seen: 0n as never,
      watched: { data: [], exists: [long], children: [], persistent: [], 'persistent-recursive': [] },
    },
    'COORD_TOO_LARGE',
  ],
}

describe('server-side call validation @slow', () => {
  for (const [kind, opening] of Object.entries<Partial<SessionOpening>>({
    'a session': {},
    'a session whose client assigns write sequence numbers': { answeredThrough: 0 },
  })) {
    it(`rejects oversized and malformed calls from ${kind}, and keeps the replicas identical`, async () => {
      await using ensemble = await Ensemble.start({ size: 3 })
      const { leader, follower } = ensemble
      for (const coord of [leader, follower]) {
        const session = new RawSession(coord, opening)
        let cxid = 0
        const found: Record<string, string> = {}
        for (const [name, [operation]] of Object.entries(writes)) {
          cxid += 1
          const result = await session.call(ensemble, { kind: 'write', operation, cxid })
          found[name] = result.type === 'error' ? result.code : result.type
          if (operation.type !== 'create' || result.type !== 'create') continue
          cxid += 1
          await session.call(ensemble, {
            kind: 'write',
            operation: { ...operation, type: 'delete', version: -1 },
            cxid,
          })
        }
        for (const [name, [read]] of Object.entries(reads)) {
          const result = await session.call(ensemble, { kind: 'read', read, consistency: 'session' })
          found[name] = result.type === 'error' ? result.code : result.type
        }
        const expected = Object.entries({ ...writes, ...reads }).map(([name, [, outcome]]) => [name, outcome])
        assert.deepEqual(found, Object.fromEntries(expected))
      }
      await ensemble.until(leader.sync())
      await ensemble.until(follower.sync())
      assert.equal(ensemble.digest(follower), ensemble.digest(leader))
    })
  }

  it('accepts a multi above the default operation limit if the session sets bytesPerOperation to 0', async () => {
    await using ensemble = await Ensemble.start()
    const session = new RawSession(ensemble.coord, { bytesPerOperation: 0 })
    const result = await session.call(ensemble, { kind: 'write', operation: multiOf(checksMax + 1, '/') })
    assert.equal(result.type, 'multi')
  })
})
