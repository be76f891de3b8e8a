/** Tests that the watches of a lost session get every event in the next session, or else a `gap` event. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'
import { epochOf, zxidFrom } from '../../../lib/base/zxid.ts'
import { type Client, CREATOR_ALL_ACL, type WatchEvent } from '../../../lib/index.ts'
import type { CallFrame, ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { advanceUntil } from '../../support/until.ts'
import { testWith } from '../../support/with-fixture.ts'
import type { VirtualFleet } from './fleet.ts'
import { betweenSessions, connectMoving, coordOf, move, otherThan, startFleet, withWindow } from './moves.ts'

const test = testWith(() => startFleet({ limits: withWindow(2000) }))

function recorder(): { readonly lines: string[]; readonly listener: (event: WatchEvent) => void } {
  const lines: string[] = []
  return { lines, listener: ({ type, path }) => void lines.push(`${type} ${path}`) }
}

const numbered = (count: number): string[] => Array.from({ length: count }, (_, n) => `/${n}`)

const watchEach = (client: Client<string>, paths: string[], listener: (event: WatchEvent) => void): Promise<unknown> =>
  Promise.all(paths.map((path) => client.addWatch(path, 'persistent', listener)))

describe('a persistent watch without onGap', () => {
  it('gets the changes that its own member missed while the session was lost, and nothing else @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, durable: true, valueEncoding: 'json' })
    const [writer, other, reader] = ensemble.coords
    const { lines, listener } = recorder()
    await ensemble.until(writer.create('/price', 10))
    await ensemble.until(reader.sync())
    for (const path of ['/price', '/missing']) await ensemble.until(reader.addWatch(path, 'persistent', listener))
    const { session } = reader
    ensemble.partition([reader], [writer, other])
    await ensemble.advance(15_000)
    await ensemble.until(Promise.all([writer.setData('/price', 12), writer.delete('/price')]))
    ensemble.heal()
    await ensemble.until(reader.sync())
    assert.equal(session.state, 'lost')
    assert.deepEqual(lines, ['changed /price', 'deleted /price'])
  })

  test('is replayed with the identity of the lost session @slow', async (fleet) => {
    const remote = connectMoving(fleet)
    const { lines, listener } = recorder()
    const writer = otherThan(fleet, remote)
    for (const client of [writer, remote.client]) await fleet.until(client.addAuth('digest', 'ann:secret'))
    await fleet.until(remote.client.create('/private', '', { acl: CREATOR_ALL_ACL }))
    await fleet.until(remote.client.addWatch('/private', 'persistent', listener))
    await betweenSessions(fleet, remote, () => writer.setData('/private', 'new'))
    await fleet.until(remote.client.sync())
    assert.deepEqual(lines, ['changed /private'])
  })

  test('gets a gap event with its own path if the member no longer has the changes @slow', async (fleet) => {
    const remote = connectMoving(fleet)
    const { lines, listener } = recorder()
    await fleet.until(remote.client.namespace('/space').addWatch('/a', 'persistent-recursive', listener))
    await fleet.until(remote.client.exists('/one-shot', { watch: listener }))
    const writer = otherThan(fleet, remote)
    await betweenSessions(fleet, remote, () => Promise.all(numbered(2001).map((path) => writer.create(path))))
    await fleet.until(remote.client.sync())
    assert.deepEqual(lines, ['gap /a'])
  })

  for (const movesAt of [undefined, 'the first batch', 'the first event'])
    test(`is replayed once and in order with over 500 watches${movesAt ? `, if the session moves after ${movesAt}` : ''} @slow`, async (fleet) => {
      const paths = numbered(1200)
      const { lines, listener } = recorder()
      let isArmed = false
      const moveOnce = (): void => {
        if (isArmed) fleet.world.scheduler.schedule(0, () => move(fleet, remote))
        isArmed = false
      }
      const misspeak = (frame: CallFrame): CallFrame => {
        const last = frame.calls.findIndex((call) => call.kind === 'read' && 'isLast' in call.read && call.read.isLast)
        if (movesAt !== 'the first batch' || !isArmed || last < 0) return frame
        isArmed = false
        fleet.world.scheduler.schedule(20, () => move(fleet, remote))
        return { ...frame, calls: frame.calls.slice(0, last) }
      }
      const remote = connectMoving(fleet, { misspeak })
      await fleet.until(
        watchEach(remote.client, paths, (event) => {
          listener(event)
          if (movesAt === 'the first event') moveOnce()
        }),
      )
      const writer = otherThan(fleet, remote)
      await betweenSessions(fleet, remote, () => Promise.all(paths.map((path) => writer.create(path))))
      isArmed = movesAt !== undefined
      await fleet.until(remote.client.sync())
      assert.equal(isArmed, false)
      assert.deepEqual(
        lines,
        paths.map((path) => `created ${path}`),
      )
    })

  test('is replayed once if the session moves after events that are newer than the session', async (fleet) => {
    let phase: 'before' | 'opening' | 'replaying' | 'moved' = 'before'
    const misread = (frame: ItemFrame): ItemFrame => {
      if (phase === 'opening' && frame.items.some((item) => item.kind === 'state' && item.state === 'connected')) {
        phase = 'replaying'
        fleet.world.network.block(remote.process.name, remote.asked.name)
        void Promise.all(['/b', '/c'].map((path) => writer.create(path)))
        fleet.world.scheduler.schedule(50, () => fleet.world.network.heal())
      }
      const reply = frame.items.findIndex(({ kind }) => kind === 'reply')
      if (phase !== 'replaying' || reply < 0) return frame
      phase = 'moved'
      fleet.world.scheduler.schedule(0, () => move(fleet, remote))
      return { ...frame, items: frame.items.slice(0, reply), zxid: 0n }
    }
    const remote = connectMoving(fleet, { misread })
    const { lines, listener } = recorder()
    await fleet.until(remote.client.addWatch('/', 'persistent-recursive', listener))
    const writer = otherThan(fleet, remote)
    await betweenSessions(fleet, remote, () => writer.create('/a'))
    phase = 'opening'
    await fleet.advance(5000)
    assert.deepEqual([phase, lines], ['moved', ['created /a', 'created /b', 'created /c']])
  })

  it('gets a gap and stays active if the member first rejects the last batch of watches @slow', async () => {
    const paths = numbered(600)
    const { lines, listener } = recorder()
    const misspeak = (frame: CallFrame): CallFrame => ({
      ...frame,
      calls: frame.calls.map((call) => {
        if (call.kind !== 'read' || call.read.type !== 'resumeWatches' || call.read.isLast !== true) return call
        const exists = Array.from({ length: 1000 }, (_, n) => `/extra-${n}`)
        return { ...call, read: { ...call.read, watched: { ...call.read.watched, exists } } }
      }),
    })
    await using fleet = await startFleet({ limits: { session: { ...defaultLimits.session, watchesMax: 1000 } } })
    const remote = connectMoving(fleet, { misspeak })
    await fleet.until(watchEach(remote.client, paths, listener))
    await betweenSessions(fleet, remote, () => {})
    await fleet.until(remote.client.sync())
    await fleet.advance(2000)
    assert.ok(lines.includes('gap /0'))
    lines.length = 0
    await fleet.until(remote.client.create('/0'))
    assert.deepEqual(lines, ['created /0'])
  })

  describe('whose session is lost within a transaction', () => {
    const events = ['created /a', 'changed /a', 'changed /a', 'created /b']

    /** Cuts the connection after each of `counts` further events, and lets the session expire each time. */
    async function interrupted(fleet: VirtualFleet, counts: readonly number[]): Promise<string[][]> {
      const left = [...counts]
      let isArmed = true
      const misread = (frame: ItemFrame): ItemFrame => {
        const first = frame.items.findIndex((item) => item.kind === 'event')
        const count = isArmed && first >= 0 ? left.shift() : undefined
        if (count === undefined) return frame
        isArmed = false
        fleet.isolate(remote)
        return { ...frame, items: frame.items.slice(0, first + count), zxid: 0n }
      }
      const remote = connectMoving(fleet, { misread })
      const [persistent, oneShot] = [recorder(), recorder()]
      await fleet.until(remote.client.addWatch('/', 'persistent-recursive', persistent.listener))
      for (const path of ['/a', '/b']) await fleet.until(remote.client.exists(path, { watch: oneShot.listener }))
      const writer = otherThan(fleet, remote)
      const change = { type: 'setData', path: '/a', data: '' } as const
      await fleet.until(writer.multi([{ type: 'create', path: '/a' }, change, change, { type: 'create', path: '/b' }]))
      await fleet.until(writer.delete('/b'))
      for (const _ of counts) {
        await advanceUntil(fleet, () => !isArmed, 'the connection is cut')
        await betweenSessions(fleet, remote, () => {})
        isArmed = true
      }
      await fleet.until(remote.client.sync())
      assert.deepEqual(left, [])
      return [persistent.lines, oneShot.lines]
    }

    for (const counts of [[1], [2], [3], [4], [2, 1]])
      test(`gets each event once, if its sessions end after ${counts.join(' and ')} of them`, async (fleet) => {
        assert.deepEqual(await interrupted(fleet, counts), [
          [...events, 'deleted /b'],
          ['created /a', 'created /b'],
        ])
      })

    test('gets a gap instead of repeated events if the next session is lost during its replay', async (fleet) => {
      const [lines] = await interrupted(fleet, [1, 3])
      assert.deepEqual(lines, [...events.slice(0, 3), 'gap /'])
    })
  })

  it('gets a gap if its read-only client resumes it without a quorum, and a snapshot follows @slow', async () => {
    const limits = { tail: { ...defaultLimits.tail, entries: 5 } }
    await using fleet = await startFleet({ limits, join: { readOnly: true } })
    const [writer, , behind] = fleet.machines as [Machine, Machine, Machine]
    const { lines, listener } = recorder()
    await fleet.until(coordOf(behind).addWatch('/a', 'persistent', listener))
    fleet.separate(behind)
    await fleet.advance(15_000)
    for (const path of numbered(20)) await fleet.until(coordOf(writer).create(path))
    assert.deepEqual(lines, [])
    fleet.world.network.heal()
    await fleet.until(coordOf(behind).sync())
    assert.deepEqual(lines, ['gap /a'])
  })

  test('gets a gap if its member did not name the ensemble', async (fleet) => {
    const misread = (frame: ItemFrame): ItemFrame => ({
      ...frame,
      items: frame.items.map((item) => (item.kind === 'state' ? { ...item, ensemble: undefined } : item)),
    })
    const remote = connectMoving(fleet, { misread })
    const { lines, listener } = recorder()
    await fleet.until(remote.client.addWatch('/a', 'persistent', listener))
    await betweenSessions(fleet, remote, () => otherThan(fleet, remote).create('/a'))
    await fleet.until(remote.client.sync())
    assert.deepEqual(lines, ['gap /a'])
  })
})

