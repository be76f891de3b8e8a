/** Tests that watches receive the same events whether or not their session moves. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import type { WatchEvent } from '../../../lib/index.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { resumedPerTurn } from '../../../lib/runtime/sessions/watch-resumption.ts'
import { testWith } from '../../support/with-fixture.ts'
import type { RemoteOptions, VirtualFleet } from './fleet.ts'
import { connectMoving, coordOf, missing, move, otherThan, startFleet, withWindow } from './moves.ts'

const test = testWith(() => startFleet())

/** Sets one watch of each kind, and returns the list to which their events are appended. */
async function watchAll(client: Client<string>): Promise<string[]> {
  const lines: string[] = []
  const by = (name: string) => (event: WatchEvent) => lines.push(`${name} ${event.type} ${event.path} ${event.zxid}`)
  await Promise.all([
    client.sync(),
    client.getData('/t/a', { watch: by('data') }),
    client.exists('/t/brief', { watch: by('exists') }),
    client.getChildren('/t', { watch: by('children') }),
    client.addWatch('/t', 'persistent', by('persistent')),
    client.addWatch('/t', 'persistent-recursive', by('recursive')),
  ])
  return lines
}

/** Connects a client that will move, and sets the same watches on a member's own session, which never moves. */
async function watchers(fleet: VirtualFleet, options: RemoteOptions = {}) {
  const remote = connectMoving(fleet, options)
  await fleet.until(remote.client.create('/t/a', '', { parents: true }))
  const writer = otherThan(fleet, remote)
  const [moved, stayed] = await fleet.until(Promise.all([watchAll(remote.client), watchAll(writer)]))
  const assertSame = async (count: number): Promise<void> => {
    await fleet.until(Promise.all([remote.client.sync(), writer.sync()]))
    assert.deepEqual(moved, stayed)
    assert.equal(moved.length, count)
  }
  return { remote, writer, moved, assertSame }
}

const change = (writer: Client<string>): Promise<unknown> =>
  Promise.all([
    writer.create('/t/brief'),
    writer.setData('/t/a', '1'),
    writer.delete('/t/brief'),
    writer.setData('/t/a', '2'),
  ])
const eventsOfChange = 9

