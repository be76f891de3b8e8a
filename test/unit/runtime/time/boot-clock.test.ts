import assert from 'node:assert/strict'
import { BootClock } from '../../../../lib/runtime/time/boot-clock.ts'

/**
 * A simulated Linux host. Its monotonic clock stops during a suspension, its uptime does not, and its wall clock can be
 * adjusted.
 */
class Host {
  monotonicMs = 5000.25
  bootMs = 71_234_567.8
  wallMs = 1_767_225_600_000
  uptimeReads = 0
  /** The resolution of the uptime. */
  grainMs = 10
  readonly clock: BootClock

  constructor(grainMs = 10) {
    this.grainMs = grainMs
    this.clock = new BootClock({
      monotonic: () => this.monotonicMs,
      wall: () => Math.floor(this.wallMs),
      uptime: () => {
        this.uptimeReads += 1
        return (Math.floor(this.bootMs / this.grainMs) * this.grainMs) / 1000
      },
    })
  }

  run(ms: number): void {
    this.monotonicMs += ms
    this.bootMs += ms
    this.wallMs += ms
  }

  suspend(ms: number): void {
    this.bootMs += ms
    this.wallMs += ms
  }
}

/** Returns how far the clock advances during an action. */
function passed(host: Host, happens: () => void): number {
  const before = host.clock.now()
  happens()
  return host.clock.now() - before
}

/** Asserts that the clock advances by at least `ms` and at most `ms + moreMs` during an action. */
function assertCounts(host: Host, { ms, moreMs = 25 }: { ms: number; moreMs?: number }, happens: () => void): void {
  const actual = passed(host, happens)
  assert.ok(actual >= ms - 1e-6 && actual <= ms + moreMs, `${actual}, not ${ms}`)
}

describe('the monotonic clock that includes system sleep (boot clock)', () => {
  it('advances by at least the full sleep duration on the first reading after wake-up', () => {
    for (const ms of [30, 1234.5, 4000, 86_400_000]) {
      const host = new Host()
      host.run(3.3)
      assertCounts(host, { ms }, () => host.suspend(ms))
      assertCounts(host, { ms: 10_000 }, () => host.run(10_000))
    }
  })

  it('does not mistake a wall clock adjustment for system sleep', () => {
    const host = new Host()
    for (const step of [3_600_000, -3_600_000, 56 * 365 * 86_400_000, -400, 20]) {
      assertCounts(host, { ms: 7, moreMs: 0.001 }, () => {
        host.wallMs += step
        host.run(7)
      })
    }
    assert.equal(host.clock.suspendedMs, 0)
  })

  it('detects system sleep even if the wall clock does not reflect it', () => {
    const host = new Host()
    assertCounts(host, { ms: 60_050 }, () => {
      host.suspend(60_000)
      host.wallMs -= 60_000
      host.run(50)
    })
  })

  it('detects system sleep that coincides with a wall clock adjustment', () => {
    const host = new Host()
    assertCounts(host, { ms: 9000 }, () => {
      host.suspend(9000)
      host.wallMs -= 3_600_000
    })
  })

  it('accumulates many short sleeps', () => {
    const host = new Host()
    const ms = passed(host, () => {
      for (let count = 0; count < 1000; count++) {
        host.suspend(4)
        host.run(60)
        host.clock.now()
      }
    })
    assert.ok(ms >= 64_000 - 25, `${ms}`)
  })

  it('matches the monotonic clock when the system never sleeps, at any uptime resolution', () => {
    for (const grainMs of [10, 1000]) {
      const host = new Host(grainMs)
      assertCounts(host, { ms: 20_000 * 13.37, moreMs: 0.01 }, () => {
        for (let count = 0; count < 20_000; count++) {
          host.run(13.37)
          host.clock.now()
        }
      })
    }
  })

  it('detects long sleeps when the uptime has whole-second resolution', () => {
    const host = new Host(1000)
    assertCounts(host, { ms: 5000, moreMs: 2500 }, () => host.suspend(5000))
  })

  it('does not mistake a change to whole seconds of uptime for system sleep', () => {
    const host = new Host()
    host.grainMs = 1000
    for (let count = 0; count < 50; count++) assertCounts(host, { ms: 60, moreMs: 0.01 }, () => host.run(60))
  })

  it('still detects system sleep after the system uptime jumps backwards', () => {
    const host = new Host()
    host.run(60)
    host.clock.now()
    host.bootMs -= 70_000_000
    host.run(60)
    host.clock.now()
    assertCounts(host, { ms: 4000 }, () => host.suspend(4000))
  })

  it('reads the system uptime infrequently', () => {
    const host = new Host()
    for (let count = 0; count < 10_000; count++) {
      host.run(0.1)
      host.clock.now()
    }
    assert.ok(host.uptimeReads <= 25, `${host.uptimeReads} times in a second`)
  })

  it('falls back to the monotonic clock if the uptime is unavailable', () => {
    let monotonicMs = 1
    const clock = new BootClock({ monotonic: () => monotonicMs, wall: () => 5, uptime: () => Number.NaN })
    monotonicMs = 1000
    assert.equal(clock.now(), 1000)
  })
})
