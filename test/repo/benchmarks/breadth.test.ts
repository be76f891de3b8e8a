/** How the breadth benchmark selects its rows and reports them. `npm run bench -- breadth --smoke` runs the rows. */
import assert from 'node:assert/strict'
import { planOf, type Selection } from '../../../benchmarks/breadth/plan.ts'
import { type Breadth, readBreadth, resultsText, writeBreadth } from '../../../benchmarks/breadth/results.ts'
import { rows } from '../../../benchmarks/breadth/rows/index.ts'
import { manualPage } from '../../../benchmarks/report/page-text.ts'
import { resultsFolder } from '../../../benchmarks/report/published.ts'
import { readResults } from '../../../benchmarks/report/write.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const planned = (selection: Partial<Selection>): string[] =>
  planOf(rows, { names: [], isStandard: false, isSmoke: false, vias: undefined, ...selection }).map(
    ({ row, size, vias }) => `${row.name} ${size} ${vias.join()}`,
  )

const resultOf = (name: string, ...ours: number[]): Breadth['results'][number] => ({
  name,
  input: 'an input',
  via: 'share',
  peer: 'Redis',
  ours,
  theirs: [2, 3],
  commit: 'abc',
})

const results = [resultOf('good', 1), resultOf('worst', 40, 18), resultOf('bad', 10)]

describe('the breadth benchmark', () => {
  it('runs both sizes through each interface that applies, or only the standard ones', () => {
    const names = ['kv-set', 'start']
    assert.deepEqual(planned({ names }), [
      'kv-set 4000 member,share,remote',
      'kv-set 100 member,share,remote',
      'start-up 30000 member',
      'start-up 100 member',
    ])
    assert.deepEqual(planned({ names, isStandard: true }), ['kv-set 4000 remote', 'start-up 30000 member'])
    assert.deepEqual(planned({ names, isSmoke: true, vias: ['share'] }), ['kv-set 100 share'])
    assert.equal(planned({ isStandard: true }).length, new Set(rows.map(({ name }) => name)).size)
  })

  it('rejects an unknown row or interface', () => {
    assert.throws(() => planned({ names: ['kv-se'] }), /unknown row kv-se/)
    assert.throws(() => planned({ vias: ['thread'] }), /unknown interface thread/)
  })

  it('prints the worst ratio of the cheapest starts first, and then a summary', () => {
    const lines = resultsText(results).split('\n')
    const cells = lines.slice(2, 5).map((line) => line.split(/[ |]+/).slice(1, 5).join(' '))
    assert.deepEqual(cells, ['9 18 2 worst', '5 10 2 bad', '0.5 1 2 good'])
    assert.equal(lines.at(-1), 'The median of 3 ratios is 5, with 2 above 4, and 1 above 8.')
  })

  it('replaces only the measured rows, and never mixes machines', () => {
    using folder = new TempFolder()
    const storedAfter = (machine: string, fresh: Breadth['results']) => {
      writeBreadth(folder.path, ['good', 'bad'], { machine, starts: 3, results: fresh })
      return readBreadth(folder.path)?.results.map(({ name, ours }) => `${name} ${ours.join()}`)
    }
    assert.deepEqual(storedAfter('one', results), ['good 1', 'bad 10'])
    assert.deepEqual(storedAfter('one', [resultOf('bad', 4)]), ['good 1', 'bad 4'])
    assert.deepEqual(storedAfter('other', [resultOf('bad', 5)]), ['bad 5'])
  })

  it('gives the manual the median and the worst rows', () => {
    const page = manualPage(readResults(resultsFolder), { machine: 'one', starts: 3, results })
    assert.match(page, /Across 3 operations.*\*\*5 times the CPU time.*`worst` \| Redis \| 9 \|\n\| `bad`/s)
  })
})
