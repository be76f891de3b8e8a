import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('sticky workers with the same name', () => {
  it('divide the tasks, and each gets the retries of its own tasks', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
    const imports = ensemble.coords[0].workers<number>('/imports', { policy: 'sticky' })
    const runners: string[] = Array.from({ length: 30 }, () => '')
    for (const label of 'abc') {
      const starting = imports.work(
        async (file, run) => {
          runners[file] += label
          await ensemble.sleep(100 * file)
          if (run.failures === 0) throw new Error('the connection was reset')
        },
        { capacity: 30 },
      )
      const worker = await ensemble.until(starting)
      worker.on('failed', () => {})
    }
    await ensemble.advance(1000)
    for (const file of runners.keys()) await ensemble.until(imports.submit(file, { id: `file-${file}` }))
    await ensemble.advance(20_000)
    assert.deepEqual(new Set(runners), new Set(['aa', 'bb', 'cc']))
  })
})
