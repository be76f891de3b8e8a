/** Tests how the member's thread reads the main thread's clock. */
import assert from 'node:assert/strict'
import { estimatedFromPulse, MainClock, pulse, pulseBytes } from '../../../../lib/modes/thread/main-clock.ts'
import type { Clock } from '../../../../lib/ports/clock.ts'
import { BootClock } from '../../../../lib/runtime/time/boot-clock.ts'
import { Random } from '../../../../lib/testing/random.ts'

/** Simulates a machine that can sleep. Its monotonic clock stops during sleep, while its uptime keeps running. */
function sleepyHost() {
  const host = { awakeMs: 0, asleepMs: 0 }
  const own = new BootClock({
    monotonic: () => host.awakeMs,
    wall: () => host.awakeMs + host.asleepMs,
    uptime: () => Math.floor((host.awakeMs + host.asleepMs) / 10) / 100,
  })
  let beat = (): void => {}
  const setTimer: Clock['setTimer'] = (_delayMs, callback) => {
    beat = callback
    return { cancel: () => {} }
  }
  const clock = { now: () => own.now(), setTimer } as Clock
  const memory = new SharedArrayBuffer(pulseBytes)
  pulse(memory, clock, 100, () => own.suspendedMs)
  return { host, own, memory, beat: () => beat(), seen: new MainClock(memory, () => host.awakeMs) }
}

describe("the worker thread's estimate of the main thread's clock", () => {
  it('is never ahead of the real value after system sleep, and catches up at the next heartbeat', () => {
    const random = new Random(1, 'host')
    const { host, own, beat, seen } = sleepyHost()
    for (let round = 0; round < 2_000; round += 1) {
      host.awakeMs += random.between(1, 200)
      if (random.chance(0.1)) host.asleepMs += random.between(20, 60_000)
      assert.ok(seen.now() <= own.now(), `round ${round}`)
      if (!random.chance(0.5)) continue
      beat()
      assert.ok(own.now() - seen.now() < 0.01, `round ${round}`)
    }
  })

  it('is never ahead of the real value when the two threads have different time origins, as on Bun and Deno', () => {
    const random = new Random(2, 'host')
    const { host, own, memory, beat } = sleepyHost()
    host.awakeMs = 5_000
    // As on Bun and Deno, the clock of the member's thread starts at zero with the thread.
    const seen = new MainClock(
      memory,
      estimatedFromPulse(memory, () => host.awakeMs - 5_000),
    )
    for (let round = 0; round < 2_000; round += 1) {
      if (random.chance(0.1)) host.asleepMs += random.between(20, 60_000)
      if (random.chance(0.5)) beat()
      host.awakeMs += random.between(1, 200)
      assert.ok(seen.now() <= own.now() + 0.01, `round ${round}`)
    }
    beat()
    seen.now()
    host.awakeMs += 500
    assert.ok(Math.abs(own.now() - seen.now()) < 0.01)
    assert.deepEqual([seen.hasTurned(501), seen.hasTurned(499)], [true, false])
  })

  it('reports whether the main event loop ran recently, ignoring a heartbeat with a future timestamp', () => {
    const { host, beat, seen } = sleepyHost()
    host.awakeMs = 1_000
    beat()
    host.awakeMs = 1_500
    assert.deepEqual([seen.hasTurned(500), seen.hasTurned(499)], [true, false])
    host.awakeMs = 900
    assert.equal(seen.hasTurned(500), false)
  })
})
