/** Operator requests to a running member. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { Operator, type PartOptions } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const utf8 = new TextEncoder()
const textOf = (data: string | undefined): string => Buffer.from(data ?? '', 'base64').toString()

const ensembles: AsyncDisposable[] = []

/**
 * Starts three members that are closed after the test. `operator` uses the first member; `b` and `c` are the others.
 */
async function threeMembers(seed: number) {
  const ensemble = await createTestEnsemble({ size: 3, seed })
  ensembles.push(ensemble)
  const [a, b, c] = ensemble.coords
  return { ensemble, a, b, c, operator: new Operator(a) }
}

describe('the operator API @slow', () => {
  afterEach(() => Promise.all(ensembles.splice(0).map((ensemble) => ensemble[Symbol.asyncDispose]())))

  it('reports the leader and the missing members, with and without a quorum', async () => {
    const { ensemble, a, b, c, operator } = await threeMembers(1)
    const before = operator.overview()
    assert.equal(before.name, a.member.name)
    assert.equal(before.leader, a.member.leader?.name)
    assert.equal(before.serving, true)
    assert.deepEqual(JSON.parse(JSON.stringify(before)).members.length, 3)
    ensemble.crash(b)
    ensemble.crash(c)
    await ensemble.advance(5_000)
    const { serving, noLeader, missing } = operator.overview()
    assert.deepEqual([serving, noLeader], [false, 'noQuorum'])
    assert.deepEqual(new Set(missing.map(({ name }) => name)), new Set([b.member.name, c.member.name]))
  })

  it('reports the process, member and session of each lock holder and waiter', async () => {
    const { ensemble, b, c, operator } = await threeMembers(2)
    const held = await ensemble.until(b.lock('/locks/ledger'))
    const waiting = c.lock('/locks/ledger')
    const lease = await ensemble.until(c.semaphore('/permits', 2).acquire())
    await ensemble.advance(100)
    const session = `0x${b.session.id.toString(16)}`
    const status = await operator.lock('/locks/ledger')
    assert.equal(status.isHeld, true)
    const [holder] = status.holders
    assert.deepEqual([holder?.member, holder?.session, holder?.path], [b.member.name, session, held.path])
    assert.equal(holder?.token, `${held.token}`)
    assert.deepEqual(
      status.waiting.map(({ member }) => member),
      [c.member.name],
    )
    const all = await ensemble.until(operator.locks())
    assert.deepEqual(
      all.locks.map(({ path, holders, waitingCount }) => [path, holders.length, waitingCount]),
      [
        ['/locks/ledger', 1, 1],
        ['/permits', 1, 0],
      ],
    )
    const view = operator.session(session)
    assert.deepEqual([view.member, view.pid, view.paths], [b.member.name, holder?.pid, [held.path]])
    assert.ok((view.since ?? 0) > 0)
    assert.equal((await operator.sessions()).total, 3)
    await ensemble.until(Promise.all([held.release(), lease.release()]))
    await ensemble.until((await ensemble.until(waiting)).release())
    assert.equal((await operator.lock('/locks/ledger')).isHeld, false)
  })

  it('searches and paginates locks and sessions by path and process', async () => {
    const { ensemble, b, c, operator } = await threeMembers(12)
    for (const name of ['a1', 'a2', 'a3']) await ensemble.until(b.lock(`/locks/${name}`))
    await ensemble.until(c.lock('/locks/b1'))
    void c.lock('/locks/a3').catch(() => {})
    await ensemble.advance(100)
    const found = async (options: PartOptions): Promise<readonly [number, readonly string[]]> => {
      const { total, locks } = await ensemble.until(operator.locks(options))
      return [total, locks.map(({ path }) => path.slice('/locks/'.length))]
    }
    assert.deepEqual(await found({}), [4, ['a3', 'a1', 'a2', 'b1']])
    assert.deepEqual(await found({ from: 1, limit: 2 }), [4, ['a1', 'a2']])
    assert.deepEqual(await found({ search: 'LOCKS/A', from: 2 }), [3, ['a2']])
    assert.deepEqual(await found({ search: `${c.member.name} pid` }), [2, ['a3', 'b1']])
    const { total, sessions } = await operator.sessions({ search: `${b.member.name} pid` })
    assert.deepEqual([total, sessions.map(({ nodes }) => nodes)], [1, [3]])
    assert.equal((await operator.sessions({ from: 2 })).sessions.length, 1)
  })

  it('reports per-process totals across all sessions', async () => {
    const { ensemble, a, b, c, operator } = await threeMembers(13)
    for (let leaked = 0; leaked < 30; leaked += 1) await ensemble.until(b.openSession())
    await ensemble.until(c.lock('/locks/x'))
    await ensemble.until(c.create('/here', undefined, { mode: 'ephemeral' }))
    await ensemble.advance(100)
    const { total, processes } = await ensemble.until(operator.processes())
    assert.deepEqual(
      [total, processes.map(({ member, sessions, nodes, locks }) => [member, sessions, nodes, locks])],
      [
        3,
        [
          [b.member.name, 31, 0, 0],
          [c.member.name, 1, 2, 1],
          [a.member.name, 1, 0, 0],
        ],
      ],
    )
    const [first] = (await operator.sessions({ search: `${b.member.name} pid`, limit: 1 })).sessions
    assert.equal(processes[0]?.since, first?.since)
  })

  it('rejects a pending forced lock release (free()) promptly when the member closes', async () => {
    const { ensemble, a, b, operator } = await threeMembers(14)
    void b.withLock('/locks/ledger', () => new Promise(() => {})).catch(() => {})
    await ensemble.advance(100)
    const begun = ensemble.now
    const freeing = operator.free('/locks/ledger', { timeoutMs: 60_000 })
    await ensemble.advance(100)
    void a.close()
    await assert.rejects(ensemble.until(freeing), { code: 'COORD_CLOSED' })
    assert.ok(ensemble.now - begun < 10_000)
  })

  it('lists ephemeral nodes that are not locks', async () => {
    const { ensemble, b, operator } = await threeMembers(3)
    await ensemble.until(b.create('/workers'))
    await ensemble.until(b.create('/workers/one', undefined, { mode: 'ephemeral' }))
    const { isHeld, registered } = await operator.lock('/workers')
    assert.equal(isHeld, false)
    assert.deepEqual(
      registered.map(({ path, member }) => [path, member]),
      [['/workers/one', b.member.name]],
    )
  })

  it('grants a force-released lock to the next waiter only after the previous holder sees the lock as lost', async () => {
    const { ensemble, b, c, operator } = await threeMembers(4)
    const held = await ensemble.until(b.lock('/locks/ledger'))
    const next = c.lock('/locks/ledger').then((lock) => ({ lock, wasHeld: held.held }))
    const { freed, silent } = await ensemble.until(operator.free('/locks/ledger', { reason: 'stuck' }))
    assert.deepEqual([freed.map(({ member }) => member), silent], [[b.member.name], []])
    assert.equal(held.held, false)
    const { lock, wasHeld } = await ensemble.until(next)
    assert.deepEqual([lock.held, wasHeld], [true, false])
  })

  it('reports whether a forced unlock succeeded because the holder released the lock or because its session expired', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 4 })
    const [a, b, c] = ensemble.coords
    const operator = new Operator(a)
    const lock = await ensemble.until(b.lock('/locks/ledger'))
    lock.signal.addEventListener('abort', () => void b.close())
    const released = await ensemble.until(operator.free('/locks/ledger'))
    assert.deepEqual([released.freed.length, released.ended, released.silent], [1, [], []])
    await ensemble.until(c.lock('/locks/ledger'))
    ensemble.crash(c)
    const lost = await ensemble.until(operator.free('/locks/ledger', { timeoutMs: 60_000 }))
    assert.deepEqual([lost.freed.length, lost.ended, lost.silent], [1, lost.freed, []])
  })

  it("completes a forced lock release only after the holder's callback returns, even if the callback ignores its abort signal", async () => {
    type Run = (coord: Coord, work: () => Promise<void>) => unknown
    const runs: Readonly<Record<string, Run>> = {
      '/locks/ledger': (coord, work) => coord.withLock('/locks/ledger', work),
      '/singleton/mailer': (coord, work) => coord.singleton('mailer', work),
      '/schedule/report/line': (coord, work) => coord.schedule('report', { everyMs: 1000 }, work),
    }
    for (const [path, run] of Object.entries(runs)) {
      const { ensemble, b, c, operator } = await threeMembers(4)
      let working = 0
      let most = 0
      let begun = 0
      const work = async (): Promise<void> => {
        begun += 1
        working += 1
        most = Math.max(most, working)
        await ensemble.sleep(10_000)
        working -= 1
      }
      run(b, work)
      await ensemble.advance(1500)
      run(c, work)
      await ensemble.advance(100)
      const { freed, silent } = await ensemble.until(operator.free(path))
      assert.deepEqual([freed, silent.map(({ member }) => member)], [[], [b.member.name]], path)
      await ensemble.advance(10_000)
      assert.deepEqual([most, begun], [1, 2], path)
      assert.equal((await operator.lock(path)).holders[0]?.member, c.member.name)
    }
  })

  it("leaves the holder's session and other locks intact when the holder complies with a forced lock release", async () => {
    const { ensemble, b, c, operator } = await threeMembers(5)
    for (const holder of [b, c]) {
      const freed = await ensemble.until(holder.lock('/locks/ledger'))
      const kept = await ensemble.until(holder.lock('/locks/other'))
      await ensemble.advance(100)
      await ensemble.until(operator.free('/locks/ledger', { session: true }))
      await ensemble.advance(15_000)
      assert.deepEqual([freed.held, kept.held], [false, true])
      await kept.release()
    }
  })

  it('does not force-release the lock of an unresponsive holder', async () => {
    const { ensemble, b, c, operator } = await threeMembers(5)
    const held = await ensemble.until(b.lock('/locks/ledger'))
    const next = c.lock('/locks/ledger')
    ensemble.pause(b, 4_000)
    const { freed, silent } = await ensemble.until(operator.free('/locks/ledger', { timeoutMs: 1_000 }))
    assert.deepEqual([freed, silent.map(({ path }) => path)], [[], [held.path]])
    assert.equal((await operator.lock('/locks/ledger')).holders[0]?.path, held.path)
    // The holder releases the lock once the request reaches it.
    assert.equal((await ensemble.until(next)).held, true)
    assert.equal(held.held, false)
  })

  it('closes the session of an unresponsive holder only after its session lease has expired', async () => {
    const { ensemble, b, c, operator } = await threeMembers(10)
    const held = await ensemble.until(b.lock('/locks/ledger'))
    const session = b.session.id
    let wasHeld: boolean | undefined
    const next = c.lock('/locks/ledger').then(() => (wasHeld = held.held))
    // The holder is partitioned, but its clock keeps running.
    ensemble.partition([b], [ensemble.coords[0], c])
    const { freed, silent } = await ensemble.until(operator.free('/locks/ledger', { timeoutMs: 100, session: true }))
    assert.deepEqual([freed.length, silent.length], [1, 0])
    await ensemble.until(next)
    assert.equal(wasHeld, false)
    assert.throws(() => operator.session(`0x${session.toString(16)}`), { code: 'COORD_SESSION_EXPIRED' })
  })

  it("immediately force-releases a lock whose node was made with a plain create(), by closing the owner's session", async () => {
    const { ensemble, b, operator } = await threeMembers(11)
    const path = `/locks/x/${'0'.repeat(32)}__lock__`
    await ensemble.until(b.create('/locks/x', undefined, { parents: true }))
    await ensemble.until(b.create(path, undefined, { mode: 'ephemeral-sequential' }))
    const before = ensemble.now
    const { freed } = await ensemble.until(operator.free('/locks/x', { timeoutMs: 100, session: true }))
    assert.equal(freed.length, 1)
    assert.ok(ensemble.now - before < 1000, `${ensemble.now - before} ms`)
  })

  it('reads and writes the tree regardless of ACLs', async () => {
    const { ensemble, b, operator } = await threeMembers(6)
    const acl = [{ scheme: 'digest', id: 'x:y', permissions: 'r' }]
    await ensemble.until(b.create('/config', utf8.encode('1'), { acl }))
    for (const name of ['a', 'b', 'c'])
      await ensemble.until(b.create(`/config/${name}`).catch(() => operator.create(`/config/${name}`)))
    assert.equal(textOf((await ensemble.until(operator.node('/config'))).data), '1')
    const { version } = await ensemble.until(operator.setData('/config', utf8.encode('2'), 0))
    assert.equal(version, 1)
    await assert.rejects(ensemble.until(operator.setData('/config', utf8.encode('3'), 0)), {
      code: 'COORD_BAD_VERSION',
    })
    const page = await ensemble.until(operator.children('/config', { after: 'a', limit: 1 }))
    assert.deepEqual([page.total, page.children.map(({ name }) => name)], [3, ['b']])
    await assert.rejects(ensemble.until(operator.delete('/config')), { code: 'COORD_NOT_EMPTY' })
    assert.equal(await ensemble.until(operator.delete('/config', { recursive: true })), 4)
    await assert.rejects(ensemble.until(operator.node('/config')), { code: 'COORD_NO_NODE' })
  })

  it('reports which session last changed a value', async () => {
    const { ensemble, b, operator } = await threeMembers(9)
    await ensemble.until(b.create('/config', utf8.encode('1')))
    await ensemble.until(b.multi(['/x', '/y'].map((path) => ({ type: 'create', path }) as const)))
    await ensemble.advance(1000)
    const session = `0x${b.session.id.toString(16)}`
    for (const path of ['/config', '/x', '/y']) {
      const { changedBy } = await ensemble.until(operator.node(path, { data: false }))
      assert.deepEqual([changedBy?.member, changedBy?.session], [b.member.name, session])
    }
    assert.equal((await ensemble.until(operator.node('/'))).changedBy, undefined)
  })

  it('reports whether a member is safe to stop', async () => {
    const { ensemble, a, b, c, operator } = await threeMembers(7)
    assert.equal((await ensemble.until(operator.mayStop())).mayStop, true)
    assert.equal((await ensemble.until(operator.mayStop(b.member.name))).mayStop, true)
    ensemble.crash(c)
    await ensemble.advance(3_000)
    assert.equal((await ensemble.until(operator.mayStop())).mayStop, false)
    assert.equal((await ensemble.until(operator.mayStop(b.member.name))).mayStop, false)
    // This member has already left the ensemble.
    assert.equal((await ensemble.until(operator.mayStop(c.member.name))).mayStop, true)
    await assert.rejects(operator.mayStop('nobody'), new RegExp(a.member.name))
  })

  it('reports a session that expired on another member, with its deleted ephemeral nodes', async () => {
    const { ensemble, b, operator } = await threeMembers(8)
    const held = await ensemble.until(b.lock('/locks/ledger'))
    const session = `0x${b.session.id.toString(16)}`
    ensemble.crash(b)
    await ensemble.advance(20_000)
    const [lost] = operator.overview().lostSessions
    assert.deepEqual([lost?.type, lost?.session, lost?.paths], ['expired', session, [held.path]])
    assert.match(lost?.text ?? '', new RegExp(`of ${b.member.name} expired`))
    assert.ok(operator.events().some(({ kind, type }) => kind === 'member' && type === 'unlinked'))
  })

  it('reports the original expiry time of a session after the member restarts', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 9, durable: true })
    const [a, b, c] = ensemble.coords
    await ensemble.until(b.lock('/locks/ledger'))
    await ensemble.until(b.openSession())
    ensemble.crash(b)
    await ensemble.advance(20_000)
    const expired = (one: Pick<Coord<never>, 'member'>) =>
      new Operator(one).events().filter(({ type }) => type === 'expired')
    const before = expired(a)
    assert.equal(before.length, 2)
    ensemble.crash(c)
    await ensemble.advance(3_600_000)
    const again = await ensemble.until(ensemble.restart(c))
    assert.deepEqual(
      expired(again).map(({ at }) => at),
      // The survivor ends the session that it has lost as soon as the quorum returns.
      [...before.map(({ at }) => at), a.recipeContext().clock.wallNow()],
    )
    // Only one of the two sessions had ephemeral nodes.
    assert.equal(new Operator(again).overview().lostSessions.length, 1)
  })
})
