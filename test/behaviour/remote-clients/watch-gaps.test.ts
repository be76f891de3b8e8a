/** Tests that `onGap` reports every loss of a persistent watch's events, and nothing else. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { testWith } from '../../support/with-fixture.ts'
import type { RemoteOptions, VirtualFleet } from './fleet.ts'
import { betweenSessions, connectMoving, coordOf, missing, otherThan, startFleet, withWindow } from './moves.ts'

const test = testWith(() => startFleet({ limits: withWindow(4) }))

/** Watches a subtree, and returns a function that takes the changed paths and gaps so far. */
async function watch(client: Client<string>, path = '/'): Promise<() => string[]> {
  const lines: string[] = []
  const onGap = (): void => void lines.push('gap')
  await client.addWatch(path, 'persistent-recursive', (event) => lines.push(event.path), { onGap })
  return () => lines.splice(0)
}

async function watching(fleet: VirtualFleet, options?: RemoteOptions) {
  const remote = connectMoving(fleet, options)
  const take = await fleet.until(watch(remote.client))
  const writer = otherThan(fleet, remote)
  const create = (...paths: string[]) => Promise.all(paths.map((path) => writer.create(path)))
  const settled = async (): Promise<string[]> => {
    await fleet.advance(100)
    await fleet.until(remote.client.sync())
    return take()
  }
  return { remote, create, settled }
}

describe('the onGap option of addWatch', () => {
  test('is called after a move only if the missed changes exceed the window', async (fleet) => {
    const { remote, create, settled } = await watching(fleet)
    await missing(fleet, remote, () => create('/a', '/b'))
    assert.deepEqual(await settled(), ['/a', '/b'])
    await missing(fleet, remote, () => create('/1', '/2', '/3', '/4', '/5'))
    assert.deepEqual(await settled(), ['gap'])
    await fleet.until(create('/c'))
    assert.deepEqual(await settled(), ['/c'])
  })

  test('is called after a move to a server that cannot replay, such as ZooKeeper', async (fleet) => {
    const misspeak: RemoteOptions['misspeak'] = (frame) => ({
      ...frame,
      calls: frame.calls.map((call) =>
        call.kind === 'read' ? { ...call, read: { ...call.read, isLast: undefined } } : call,
      ),
    })
    const { remote, create, settled } = await watching(fleet, { misspeak })
    await missing(fleet, remote, () => create('/a'))
    assert.deepEqual(await settled(), ['gap'])
  })

  test('is called in the next session only if the missed changes exceed the window', async (fleet) => {
    const { remote, create, settled } = await watching(fleet)
    await betweenSessions(fleet, remote, () => create('/a', '/b'))
    assert.deepEqual(await settled(), ['/a', '/b'])
    await betweenSessions(fleet, remote, () => create('/1', '/2', '/3', '/4', '/5'))
    assert.deepEqual(await settled(), ['gap'])
    await fleet.until(create('/c'))
    assert.deepEqual(await settled(), ['/c'])
  })

  test('is called again when the next session can set a watch that its member rejected at first', async (fleet) => {
    let isFull = false
    const misread = (frame: ItemFrame): ItemFrame => ({
      ...frame,
      items: frame.items.map((item) =>
        isFull && item.kind === 'reply' ? { ...item, result: { type: 'error', code: 'COORD_THROTTLED' } } : item,
      ),
    })
    const { remote, settled } = await watching(fleet, { misread })
    isFull = true
    fleet.world.expireSession(remote.client.session.id)
    await fleet.advance(3500)
    isFull = false
    await fleet.advance(3000)
    assert.deepEqual(await settled(), ['gap', 'gap'])
  })

  for (const isLost of [false, true])
    test(`is called if a repeated addWatch misses a later write, in ${isLost ? 'the next' : 'the same'} session`, async (fleet) => {
      const remote = connectMoving(fleet)
      const { client } = remote
      await fleet.until(client.sync())
      let added: Promise<() => string[]> | undefined
      await missing(fleet, remote, async () => {
        added = watch(client)
        client.create('/a').catch(() => {})
        await fleet.sleep(50)
        if (isLost) fleet.world.expireSession(client.session.id)
      })
      const take = await fleet.until(added as Promise<() => string[]>)
      await fleet.until(client.sync())
      assert.deepEqual(take(), ['gap'])
    })

  test('is not called for a removed watch or a closed namespace', async (fleet) => {
    const remote = connectMoving(fleet)
    const { client } = remote
    const called: string[] = []
    const listener = (): void => {}
    const space = client.namespace('/space')
    for (const path of ['/kept', '/removed'])
      await fleet.until(client.addWatch(path, 'persistent', listener, { onGap: () => called.push(path) }))
    await fleet.until(space.addWatch('/', 'persistent', listener, { onGap: () => called.push('/space') }))
    await fleet.until(Promise.all([client.removeWatches('/removed'), space.close()]))
    const writer = otherThan(fleet, remote)
    await betweenSessions(fleet, remote, () => Promise.all([1, 2, 3, 4, 5].map((n) => writer.create(`/${n}`))))
    await fleet.until(client.sync())
    assert.deepEqual(called, ['/kept'])
  })

  test('must be a function', async (fleet) => {
    const added = coordOf(fleet.machine).addWatch('/', 'persistent', () => {}, { onGap: true as never })
    await assert.rejects(added, { name: 'TypeError', message: 'onGap must be a function' })
  })

  it('is called for every session of a member that catches up from a snapshot @slow', async () => {
    await using fleet = await startFleet({ limits: { tail: { ...defaultLimits.tail, entries: 5 } } })
    const { remote, create, settled } = await watching(fleet)
    const behind = remote.asked
    const takeOwn = await fleet.until(watch(coordOf(behind)))
    const sessions = [remote.client.session.id, coordOf(behind).session.id]
    // The client cannot move, because it reaches no other member.
    fleet.separate(
      remote.process,
      fleet.machines.filter((machine) => machine !== behind),
    )
    fleet.separate(behind)
    for (const { process } of fleet.machines)
      if (process !== behind.process) fleet.world.network.reset(process, behind.process)
    for (let index = 0; index < 20; index += 1) await fleet.until(create(`/${index}`))
    fleet.world.network.heal()
    await fleet.until(coordOf(behind).sync())
    for (const lines of [takeOwn(), await settled()]) assert.deepEqual([lines[0], lines.lastIndexOf('gap')], ['gap', 0])
    assert.deepEqual([remote.client.session.id, coordOf(behind).session.id], sessions)
  })
})
