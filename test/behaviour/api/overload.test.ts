import assert from 'node:assert/strict'
import type { CoordError } from 'embedded-coord'
import { joinEnsemble } from '../modes/mode.ts'

const outstandingCallsMax = 65_536

describe("calls beyond a session's limit of outstanding calls @slow", () => {
  it('are rejected with COORD_THROTTLED, and only the accepted calls are applied', async () => {
    await using coord = await joinEnsemble({ requestTimeoutMs: 600_000, sessionTimeoutMs: 600_000 })
    await coord.create('/counted')
    const calls = Array.from({ length: outstandingCallsMax + 2_000 }, () => coord.setData('/counted', undefined))
    const refusals = (await Promise.allSettled(calls)).flatMap((result) =>
      result.status === 'rejected' ? [(result.reason as CoordError).code] : [],
    )
    assert.deepEqual([...new Set(refusals)], ['COORD_THROTTLED'])
    assert.equal((await coord.exists('/counted'))?.version, calls.length - refusals.length)
    assert.ok(refusals.length <= 2_000, `${refusals.length} refusals`)
  })
})
