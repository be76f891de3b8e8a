import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('a held lock', () => {
  it('is free for the next call once its confirmation was aborted, even in a busy turn', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const locks = await ensemble.until(Promise.all(Array.from({ length: 100 }, (_, index) => coord.lock(`/l${index}`))))
    const nodes = locks.map(async (lock) => {
      await assert.rejects(lock.confirm(AbortSignal.abort()), { name: 'AbortError' })
      return coord.exists(lock.path)
    })
    assert.equal((await ensemble.until(Promise.all(nodes))).filter(Boolean).length, 0)
  })

  for (const how of ['closes', 'is lost']) {
    it(`aborts its signal before another process acquires the lock when the session ${how}, despite a reply backlog @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3 })
      const [a, b, other] = ensemble.coords
      const paths = Array.from({ length: 200 }, (_, index) => `/l${index}`)
      const locks = await ensemble.until(Promise.all(paths.map((path) => a.lock(path))))
      const signals = locks.map(({ signal }) => signal)
      const aborted: number[] = []
      const next = [0, 100, 199].map(async (index) => {
        await b.lock(`/l${index}`)
        aborted.push(signals.filter((signal) => signal.aborted).length)
      })
      await ensemble.advance(100)
      assert.deepEqual(aborted, [])
      if (how === 'closes') {
        // Queue more replies than one turn of the event loop delivers.
        const answers = Array.from({ length: 300 }, () => a.exists('/'))
        await answers[100]
        void a.session.close()
        assert.ok(signals.every(({ aborted }) => aborted))
      } else {
        for (let index = 0; index < 100; index += 1) void a.addWatch('/', 'persistent', () => {})
        await ensemble.advance(100)
        ensemble.partition([a], [b, other])
      }
      await ensemble.until(Promise.all(next))
      assert.deepEqual(aborted, [200, 200, 200])
    })
  }
})
