/** How the breadth benchmark selects its rows and reports them. `npm run bench -- breadth --smoke` runs the rows. */
import assert from 'node:assert/strict'
import { planOf, type Selection } from '../../../benchmarks/breadth/plan.ts'
import {
  type Breadth,
  originOf,
  readBreadth,
  remainingOf,
  resultsText,
  type Stored,
  writeBreadth,
} from '../../../benchmarks/breadth/results.ts'
import { rows } from '../../../benchmarks/breadth/rows/index.ts'
import { manualPage } from '../../../benchmarks/report/page-text.ts'
import { resultsFolder } from '../../../benchmarks/report/published.ts'
import { readResults } from '../../../benchmarks/report/write.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const planned = (selection: Partial<Selection>): string[] =>
  planOf(rows, { names: [], isStandard: false, isSmoke: false, vias: undefined, ...selection }).map(
    ({ row, size, vias }) => `${row.name} ${size} ${vias.join()}`,
  )

const resultOf = (name: string, ...ours: number[]): Stored => ({
  name,
  input: 'an input',
  via: 'share',
  peer: 'Redis',
  ours,
  theirs: [2, 3],
  commit: 'abc',
  machine: 'one',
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
    const cells = lines.slice(2, 5).map((line) => line.split(/[ |]+/).slice(1, 7).join(' '))
    assert.deepEqual(cells, ['9 – – 18 2 worst', '5 – – 10 2 bad', '0.5 – – 1 2 good'])
    assert.equal(lines.at(-1), 'The median of 3 ratios is 5, with 2 above 4, and 1 above 8.')
  })

  it('shows the last release and the floor as ratios to the peer, and compares only the rows that have both builds', () => {
    const release = { version: '0.14.0', ours: [20, 30], theirs: [4] }
    const lines = resultsText([{ ...resultOf('new', 6), release, floor: [1] }, resultOf('old', 1)]).split('\n')
    assert.deepEqual(lines[2]?.split(/[ |]+/).slice(1, 4), ['3', '5', '0.5'])
    assert.match(
      lines.at(-1) ?? '',
      /0.14.0 ran beside one row, and had a median of 5, with 1 above 4. This release has a median of 3, with 0/,
    )
  })

  it('replaces only the measured rows, and says how each part was measured', () => {
    using folder = new TempFolder()
    const storedAfter = (fresh: Breadth) => {
      writeBreadth(folder.path, ['good', 'bad'], fresh)
      return readBreadth(folder.path).map(({ name, ours }) => `${name} ${ours.join()}`)
    }
    assert.deepEqual(storedAfter(results), ['good 1', 'bad 10'])
    assert.deepEqual(storedAfter([{ ...resultOf('bad', 4, 5), machine: 'other', warmUpSeconds: 9 }]), [
      'good 1',
      'bad 4,5',
    ])
    assert.match(
      originOf(readBreadth(folder.path)),
      /one row with one start .* 8 rounds, on one; and one row .* 2 starts .* 9 s, on other/,
    )
  })

  it('continues with the worst rows that this machine has not measured in steady state', () => {
    const names = ['good', 'bad', 'worst', 'added']
    const stored = results.map((result) => (result.name === 'bad' ? { ...result, warmUpSeconds: 9 } : result))
    assert.deepEqual(remainingOf(names, stored, 'one'), ['added', 'worst', 'good'])
    assert.deepEqual(remainingOf(names, stored, 'other'), ['added', 'worst', 'bad', 'good'])
  })

  it('gives the manual the median and the worst rows', () => {
    const page = manualPage(readResults(resultsFolder), results, {})
    assert.match(page, /Across 3 operations.*\*\*5 times the CPU time.*`worst` \| Redis \| 9 \|\n\| `bad`/s)
  })
})
