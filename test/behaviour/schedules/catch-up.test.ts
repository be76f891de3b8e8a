import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'

describe('a schedule that catches up on missed runs', () => {
  it('warns that a long run delays the next ones, and skips none', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    let finish = () => {}
    const finished = new Promise<void>((resolve) => (finish = resolve))
    let runs = 0
    const warnings = await warningsDuring(async () => {
      ensemble.coords[0].schedule('tick', { everyMs: 1000 }, () => finished.then(() => void runs++), { missed: 'all' })
      await ensemble.advance(10_000)
      finish()
      await ensemble.advance(1000)
    })
    assert.ok(runs >= 10, `${runs} runs`)
    assert.match(warnings.join('\n'), /tick delayed /)
  })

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
