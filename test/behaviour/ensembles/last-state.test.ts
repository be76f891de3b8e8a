import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../lib/index.ts'
import { findLastState } from '../../../lib/runtime/store/last-state.ts'
import { memoryStorage } from '../../../lib/testing/memory-storage.ts'

describe('findLastState', () => {
  it('rejects a log with a gap, wherever it is', async () => {
    const storage = memoryStorage()
    const coord = await joinEnsemble({ storage })
    for (const path of ['/a', '/b', '/c']) await coord.create(path)
    await coord.close()
    const stored = await storage.open()
    await storage.close()
    assert.ok(findLastState(stored).state.tree.find('/c'))
    for (let missing = 0; missing < stored.records.length - 1; missing++) {
      const records = stored.records.toSpliced(missing, 1)
      assert.throws(() => findLastState({ ...stored, records }), { code: 'COORD_STORE_DAMAGED', message: /has a gap/ })
    }
  })
})
