import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('observers of one election @slow', () => {
  it('are all notified of every new leader', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const seen = Array.from({ length: 100 }, (): (string | undefined)[] => [])
    const elections = seen.map((leaders, index) =>
      a.elect('/one', {
        onElected: () => {},
        data: `${index}`,
        onLeader: (leader) => void (leader === undefined || leaders.push(leader.data)),
      }),
    )
    await ensemble.advance(1000)
    for (const first of elections.slice(0, 3)) {
      await ensemble.until(first.close())
      await ensemble.advance(100)
    }
    for (const leaders of seen.slice(3)) assert.deepEqual(leaders, ['0', '1', '2', '3'])
  })
})
