import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../../lib/testing/index.ts'

describe('a schedule that catches up on missed runs', () => {
  it('yields a constant number of times per run @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    let runs = 0
    const start = () =>
      coord.schedule('tick', { everyMs: 100 }, () => void runs++, { missed: 'all' }).on('missed', () => {})
    const first = start()
    await ensemble.advance(200)
    await ensemble.until(first.close())
    await ensemble.advance(40_000)
    const { clock } = coord.hosting
    const setTimer = clock.setTimer.bind(clock)
    let yields = 0
    clock.setTimer = (ms, callback) => {
      yields += Number(ms === 0)
      return setTimer(ms, callback)
    }
    start()
    await ensemble.advance(10_000)
    assert.ok(runs >= 500 && yields < 2 * runs, `${yields} yields for ${runs} runs`)
  })
})
