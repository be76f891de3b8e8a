import assert from 'node:assert/strict'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import { type ClockBound, LogClock } from '../../../../lib/core/zab/log-clock.ts'

const hour = 3_600_000

describe('LogClock', () => {
  it("estimates the current time from the last log entry's timestamp and the local monotonic clock", () => {
    const clock = new LogClock(undefined)
    assert.equal(clock.at(zxidOf(1, 1), 0), 0)
    clock.note(zxidOf(1, 1), 5000, 700)
    assert.equal(clock.at(zxidOf(1, 9), 700 + hour), 5000 + hour)
    // The leader's clock runs slower, so the bound from the first entry would be too high by now.
    clock.note(zxidOf(1, 1), 5000 + hour - 3000, 700 + hour)
    assert.equal(clock.at(zxidOf(1, 9), 700 + hour), 5000 + hour - 3000)
  })

  it('ignores timestamps from other leader epochs when it estimates the current time', () => {
    const clock = new LogClock(undefined)
    clock.note(zxidOf(3, 1), 5000, 0)
    assert.equal(clock.at(zxidOf(4, 1), hour), 0)
    assert.equal(clock.at(zxidOf(2, 1), hour), 0)
  })

  it('persists its bound about once per second under load, and does not overestimate the time after a restart', () => {
    const clock = new LogClock(undefined)
    const stored: ClockBound[] = []
    for (let at = 0; at < 60_000; at += 10) {
      const bound = clock.note(zxidOf(1, 1), at + Math.floor(3 * Math.sin(at)), at)
      if (bound !== undefined) stored.push(bound)
    }
    assert.ok(stored.length <= 65, `${stored.length}`)
    const known = new LogClock(stored.at(-1)).at(zxidOf(1, 1), hour)
    assert.ok(known <= hour - 3 && known > hour - 300, `${known}`)
  })

  it('does not jump forward at a restart if the uptime ran faster than the process clock during a long term', () => {
    const clock = new LogClock(undefined)
    const uptimeAt = (now: number): number => now * 1.001
    let aheadOfUptimeMs = 0
    for (let now = 0; now <= 24 * hour; now += 7500) {
      const bound = clock.note(zxidOf(1, 1), now, now)
      if (bound !== undefined) aheadOfUptimeMs = now + bound.aheadMs - uptimeAt(now)
    }
    const known = new LogClock({ epoch: 1, aheadMs: aheadOfUptimeMs }).at(zxidOf(1, 1), uptimeAt(24 * hour))
    assert.ok(known <= 24 * hour && known > 24 * hour - 300, `${known - 24 * hour} ms ahead`)
  })
})
