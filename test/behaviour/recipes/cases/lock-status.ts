/** Test cases for `lockStatus` and `requestRelease`, shared by all stages. */
import assert from 'node:assert/strict'
import type { Held, ReleaseRequest } from '../../../../lib/recipes/index.ts'
import type { OpenStage } from '../stage.ts'
import { untilChildCount } from './conditions.ts'

/** The expected pid of a client. A virtual stage numbers its processes from 1. */
const pidOf = (index: number, { isVirtual }: { readonly isVirtual: boolean }): number =>
  isVirtual ? index + 1 : process.pid

export function lockStatusCases(open: OpenStage): void {
  describe('lockStatus', () => {
    it('lists the holders and waiters of a lock without acquiring it', async () => {
      await using stage = await open({ size: 3 })
      const [a, b, c] = stage.clients
      assert.deepEqual({ ...(await stage.until(c.lockStatus('/l'))) }, { isHeld: false, holders: [], waiting: [] })
      const held = await stage.until(a.lock('/l'))
      const waiting = b.lock('/l', { shared: true })
      await untilChildCount(stage, c, '/l', 2)
      const { isHeld, holders, waiting: others } = await stage.until(c.lockStatus('/l'))
      assert.equal(isHeld, true)
      // A client of a ZooKeeper server has no member name.
      const name = stage.memberOptions[0] === undefined ? 'a' : undefined
      assert.deepEqual(
        holders.map(({ path, token, name, pid, shared }) => ({ path, token, name, pid, shared })),
        [{ path: held.path, token: held.token, name, pid: pidOf(0, stage), shared: false }],
      )
      assert.equal(holders[0]?.since, (await c.exists(held.path))?.ctime)
      assert.deepEqual(
        others.map(({ shared }) => shared),
        [true],
      )
      assert.match(JSON.stringify(holders), new RegExp(`"token":"${held.token}"`))
      await stage.until(held.release())
      const reader = await stage.until(waiting)
      const another = await stage.until(c.lock('/l', { shared: true }))
      const status = await stage.until(c.lockStatus('/l'))
      assert.deepEqual(
        status.holders.map(({ path }) => path),
        [reader.path, another.path],
      )
      assert.deepEqual(status.waiting, [])
    })

    it('lists the holders of a semaphore and the leader of an election', async () => {
      await using stage = await open({ size: 2 })
      const [a, b] = stage.clients
      const lease = await stage.until(a.semaphore('/seats', 1).acquire())
      void b
        .semaphore('/seats', 1)
        .acquire()
        .catch(() => {})
      const term = await stage.until(new Promise<Held>((resolve) => a.singleton('mailer', resolve)))
      b.singleton('mailer', () => {})
      await untilChildCount(stage, b, '/seats/line', 1)
      await untilChildCount(stage, b, '/singleton/mailer', 2)
      for (const [path, held] of [['/seats', lease] as const, ['/singleton/mailer', term] as const]) {
        const { holders, waiting } = await stage.until(b.lockStatus(path))
        assert.deepEqual(
          holders.map((holder) => holder.path),
          [held.path],
        )
        assert.equal(waiting.length, 1)
      }
    })
  })

  describe('requestRelease', () => {
    it('notifies the holder without forcing a release, and does nothing for a free lock', async () => {
      await using stage = await open({ size: 3 })
      const [a, b, c] = stage.clients
      assert.deepEqual(await stage.until(c.requestRelease('/l')), [])
      const held = await stage.until(a.lock('/l'))
      const heard: ReleaseRequest[] = []
      held.onReleaseRequested((request) => {
        heard.push(request)
        if (request.reason === 'a deploy') void held.release()
      })
      const next = b.lock('/l')
      await untilChildCount(stage, b, '/l', 2)
      const asked = await stage.until(b.requestRelease('/l'))
      assert.deepEqual(
        asked.map(({ path }) => path),
        [held.path],
      )
      await stage.within(100, () => assert.equal(heard.length, 1))
      assert.equal(heard[0]?.by.pid, pidOf(1, stage))
      await stage.quiet(100)
      assert.equal(held.held, true)
      await stage.until(c.sync())
      assert.deepEqual((await stage.until(c.lockStatus('/l'))).holders[0]?.releaseRequest, heard[0])
      await stage.until(c.requestRelease('/l', { reason: 'a deploy' }))
      const second = await stage.until(next)
      assert.deepEqual([held.held, second.held, heard.length], [false, true, 2])
    })

    it('delivers a pending request to a listener that is added later, unless the lock has been released', async () => {
      await using stage = await open({ size: 2 })
      const [a, b] = stage.clients
      const held = await stage.until(a.lock('/l'))
      await stage.until(b.sync())
      await stage.until(b.requestRelease('/l', { reason: 'early' }))
      await stage.until(a.sync())
      await stage.quiet(100)
      const heard: (string | undefined)[] = []
      const stop = held.onReleaseRequested(({ reason }) => heard.push(reason))
      assert.equal(heard.length, 0)
      await stage.within(100, () => assert.deepEqual(heard, ['early']))
      stop()
      held.onReleaseRequested(({ reason }) => heard.push(reason))
      await stage.until(held.release())
      await stage.quiet(100)
      assert.deepEqual(heard, ['early'])
    })

    it("lets an election leader step down on request, and preserves the candidate's data", async () => {
      await using stage = await open({ size: 2, valueEncoding: 'json' })
      const [a, b] = stage.clients
      const leaders: unknown[] = []
      const candidate = a.elect('/boss', {
        data: { zone: 'a' },
        onElected: (term) => void term.onReleaseRequested(() => void candidate.resign()),
      })
      await stage.within(100, () => assert.ok(candidate.isLeader))
      const other = b.elect('/boss', { onElected() {}, onLeader: (leader) => leaders.push(leader?.data) })
      await untilChildCount(stage, b, '/boss', 2)
      await stage.within(0, () => assert.deepEqual(leaders, [{ zone: 'a' }]))
      await stage.until(b.requestRelease('/boss'))
      await stage.within(1000, () => assert.deepEqual([candidate.isLeader, other.isLeader], [false, true]))
      await stage.within(1000, () => assert.deepEqual(leaders, [{ zone: 'a' }, undefined]))
    })

    it("interoperates with Curator's lock revocation, and does not modify lock nodes of clients that lack revocation support", async () => {
      await using stage = await open({ size: 2 })
      const [a, b] = stage.clients
      const curators = await stage.until(
        a.create('/c/_c_c0ffee00-c0ff-ee00-c0ff-ee00c0ffee00-lock-', undefined, {
          mode: 'ephemeral-sequential',
          parents: true,
        }),
      )
      await stage.until(b.sync())
      assert.equal((await stage.until(b.requestRelease('/c'))).length, 1)
      await stage.until(a.sync())
      assert.equal(new TextDecoder().decode((await a.getData(curators)).data), '__REVOKE__')
      for (const data of [undefined, new Uint8Array(), new TextEncoder().encode('worker 7')]) {
        const name = '/k/c0ffee00c0ffee00c0ffee00c0ffee00__lock__'
        const path = await stage.until(a.create(name, data, { mode: 'ephemeral-sequential', parents: true }))
        await stage.until(b.sync())
        assert.deepEqual(await stage.until(b.requestRelease('/k')), [])
        assert.equal((await a.exists(path))?.version, 0)
        await stage.until(a.delete(path))
      }
      const held = await stage.until(a.lock('/l'))
      const heard: ReleaseRequest[] = []
      held.onReleaseRequested((request) => heard.push(request))
      await stage.until(b.setData(held.path, new TextEncoder().encode('__REVOKE__')))
      await stage.within(100, () => assert.deepEqual([heard.length, heard[0]?.by.pid], [1, undefined]))
    })
  })
}
