import assert from 'node:assert/strict'
import { VirtualFleet } from './fleet.ts'

/**
 * Returns the greatest age of a client's lease, in turns of its member's event loop, if each turn blocks for `turnMs`.
 * As in Node.js, a turn runs input and then deferred callbacks, and whatever those defer waits for the next turn. A
 * late timer needs two more turns, as with `SystemClock`.
 */
async function oldestLeaseIn(turnMs: number, seed: number): Promise<number> {
  await using fleet = await VirtualFleet.start({ members: 1, seed, durable: true, delayMs: { min: 1, max: 1 } })
  const clients = [fleet.connect().client, fleet.connect().client]
  await fleet.until(Promise.all(clients.map((client, index) => client.lock(`/lock-${index}`))))
  await fleet.advance(2000 + 130 * seed)
  const { process, disk } = fleet.machine
  const syncMs = 1.5
  disk.syncMs = () => syncMs
  const { clock } = process
  const [setTimer, defer] = [clock.setTimer.bind(clock), clock.defer.bind(clock)]
  const deferred: (() => void)[] = []
  clock.defer = (callback) => void deferred.push(callback)
  clock.setTimer = (ms, callback) => {
    // The virtual disk's timer stands for input.
    if (ms === syncMs) return setTimer(ms, callback)
    let run: (() => void) | undefined = callback
    const timer = setTimer(ms, () => clock.defer(() => clock.defer(() => run?.())))
    return {
      cancel: () => {
        run = undefined
        timer.cancel()
      },
    }
  }
  let oldestMs = 0
  for (let turn = 0; turn < 40; turn += 1) {
    process.pause(turnMs)
    await fleet.advance(turnMs + 0.01)
    for (const { session } of clients) oldestMs = Math.max(oldestMs, session.timeoutMs - session.leaseRemainingMs)
    for (const callback of deferred.splice(0)) defer(callback)
    await fleet.advance(0.01)
  }
  return oldestMs / turnMs
}

describe('a sole member that blocks in every turn of its event loop @slow', () => {
  for (const turnMs of [1100, 1500])
    it(`renews its clients' leases within five turns of ${turnMs} ms`, async () => {
      for (let seed = 1; seed <= 6; seed += 1) {
        const turns = await oldestLeaseIn(turnMs, seed)
        assert.ok(turns < 5, `seed ${seed}: ${turns} turns`)
      }
    })
})

describe('a late renewal of a lease', () => {
  it('reaches the client at once, although the member has just pinged it', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, durable: true })
    const { client } = fleet.connect()
    await fleet.until(client.lock('/lock'))
    await fleet.advance(3000)
    const { disk } = fleet.machine
    await fleet.until(
      new Promise<void>((resolve) => {
        disk.syncMs = () => {
          resolve()
          return 1100
        }
      }),
    )
    await fleet.advance(1090)
    const before = client.session.leaseRemainingMs
    await fleet.advance(20)
    assert.ok(client.session.leaseRemainingMs > before)
  })
})
