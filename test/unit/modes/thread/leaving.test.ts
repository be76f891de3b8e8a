/** A member in a thread calls `leave` itself, with a timeout that must keep the application's call within its limit. */
import assert from 'node:assert/strict'
import { Shutdown } from '../../../../lib/api/closing/shutdown.ts'
import { Departure } from '../../../../lib/coord/departure.ts'

/** Returns the timeout that reaches the thread after `usedMs` of running work. */
async function threadTimeoutOf(voters: number, timeoutMs: number, usedMs: number): Promise<unknown> {
  let now = 0
  const clock = { now: () => now, setTimer: () => ({ cancel() {} }) }
  let passed: number | undefined
  const done = async (): Promise<void> => {}
  const members = [0, 1, 2].map((id) => ({ id, voter: id < voters }))
  const proxy = {
    quorumDeparted: () => new Promise(() => {}),
    relinked: done,
    request: done,
    handOver: done,
    async close(ms: number) {
      passed = ms
    },
  }
  const shutdown = new Shutdown(clock as never)
  const departure = new Departure({ member: { id: 0, members }, drainClients: done } as never, proxy as never, shutdown)
  departure.planToLeave(timeoutMs)
  shutdown.begin(timeoutMs)
  now += usedMs
  await departure.run(done())
  return passed
}

describe('leave() with a member in a thread', () => {
  for (const [timeoutMs, usedMs] of [
    [2000, 0],
    [2000, 2000],
    [8000, 0],
    [8000, 6000],
    [20_000, 1000],
  ] as const) {
    const extraMs = Math.min(timeoutMs, 5000)
    it(`gives the only voter exactly the time that is left after ${usedMs} of ${timeoutMs} ms`, async () => {
      const ms = Number(await threadTimeoutOf(1, timeoutMs, usedMs))
      assert.equal(usedMs + ms + Math.min(ms, 5000), timeoutMs + extraMs)
    })

    it(`gives one of three voters the whole time for leaving after ${usedMs} of ${timeoutMs} ms`, async () => {
      assert.equal(await threadTimeoutOf(3, timeoutMs, usedMs), Math.max(timeoutMs - usedMs, extraMs))
    })
  }
})
