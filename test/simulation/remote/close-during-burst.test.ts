/** The default timeout of `close()` allows for the pacing of earlier writes, within a limit. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

const value = new Uint8Array(30_000)
const senders = ['leader', 'follower', 'distant client', 'client next to a member'] as const

/** Starts a sender and a bystander that each hold a lock, with a round trip of 600 ms. */
async function start(sender: (typeof senders)[number]) {
  const fleet = await VirtualFleet.start({
    members: sender === 'distant client' ? 1 : 3,
    delayMs: { min: 300, max: 300 },
  })
  const { network } = fleet.world
  const remote = fleet.connect()
  if (sender !== 'distant client')
    for (const { name } of fleet.machines) {
      network.delay(name, remote.process.name, { min: 0, max: 0 })
      network.delay(remote.process.name, name, { min: 0, max: 0 })
    }
  const coords = fleet.machines.map(({ coord }) => coord ?? assert.fail())
  const client = (coords.find(({ member }) => member.role === sender) ?? remote.client) as Client<unknown>
  const other = coords.find((coord) => coord !== client) ?? assert.fail()
  const [lock, otherLock] = await fleet.until(
    Promise.all([client.lock('/lock'), other.lock('/other'), client.create('/value')]),
  )
  const narrow = (): void => {
    const ends = [remote.process, ...fleet.machines]
    for (const from of ends) for (const to of ends) network.narrow(from.name, to.name, 250)
  }
  const closesWithin = async (ms: number, closed: Promise<void>): Promise<void> => {
    const since = fleet.now
    await fleet.until(closed)
    assert.ok(fleet.now - since <= ms + 10, `${fleet.now - since} ms`)
  }
  const dispose = (): Promise<void> => fleet[Symbol.asyncDispose]()
  return { fleet, remote, client, other, lock, otherLock, narrow, closesWithin, [Symbol.asyncDispose]: dispose }
}

/** Writes 9 MB, and resolves with the number of rejected writes. */
async function burst(client: Pick<Client<unknown>, 'setData'>): Promise<number> {
  const results = await Promise.allSettled(Array.from({ length: 300 }, () => client.setData('/value', value)))
  return results.filter(({ status }) => status === 'rejected').length
}

describe('close() during a burst @slow', () => {
  for (const sender of senders) {
    for (const variant of ['its own session', 'another session', 'its own session, with running work'])
      it(`completes the writes of a ${sender} on ${variant}, and releases its lock`, async () => {
        await using run = await start(sender)
        const { fleet, client } = run
        const writer = variant === 'another session' ? await fleet.until(client.namespace('/').openSession()) : client
        if (variant.endsWith('work')) {
          client.withLock('/work', () => fleet.sleep(3_000)).catch(() => {})
          await fleet.advance(3_000)
        }
        const rejected = burst(writer)
        await fleet.until(client.close())
        assert.equal(await fleet.until(rejected), 0)
        await fleet.advance(1_000)
        assert.equal(await fleet.until(run.other.exists(run.lock.path)), undefined)
      })

    it(`gives up after 7 s on the slow link of a ${sender}, and costs no other lock`, async () => {
      await using run = await start(sender)
      run.narrow()
      void burst(run.client)
      const closed = run.client.close()
      assert.equal(run.lock.held, false)
      await run.closesWithin(7_000, closed)
      await run.fleet.advance(15_000)
      assert.ok(run.otherLock.held)
    })
  }

  for (const call of ['first', 'second'])
    it(`does not extend the timeoutMs of a ${call} call`, async () => {
      await using run = await start('follower')
      void burst(run.client)
      if (call === 'second') void run.client.close()
      await run.closesWithin(2_000, run.client.close({ timeoutMs: 2_000 }))
    })

  it('gives up after 2 s without progress', async () => {
    await using run = await start('distant client')
    run.fleet.isolate(run.remote)
    void burst(run.client)
    await run.closesWithin(2_000, run.client.close())
  })
})
