import assert from 'node:assert/strict'
import { MemberAdapters } from '../../../../lib/join/member-adapters.ts'
import type { Storage } from '../../../../lib/ports/index.ts'
import { emptyStore } from '../../../../lib/runtime/store/member-store.ts'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'

describe("a member's view of a storage", () => {
  it('forwards nothing once it is closed, although a retry of the join uses the storage', async () => {
    const calls: string[] = []
    const noting =
      <T>(name: string, result: T) =>
      async () => {
        calls.push(name)
        return result
      }
    const storage: Storage = {
      durable: true,
      open: noting('open', emptyStore),
      readBack: noting('readBack', emptyStore),
      commit: noting('commit', undefined),
      close: noting('close', undefined),
    }
    const timedOut = new MemberAdapters().useStorage(storage, new SystemClock())
    await timedOut.close()
    const retry = new MemberAdapters().useStorage(storage, new SystemClock())
    await retry.open()
    for (const call of [() => timedOut.commit({}), () => timedOut.open(), async () => timedOut.readBack?.()])
      await assert.rejects(call, { code: 'COORD_CLOSED' })
    await retry.commit({})
    assert.deepEqual(calls, ['close', 'open', 'commit'])
  })
})
