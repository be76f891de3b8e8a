import assert from 'node:assert/strict'
import { barrier, lock } from 'embedded-coord/recipes'
import { codeOf } from '../../support/outcomes.ts'
import { createTestEnsemble } from '../modes/mode.ts'

for (const caller of ['client', 'namespace', 'current session', 'separate session'] as const)
  describe(`removeWatches without a listener, on a ${caller}`, () => {
    it("removes the application's watches, and keeps those of recipes", async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [coord] = ensemble.coords
      const owner = caller === 'separate session' ? await coord.openSession() : coord
      const api = caller === 'namespace' ? coord.namespace('/') : caller === 'current session' ? coord.session : owner
      await barrier(owner, '/gate').set()
      const passed = barrier(owner, '/gate').wait()
      const held = await lock(owner, '/lock')
      await ensemble.advance(100)
      let events = 0
      for (const path of ['/gate', held.path]) {
        await api.exists(path, { watch: () => events++ })
        await api.removeWatches(path)
        assert.equal(await codeOf(api.removeWatches(path)), 'COORD_NO_WATCHER')
        await coord.delete(path)
      }
      await ensemble.until(passed)
      await ensemble.advance(100)
      assert.deepEqual({ events, held: held.held }, { events: 0, held: false })
    })
  })