describe('the watches of a session that moves', () => {
  test('WA-10, differs: receive every missed event, in order', async (fleet) => {
    const { remote, writer, assertSame } = await watchers(fleet)
    await missing(fleet, remote, () => change(writer))
    await assertSame(eventsOfChange)
    // The one-shot watches are used up, even the one whose node came and went.
    assert.equal(coordOf(remote.asked).hosting.watchCount, 2 * (coordOf(remote.asked) === writer ? 2 : 1))
  })

  test('receive no event for a node that their session may not read', async (fleet) => {
    const { remote, writer, assertSame } = await watchers(fleet)
    const acl = [{ scheme: 'ip', id: '10.9.9.9', permissions: 'r' }]
    await missing(fleet, remote, () =>
      Promise.all([writer.create('/t/a/secret', '', { acl }), writer.delete('/t/a/secret')]),
    )
    await assertSame(0)
  })

  test('do not fire for a change that the read which set them has seen', async (fleet) => {
    // Only replies carry the position.
    const remote = connectMoving(fleet, { misread: (frame) => ({ ...frame, zxid: 0n }) })
    const events: WatchEvent[] = []
    await fleet.until(remote.client.create('/a'))
    await fleet.until(remote.client.getData('/a', { watch: (event) => events.push(event) }))
    move(fleet, remote)
    await fleet.until(remote.client.sync())
    assert.deepEqual(events, [])
  })

  for (const kept of [1, 2, 3])
    test(`receive each event once if connections break after every ${kept} events of a transaction`, async (fleet) => {
      let breaks = 0
      const misread = (frame: ItemFrame): ItemFrame => {
        const events = frame.items.filter(({ kind }) => kind === 'event')
        if (events.length <= kept * (breaks + 1)) return frame
        breaks += 1
        move(fleet, remote)
        const items = frame.items.slice(0, frame.items.indexOf(events[kept * breaks] as never))
        return { ...frame, items, zxid: 0n }
      }
      const { remote, writer, assertSame } = await watchers(fleet, { misread })
      const again = { type: 'setData', path: '/t/a', data: '' } as const
      await fleet.until(writer.multi([again, again, { type: 'create', path: '/t/b' }, again, again]))
      await fleet.advance(2000)
      await assertSame(8)
      assert.ok(breaks > 0)
    })

  test('include streams, which repeat no event of a transaction that spans several batches @slow', async (fleet) => {
    const remote = connectMoving(fleet)
    const paths = Array.from({ length: 600 }, (_, index) => `/t/${index}`)
    const streamed: string[] = []
    const follow = async (): Promise<void> => {
      for await (const event of remote.client.watch('/t', { recursive: true })) {
        if (event.type === 'synced')
          void remote.client.multi(['/t', ...paths].map((path) => ({ type: 'create', path })))
        else streamed.push('path' in event ? event.path : event.type)
        if (streamed.length === 100 || streamed.length === 300) move(fleet, remote)
        if (streamed.at(-1) === paths.at(-1)) return
      }
    }
    await fleet.until(follow())
    assert.deepEqual(streamed, ['/t', ...paths])
  })

  test('catch up over several turns while changes continue @slow', async (fleet) => {
    const { remote, writer, assertSame } = await watchers(fleet)
    const idle = Array.from({ length: 3 * resumedPerTurn }, (_, index) => `/idle/${index}`)
    await fleet.until(Promise.all(idle.map((path) => remote.client.exists(path, { watch: () => assert.fail(path) }))))
    const burst = () => Promise.all(Array.from({ length: 3 * resumedPerTurn }, () => writer.setData('/t/a', '')))
    await missing(fleet, remote, burst)
    for (let round = 0; round < 40; round += 1) await fleet.until(writer.setData('/t/a', ''))
    await assertSame(3 * resumedPerTurn + 41)
  })

  test('lose no event if a second move interrupts a replay of several turns @slow', async (fleet) => {
    let isArmed = false
    const misread = (frame: ItemFrame): ItemFrame => {
      if (!isArmed || !frame.items.some(({ kind }) => kind === 'event')) return frame
      isArmed = false
      move(fleet, remote)
      return frame
    }
    const { remote, writer, assertSame } = await watchers(fleet, { misread })
    const burst = () => Promise.all(Array.from({ length: 4 * resumedPerTurn }, () => writer.setData('/t/a', '')))
    await missing(fleet, remote, burst)
    isArmed = true
    for (let round = 0; round < 40; round += 1) await fleet.until(writer.setData('/t/a', ''))
    await assertSame(4 * resumedPerTurn + 41)
    assert.equal(remote.dials, 3)
  })

  test('are restored before a read and a write that follow the move @slow', async (fleet) => {
    const { remote } = await watchers(fleet)
    const { client } = remote
    const idle = Array.from({ length: 20 * resumedPerTurn }, (_, index) => `/idle/${index}`)
    await fleet.until(Promise.all(idle.map((path) => client.exists(path, { watch: () => {} }))))
    move(fleet, remote)
    const [{ data }] = await fleet.until(Promise.all([client.getData('/t/a'), client.setData('/t/a', 'later')]))
    assert.equal(data, '')
  })

  it('keep their position while unrelated changes overwrite the window', async () => {
    await using fleet = await startFleet({ limits: withWindow(40) })
    const { remote, writer, assertSame } = await watchers(fleet)
    for (let round = 0; round < 50; round += 1) await fleet.until(writer.setData('/', ''))
    await missing(fleet, remote, () => change(writer))
    await assertSame(eventsOfChange)
  })

  it('fall back to the state of their nodes beyond the window', async () => {
    await using fleet = await startFleet({ limits: withWindow(3) })
    const { remote, writer, moved } = await watchers(fleet)
    await missing(fleet, remote, () => change(writer))
    await fleet.until(remote.client.sync())
    const oneShot = moved.filter((line) => !/^(persistent|recursive)/.test(line)).map((line) => line.split(' ')[0])
    assert.deepEqual(oneShot, ['data', 'children'])
  })

  it('are replayed by a member that restarts from a checkpoint @slow', async () => {
    await using fleet = await startFleet({ members: 1, durable: true, limits: { checkpointEntries: 20 } })
    const remote = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(remote.client.create('/t/a', '', { parents: true }))
    const moved = await fleet.until(watchAll(remote.client))
    const writer = coordOf(fleet.machine)
    // All of this happens between two pings.
    for (let round = 0; round < 25; round += 1) await fleet.until(writer.setData('/', ''))
    await fleet.advance(50)
    fleet.world.network.block(fleet.machine.name, remote.process.name)
    await fleet.until(change(writer))
    move(fleet, remote)
    fleet.crash(fleet.machine)
    await fleet.until(fleet.startMember(fleet.machine))
    await fleet.until(remote.client.sync())
    assert.equal(moved.length, eventsOfChange, moved.join('\n'))
  })
})
