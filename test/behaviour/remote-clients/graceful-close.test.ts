/** Tests that a closing member answers the calls that it has accepted from remote clients. */
import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import type { RemoteProcess, VirtualFleet } from './fleet.ts'
import { coordOf, startFleet } from './moves.ts'

const test = testWith(() => startFleet({ delayMs: { min: 1, max: 4 } }))

/** Pipelines a read and a write every millisecond, and resolves with the reads that saw a wrong version. */
async function readAndWrite(fleet: VirtualFleet, { client }: RemoteProcess<string>, path: string): Promise<number[]> {
  const wrong: number[] = []
  const calls: Promise<unknown>[] = []
  for (let version = 0; version < 60; version += 1) {
    calls.push(client.getData(path).then(({ stat }) => stat.version === version || wrong.push(version)))
    calls.push(client.setData(path, ''))
    await fleet.sleep(1)
  }
  await Promise.all(calls)
  return wrong
}

/** Connects a client to the member with this role. */
async function connectTo(fleet: VirtualFleet, role: string, path: string): Promise<RemoteProcess<string>> {
  for (;;) {
    const remote = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(remote.client.sync())
    if (coordOf(remote.asked).member.role !== role) await fleet.until(remote.client.close())
    else return fleet.until(remote.client.create(path).then(() => remote))
  }
}

describe('a member that closes while it serves remote clients', () => {
  for (const role of ['leader', 'follower'])
    for (const how of ['close', 'leave'] as const)
      test(`keeps their calls in order if it is the ${role} and calls ${how} @slow`, async (fleet) => {
        const remote = await connectTo(fleet, role, '/n')
        const wrong = readAndWrite(fleet, remote, '/n')
        await fleet.advance(20)
        const since = fleet.now
        await fleet.until(coordOf(remote.asked)[how]())
        assert.ok(fleet.now - since < 200, `${fleet.now - since} ms`)
        assert.deepEqual(await fleet.until(wrong), [])
      })

  test('delivers replies that exceed the send window @slow', async (fleet) => {
    const remote = await connectTo(fleet, 'follower', '/n')
    const { client } = remote
    await fleet.until(client.setData('/n', 'x'.repeat(100_000)))
    const first = client.setData('/', '')
    const reads = Array.from({ length: 10 }, () => client.getData('/n'))
    const deleted = client.delete('/n')
    await fleet.advance(5)
    await fleet.until(coordOf(remote.asked).close())
    await fleet.until(Promise.all([first, ...reads, deleted]))
  })

  test('lets neither its shutdown nor other clients wait long for a client that stops reading @slow', async (fleet) => {
    const stalled = await connectTo(fleet, 'leader', '/stalled')
    const healthy = await connectTo(fleet, 'leader', '/healthy')
    const closing = coordOf(healthy.asked)
    fleet.world.network.block(stalled.asked.name, stalled.process.name)
    stalled.client.setData('/stalled', '').catch(() => {})
    const wrong = readAndWrite(fleet, healthy, '/healthy')
    await fleet.advance(20)
    const since = fleet.now
    const closed = closing.close()
    assert.deepEqual(await fleet.until(wrong), [])
    assert.ok(fleet.now - since < 500, `the other client waited for ${fleet.now - since} ms`)
    await fleet.until(closed)
    assert.ok(fleet.now - since < 1200, `closing took ${fleet.now - since} ms`)
    // The other half of the timeout was left for the hand-over.
    await fleet.advance(50)
    assert.ok(fleet.machines.some(({ coord }) => coord !== closing && coord?.member.role === 'leader'))
  })

  test('waits two seconds for a client that stops reading, however long its session timeout is', async (fleet) => {
    const stalled = fleet.connect<string>({ valueEncoding: 'utf8', sessionTimeoutMs: 120_000 })
    await fleet.until(stalled.client.sync())
    fleet.world.network.block(stalled.asked.name, stalled.process.name)
    stalled.client.setData('/', '').catch(() => {})
    await fleet.advance(20)
    const since = fleet.now
    await fleet.until(coordOf(stalled.asked).close({ timeoutMs: 60_000 }))
    assert.ok(fleet.now - since >= 2000 && fleet.now - since < 2200, `closing took ${fleet.now - since} ms`)
  })

  test('does not wait for an idle client', async (fleet) => {
    const remote = await connectTo(fleet, 'follower', '/n')
    await fleet.advance(2000)
    fleet.isolate(remote)
    const since = fleet.now
    await fleet.until(coordOf(remote.asked).close())
    assert.ok(fleet.now - since < 200, `${fleet.now - since} ms`)
  })

  it('can replay their events after its restart, even if a checkpoint becomes due while it closes @slow', async () => {
    await using fleet = await startFleet({ members: 1, durable: true, limits: { checkpointEntries: 10 } })
    const [watcher, stalled] = [await connectTo(fleet, 'leader', '/n'), await connectTo(fleet, 'leader', '/m')]
    const paths: string[] = []
    await fleet.until(watcher.client.addWatch('/m', 'persistent-recursive', ({ path }) => paths.push(path)))
    // This session writes after the member has disconnected the watcher, while it waits for the stalled client.
    const { door } = coordOf(fleet.machine).hosting
    const late = door.open({ timeoutMs: 10_000, requestTimeoutMs: 10_000 }, () => {})
    fleet.world.network.block(fleet.machine.name, stalled.process.name)
    stalled.client.sync().catch(() => {})
    await fleet.advance(10)
    const closed = coordOf(fleet.machine).close()
    await fleet.advance(100)
    const created = Array.from({ length: 30 }, (_, index) => `/m/${index}`)
    for (const [id, path] of created.entries())
      late.call({ kind: 'write', id, operation: { type: 'create', path, data: undefined, mode: 'persistent' } })
    await fleet.until(closed)
    fleet.crash(fleet.machine)
    fleet.world.network.heal()
    await fleet.until(fleet.startMember(fleet.machine))
    await fleet.until(watcher.client.sync())
    assert.deepEqual(paths, created)
  })
})
