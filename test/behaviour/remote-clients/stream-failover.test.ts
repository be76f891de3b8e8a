/** Streams and topics of a remote client that fails over to another member, or to the next host of a shared member. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { VirtualFleet } from './fleet.ts'

const session = { ...defaultLimits.session, window: { changes: 80, bytes: 1_000_000 } }

async function subscribe(client: Client<string>, paths: readonly string[]): Promise<string[]> {
  const received: string[] = []
  const onGap = (): void => void received.push('gap')
  for (const path of paths) await client.topic(path).subscribe((message) => received.push(message), { onGap })
  return received
}

async function writeUnrelated(fleet: VirtualFleet, client: Client<string>, count: number): Promise<void> {
  await fleet.until(Promise.all(Array.from({ length: count }, (_, index) => client.create(`/n${index}`))))
}

describe('an idle subscription on a remote client', () => {
  it('loses no messages when its member crashes right after a burst of unrelated writes', async () => {
    await using fleet = await VirtualFleet.start({ limits: { session } })
    const subscriber = fleet.connect<string>({ valueEncoding: 'utf8' })
    const received = await fleet.until(subscribe(subscriber.client, ['/bans', '/pardons']))
    const { client: sender } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.advance(1_000)
    await writeUnrelated(fleet, sender, 300)
    await fleet.advance(5)
    fleet.isolate(subscriber)
    fleet.crash(subscriber.asked)
    const paths = ['/bans', '/bans', '/pardons', '/bans']
    for (const [index, path] of paths.entries()) await fleet.until(sender.topic(path).publish(`${index}`))
    fleet.world.network.heal()
    await fleet.advance(8_000)
    assert.deepEqual(received, ['0', '1', '2', '3'])
  })

  it('loses no messages when the only member restarts from a checkpoint', async () => {
    const limits = { checkpointEntries: 50, checkpointShare: 0 }
    await using fleet = await VirtualFleet.start({ members: 1, durable: true, limits })
    const subscriber = fleet.connect<string>({ valueEncoding: 'utf8' })
    const received = await fleet.until(subscribe(subscriber.client, ['/bans']))
    const { client: sender } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await writeUnrelated(fleet, sender, 200)
    await fleet.advance(1_000)
    fleet.isolate(subscriber)
    await fleet.until(sender.topic('/bans').publish('1'))
    fleet.crash(fleet.machine)
    await fleet.until(fleet.startMember(fleet.machine))
    for (const message of ['2', '3']) await fleet.until(sender.topic('/bans').publish(message))
    fleet.world.network.heal()
    await fleet.advance(8_000)
    assert.deepEqual(received, ['1', '2', '3'])
  })
})
