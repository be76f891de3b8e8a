/** How the replicated comparison is selected and reported. `npm run bench -- replicated --smoke` runs it. */
import assert from 'node:assert/strict'
import { cpuFigure, operations } from '../../../benchmarks/replicated/results.ts'
import { settingsOf } from '../../../benchmarks/replicated/run.ts'
import { manualPage } from '../../../benchmarks/report/page-text.ts'
import { resultsFolder } from '../../../benchmarks/report/published.ts'
import { type Measured, readResults, writeResults } from '../../../benchmarks/report/write.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('the replicated comparison', () => {
  it('always measures our side, and rejects what it does not know', () => {
    const { names, sides } = settingsOf(['lock', '--sides', 'etcd'])
    assert.deepEqual([names, sides], [['lock'], ['ours', 'etcd']])
    assert.throws(() => settingsOf(['locks']), /unknown operation locks/)
    assert.throws(() => settingsOf(['--sides', 'consul']), /unknown side consul/)
    assert.throws(() => settingsOf(['--smoke', '--publish']), /cannot be combined/)
  })

  it('gives the manual the ratios of paired windows, from as many runs as it took', () => {
    using folder = new TempFolder()
    const published = readResults(resultsFolder)
    const measured = (setting: string, costs: Record<string, number[]>): Measured => ({
      ...(published['single'] as Measured),
      rows: Object.entries(costs).map(([contender, all]) => ({ setting, contender, figures: { [cpuFigure]: all } })),
    })
    writeResults(folder.path, operations, { idle: measured('', { 'embedded-coord': [6], Redis: [4] }) })
    writeResults(folder.path, operations, { lock: measured('light', { 'embedded-coord': [1, 2, 9], etcd: [2, 4, 3] }) })
    const table = [
      '|  | Our CPU time | Ratio to etcd | Ratio to Redis |',
      '| --- | --: | --: | --: |',
      '| Lock and release, light | 2 µs | 0.50 | – |',
      '| One idle second | 6 µs | – | 1.50 |',
      '\nThe guarantees still differ',
    ]
    assert.ok(manualPage(published, [], readResults(folder.path)).includes(table.join('\n')))
  })
})
