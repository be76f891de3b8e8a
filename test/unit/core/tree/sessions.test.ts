import assert from 'node:assert/strict'
import type {
  AttachSessionRequest,
  PreviousAttachment,
  ReleaseSessionRequest,
  RequestResult,
  SessionOwner,
  SnapshotRecord,
  TreeChange,
  WriteRequest,
} from '../../../../lib/core/tree/operation.ts'
import { sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { isWaiting, type SessionRecord, type SessionView } from '../../../../lib/core/tree/sessions.ts'
import { alice, bob, bytes, create, Fixture, passwordHash, remove, setData, stampOf } from './fixture.ts'
import { digestOfState, recordsOf, stateFrom } from './state.ts'

const expired: RequestResult = { type: 'error', code: 'COORD_SESSION_EXPIRED' }
const moved: RequestResult = { type: 'error', code: 'COORD_SESSION_MOVED' }

const attach = (generation: number, options: Partial<AttachSessionRequest> = {}): AttachSessionRequest => ({
  type: 'attachSession',
  session: alice,
  passwordHash,
  timeoutMs: 20_000,
  generation,
  ...options,
})

function pathOfDeleted({ type, path }: TreeChange): string {
  return `${type} ${path}`
}

describe('SessionTable', () => {
  describe('createSession', () => {
    const request = { type: 'createSession', session: alice, passwordHash, timeoutMs: 10_000 } as const
    const attached = { type: 'attached', generation: 1, timeoutMs: 10_000, nextCxid: 1 }

    it('returns the same session when it is retried', () => {
      const fixture = new Fixture({ sessions: [] })
      fixture.apply(request)
      fixture.create('/a')
      const again = { ...request, passwordHash: bytes('secret'), timeoutMs: 5 }
      assert.deepEqual(fixture.apply(again).result, { ...attached, nextCxid: 2 })
      assert.equal(fixture.state.sessions.size, 1)
    })

    it('rejects an existing session id with the wrong password', () => {
      const fixture = new Fixture({ sessions: [] })
      fixture.apply(request)
      for (const wrong of ['secreT', 'secret1', '']) {
        assert.deepEqual(fixture.apply({ ...request, passwordHash: bytes(wrong) }).result, expired)
      }
    })
  })

  describe('attachSession', () => {
    it('reattaches the session with the requested timeout if the request has a higher generation number', () => {
      const fixture = new Fixture()
      fixture.create('/a')
      const { result } = fixture.apply(attach(5))
      assert.deepEqual(result, { type: 'attached', generation: 5, timeoutMs: 20_000, nextCxid: 2 })
    })

    it('is idempotent for requests with the same generation number', () => {
      const fixture = new Fixture()
      const first = fixture.apply(attach(2)).result
      assert.deepEqual(fixture.apply(attach(2, { timeoutMs: 1 })).result, first)
    })

    it('rejects a stale generation number, a wrong password or an unknown session id', () => {
      const fixture = new Fixture()
      fixture.apply(attach(3))
      assert.deepEqual(fixture.apply(attach(2)).result, moved)
      assert.deepEqual(fixture.apply(attach(4, { passwordHash: bytes('guess') })).result, expired)
      assert.deepEqual(fixture.apply(attach(4, { session: sessionIdFrom(99n) })).result, expired)
      assert.equal(fixture.state.sessions.get(alice)?.generation, 3)
    })
  })

  describe('session takeover', () => {
    const [a, b, c] = ['a', 'b', 'c'].map((id) => ({ id })) as [SessionOwner, SessionOwner, SessionOwner]
    const client: SessionOwner = { id: '' }
    const release = (generation: number): ReleaseSessionRequest => ({
      type: 'releaseSession',
      session: alice,
      generation,
    })
    const open = (owner: SessionOwner | undefined, timeoutMs = 20_000): Fixture => {
      const fixture = new Fixture({ sessions: [] })
      fixture.apply({ type: 'createSession', session: alice, passwordHash, timeoutMs, owner })
      return fixture
    }
    const earlierOf = ({ state }: Fixture): PreviousAttachment | undefined => state.sessions.get(alice)?.earlier
    const waits = ({ state }: Fixture): boolean => isWaiting(state.sessions.get(alice) as SessionView)

    it("waits for the previous owner to release the session, but rejects that owner's writes immediately", () => {
      const fixture = open(a)
      const late = fixture.writeRequest(create('/late'))
      fixture.apply(attach(2, { owner: b }))
      assert.deepEqual([waits(fixture), earlierOf(fixture)], [true, { generation: 1, timeoutMs: 20_000, owner: a }])
      assert.deepEqual(fixture.apply(late).result, moved)
      assert.deepEqual(fixture.apply(release(2)).result, { type: 'void' })
      assert.equal(waits(fixture), true)
      const attached = { type: 'attached', generation: 2, timeoutMs: 20_000, nextCxid: 1 }
      assert.deepEqual(fixture.apply(release(1)).result, attached)
      assert.deepEqual([waits(fixture), earlierOf(fixture)], [false, undefined])
      assert.deepEqual(fixture.apply(release(1)).result, { type: 'void' })
    })

    it('waits only for the original owner when two other processes try to take over the session in turn', () => {
      const fixture = open(a, 30_000)
      fixture.apply(attach(2, { owner: b, timeoutMs: 4000 }))
      fixture.apply(attach(3, { owner: c, timeoutMs: 5000 }))
      assert.deepEqual(earlierOf(fixture), { generation: 1, timeoutMs: 30_000, owner: a })
      fixture.apply(release(1))
      fixture.apply(attach(4, { owner: b }))
      assert.deepEqual(earlierOf(fixture), { generation: 3, timeoutMs: 5000, owner: c })
    })

    it('completes immediately if the original owner reattaches while another process is still waiting for the session', () => {
      const fixture = open(a)
      fixture.apply(attach(2, { owner: b }))
      fixture.apply(attach(3, { owner: a }))
      assert.deepEqual([waits(fixture), earlierOf(fixture)], [false, undefined])
    })

    it('keeps the longer timeout in force when the same owner reattaches with a shorter timeout', () => {
      const fixture = open(a, 30_000)
      fixture.apply(attach(2, { owner: a, timeoutMs: 4000 }))
      assert.deepEqual([waits(fixture), earlierOf(fixture)], [false, { generation: 1, timeoutMs: 30_000, owner: a }])
      fixture.apply(attach(3, { owner: b, timeoutMs: 4000 }))
      // Owner `a` holds the session by its second attachment, but may not know that yet.
      assert.deepEqual([waits(fixture), earlierOf(fixture)], [true, { generation: 2, timeoutMs: 30_000, owner: a }])
      assert.deepEqual(fixture.apply(release(1)).result, { type: 'void' })
    })

    it('waits for the previous owner to release the session, unless both the old and the new owner are remote clients', () => {
      const fixture = open(client)
      fixture.apply(attach(2, { owner: client }))
      assert.equal(waits(fixture), false)
      fixture.apply(attach(3, { owner: a }))
      assert.equal(waits(fixture), true)
      fixture.apply(release(2))
      fixture.apply(attach(4, { owner: client }))
      assert.equal(waits(fixture), true)
    })

    it('supports session records from version 0.1.0, which have no owner field', () => {
      const fixture = open(undefined)
      fixture.apply(attach(2, { timeoutMs: 5000 }))
      const [, record] = recordsOf(fixture.state)
      const { owner, earlier } = record as SessionRecord
      assert.deepEqual([owner, earlier], [undefined, undefined])
      fixture.apply(attach(3, { owner: a }))
      assert.deepEqual([waits(fixture), earlierOf(fixture)?.generation], [true, 2])
    })

    it('prevents the session from expiring until the previous owner has released it', () => {
      const fixture = open(a)
      fixture.apply(attach(2, { owner: b }))
      const expire = { type: 'expireSession', session: alice, generation: 2 } as const
      assert.deepEqual(fixture.apply(expire).result, { type: 'void' })
      fixture.apply(release(1))
      assert.equal(fixture.apply(expire).endedSession, alice)
    })

    it("completes without expiring the session when the previous owner's process dies", () => {
      const [first, second] = [
        { ...a, life: 'first', endsWithLife: true },
        { ...b, life: 'second', endsWithLife: true },
      ]
      const endOf = ({ state }: Fixture, life: string) => state.sessions.endOf(life)
      const fixture = open(first)
      const expire = (generation: number) => ({ type: 'expireSession', session: alice, generation }) as const
      assert.deepEqual(endOf(fixture, 'first'), [expire(1)])
      fixture.apply(attach(2, { owner: second }))
      assert.deepEqual(endOf(fixture, 'first'), [release(1)])
      assert.deepEqual(endOf(fixture, 'second'), [], 'the first one may still count on it')
      fixture.apply(release(1))
      assert.deepEqual([endOf(fixture, 'first'), endOf(fixture, 'second')], [[], [expire(2)]])
      fixture.apply(attach(3, { owner: { ...c, life: 'third' } }))
      assert.deepEqual(endOf(fixture, 'third'), [], 'its ticket may be used after it')
    })

    it('is saved as pending in a snapshot even if it completes while the snapshot is being written', () => {
      for (const rest of [
        [release(1), attach(3, { owner: c })],
        [attach(3, { owner: c }), release(1)],
      ]) {
        const fixture = open(a)
        fixture.apply(attach(2, { owner: { ...b, life: 'l', endsWithLife: true } }))
        const digest = digestOfState(fixture.state)
        const frozen = fixture.state.freeze()
        for (const request of rest) fixture.apply(request)
        const records: SnapshotRecord[] = []
        while (!frozen.isDone) records.push(...frozen.take(1000))
        const other = stateFrom(records)
        assert.equal(digestOfState(other), digest)
        for (const [index, request] of rest.entries()) other.apply(stampOf(3 + index), request)
        assert.equal(digestOfState(other), digestOfState(fixture.state))
        assert.deepEqual(other.history, fixture.state.history)
      }
    })
  })

  describe('write deduplication', () => {
    it('does not record a write that is rejected because its session is unknown or has moved', () => {
      const fixture = new Fixture()
      fixture.apply(attach(2))
      const request = fixture.writeRequest(create('/a'))
      assert.deepEqual(fixture.apply({ ...request, session: sessionIdFrom(99n) }).result, expired)
      assert.deepEqual(fixture.apply({ ...request, generation: 1 }).result, moved)
      assert.deepEqual(fixture.apply({ ...request, generation: 3 }).result, moved)
      assert.equal(fixture.state.sessions.get(alice)?.lastCxid, 0)
      assert.equal(fixture.state.tree.find('/a'), undefined)
    })

    it('returns the original result for a resent write without applying the write again', () => {
      const fixture = new Fixture()
      const request = fixture.writeRequest(create('/s-', { mode: 'persistent-sequential' }))
      const first = fixture.apply(request)
      const again = fixture.apply(request)
      assert.deepEqual(again.result, first.result)
      assert.deepEqual(again.changes, [])
      assert.equal(fixture.stat('/').numChildren, 2)
    })

    it('returns the original result for a write that is resent after the session is reattached', () => {
      const fixture = new Fixture()
      const request = fixture.writeRequest(create('/a'))
      const first = fixture.apply(request)
      fixture.apply(attach(2))
      assert.deepEqual(fixture.apply({ ...request, generation: 2 }).result, first.result)
    })

    it('returns the original error when a failed write is resent', () => {
      const fixture = new Fixture()
      const request = fixture.writeRequest(remove('/a'))
      const first = fixture.apply(request)
      assert.equal(first.result.type, 'error')
      fixture.create('/a', 'persistent', bob)
      assert.deepEqual(fixture.apply(request).result, first.result)
      assert.ok(fixture.stat('/a'))
    })

    it('rejects a write that skips a sequence number, and returns the expected number', () => {
      const fixture = new Fixture()
      const request = fixture.writeRequest(create('/a'))
      assert.deepEqual(fixture.apply({ ...request, cxid: 2 }).result, { type: 'gap', nextCxid: 1 })
      assert.equal(fixture.apply(request).result.type, 'create')
      const later = { ...request, cxid: 9, operation: create('/b') }
      assert.deepEqual(fixture.apply(later).result, { type: 'gap', nextCxid: 2 })
    })

    it('drops a stored result once the client acknowledges it, and then ignores duplicates of that write', () => {
      const fixture = new Fixture()
      const requests = ['/a', '/b', '/c', '/d'].map((path, index) => ({
        ...fixture.writeRequest(create(path)),
        cxid: index + 1,
        answeredThrough: Math.max(0, index - 1),
      }))
      const results = requests.map((request) => fixture.apply(request).result)
      const again = requests.map((request) => fixture.apply(request).result)
      assert.deepEqual(again, [{ type: 'void' }, { type: 'void' }, results[2], results[3]])
    })

    it('still deduplicates a write whose request wrongly acknowledges replies that have not been sent yet', () => {
      const fixture = new Fixture()
      const request = { ...fixture.writeRequest(create('/a')), answeredThrough: 100 }
      const first = fixture.apply(request)
      assert.deepEqual(fixture.apply(request).result, first.result)
    })
  })

  describe('closing or expiring a session', () => {
    /** Creates ephemeral nodes for alice, two of them in the same zxid, and one for bob. */
    function withEphemerals(): Fixture {
      const fixture = new Fixture()
      fixture.create('/p')
      for (const path of ['/p/z', '/p/m']) fixture.create(path, 'ephemeral')
      fixture.create('/p/bob', 'ephemeral', bob)
      fixture.multi(create('/p/y', { mode: 'ephemeral' }), create('/p/x', { mode: 'ephemeral' }))
      fixture.create('/p/a', 'ephemeral')
      return fixture
    }
    const deletions = ['/p/z', '/p/m', '/p/x', '/p/y', '/p/a'].map((path) => `deleted ${path}`)

    it("deletes the session's ephemeral nodes under one zxid, in creation order", () => {
      const fixture = withEphemerals()
      const { cversion } = fixture.stat('/p')
      const { result, changes, endedSession } = fixture.write({ type: 'closeSession' })
      assert.deepEqual(result, { type: 'closeSession' })
      assert.deepEqual(changes.map(pathOfDeleted), deletions)
      assert.equal(endedSession, alice)
      assert.equal(fixture.state.sessions.get(alice), undefined)
      const { pzxid, cversion: after, numChildren } = fixture.stat('/p')
      assert.deepEqual([pzxid, after, numChildren], [fixture.state.lastZxid, cversion + 5, 1])
    })

    it("takes effect after the session's earlier writes, and causes its later requests to be rejected", () => {
      const fixture = withEphemerals()
      const request = fixture.writeRequest({ type: 'closeSession' })
      const early = fixture.apply({ ...request, cxid: request.cxid + 1 })
      assert.deepEqual(early.result, { type: 'gap', nextCxid: request.cxid })
      assert.equal(early.endedSession, undefined)
      fixture.apply(request)
      assert.deepEqual(fixture.apply(request).result, expired)
      assert.deepEqual(fixture.write(create('/late')).result, expired)
      assert.deepEqual(fixture.apply(attach(2)).result, expired)
    })

    it('deletes the same ephemeral nodes on expiry as on close', () => {
      const fixture = withEphemerals()
      const { result, changes, endedSession } = fixture.apply({ type: 'expireSession', session: alice, generation: 1 })
      assert.deepEqual([result, changes.map(pathOfDeleted), endedSession], [{ type: 'closeSession' }, deletions, alice])
    })

    it('ignores a stale expiry request for a session that has since reconnected or ended', () => {
      const fixture = withEphemerals()
      fixture.apply(attach(2))
      for (const request of [
        { type: 'expireSession', session: alice, generation: 1 },
        { type: 'expireSession', session: sessionIdFrom(99n), generation: 1 },
      ] as const) {
        const applied = fixture.apply(request)
        assert.deepEqual([applied.result, applied.changes], [{ type: 'void' }, []])
        assert.equal(applied.endedSession, undefined)
      }
      assert.equal(fixture.apply({ type: 'expireSession', session: alice, generation: 2 }).endedSession, alice)
    })

    it('leaves no state for a later session with the same id', () => {
      const fixture = withEphemerals()
      fixture.write({ type: 'closeSession' })
      fixture.open(alice)
      assert.deepEqual(fixture.state.tree.getEphemerals(alice), [])
      assert.equal(fixture.write(setData('/p', 'x')).result.type, 'setData')
    })

    it('keeps an ephemeral node that another session has recreated at the same path', () => {
      const fixture = withEphemerals()
      fixture.delete('/p/z')
      fixture.create('/p/z', 'ephemeral', bob)
      fixture.write({ type: 'closeSession' })
      assert.equal(fixture.stat('/p/z').ephemeralOwner, bob)
    })
  })

  it('SessionTable.list() returns sessions in id order, not in creation order', () => {
    const fixture = new Fixture({ sessions: [bob, sessionIdFrom(2n ** 62n), alice] })
    assert.deepEqual(
      fixture.state.sessions.list().map(({ id }) => id),
      [1n, 2n, 2n ** 62n],
    )
  })
})

describe('a session with many stored results', () => {
  const creations = (batch: number) =>
    Array.from({ length: 10 }, (_, n) => create(`/${batch}-${n}`.padEnd(10_000, 'x')))
  let fixture: Fixture
  let requests: WriteRequest[]
  beforeEach(() => {
    fixture = new Fixture({ sessions: [alice] })
    requests = Array.from({ length: 7 }, (_, batch) => {
      const request = { ...fixture.writeRequest({ type: 'multi', operations: creations(batch) }), answeredThrough: 0 }
      fixture.state.apply(stampOf(2 + batch), request)
      return request
    })
  })
  const snapshot = () => fixture.state.freeze().take(Number.POSITIVE_INFINITY)
  const resultCounts = (records: SnapshotRecord[]) =>
    records.flatMap((record) => (record.kind === 'session' ? record.results.length : []))

  it('has several snapshot records, from which every result is restored', () => {
    const records = snapshot()
    assert.deepEqual(resultCounts(records), [2, 2, 2, 1])
    const restored = stateFrom(records)
    for (const request of requests)
      assert.deepEqual(
        restored.sessions.answerWithoutEvaluation(request),
        fixture.state.sessions.answerWithoutEvaluation(request),
      )
    assert.equal(restored.sessions.get(alice)?.lastCxid, 7)
  })

  it('is not restored if one of its records is missing or repeated', () => {
    const records = snapshot()
    for (const damaged of [records.toSpliced(2, 1), records.toSpliced(2, 0, records[2] as SnapshotRecord)])
      assert.throws(() => stateFrom(damaged), { code: 'COORD_STORE_DAMAGED' })
  })
})