describe('a client whose ensemble is replaced by one with the same zxids', () => {
  it('gets a gap in its persistent watches, streams and subscriptions, and its one-shot watches fire @slow', async () => {
    await using fleet = await startFleet({ members: 1 })
    const remote = connectMoving(fleet, { sessionTimeoutMs: 1000 })
    const { client } = remote
    const { lines, listener } = recorder()
    const fill = async (value: string): Promise<number> => {
      const coord = coordOf(fleet.machine)
      await coord.create('/price', value)
      await coord.topic('/news').publish(value)
      return epochOf(zxidFrom((await coord.getData('/price')).stat.mzxid))
    }
    const epoch = await fleet.until(fill('old'))
    await fleet.until(client.addWatch('/price', 'persistent', listener))
    await fleet.until(client.getData('/price', { watch: ({ type }) => void lines.push(`one-shot ${type}`) }))
    await fleet.until(client.topic('/news').subscribe(() => {}, { onGap: () => void lines.push('topic gap') }))
    const stream = client.watch('/price')
    while ((await fleet.until(stream.next())).value?.type !== 'synced');
    fleet.isolate(remote)
    fleet.crash(fleet.machine)
    await fleet.until(fleet.startMember(fleet.machine))
    assert.equal(await fleet.until(fill('new')), epoch)
    await betweenSessions(fleet, remote, () =>
      Promise.all(numbered(20).map((path) => coordOf(fleet.machine).create(path))),
    )
    assert.equal((await fleet.until(stream.next())).value?.type, 'gap')
    await fleet.advance(1000)
    assert.deepEqual(lines.toSorted(), ['changed /price', 'gap /price', 'one-shot changed', 'topic gap'])
  })
})
