/** The rules by which the comparison of releases reports a difference. */
import assert from 'node:assert/strict'
import { type Accepted, accept, changesBetween, confirm, isSignificant } from '../comparison/differences.ts'
import type { Outcome } from '../comparison/scenario.ts'

/** Each list has a build's outcomes by interleaving. The last outcome repeats. */
async function isReported(olds: Outcome[], news: Outcome[]): Promise<boolean> {
  const rerun = (outcomes: Outcome[]) => async (index: number) => outcomes[index] ?? outcomes.at(-1)!
  const suspects = changesBetween(olds[0]!, news[0]!).filter(isSignificant)
  return (await confirm(suspects, rerun(olds), rerun(news))).length > 0
}

const costs = (...all: number[]) => all.map((runs) => ({ costs: { runs } }))
const times = (close: number) => [{ times: { close } }]
const results = (call: string) => [{ results: { call } }]
const losses = (...all: boolean[]) => all.map((lost) => ({ violations: { lost } }))

const cases: Record<string, [Outcome[], Outcome[], boolean]> = {
  'a first repeat': [costs(0), costs(1), true],
  'a quarter more runs': [costs(100), costs(125), false],
  'more than a quarter more runs': [costs(100), costs(126), true],
  'a cost that one interleaving avoids': [costs(0), costs(1, 1, 1, 1, 0), false],
  'a cost that the old build has in one interleaving': [costs(0, 0, 0, 0, 1), costs(1), false],
  'an entry that the old build lacks': [[{}], costs(1), false],
  'work that is lost once': [losses(false), losses(true, false), true],
  'work that the old build loses too': [losses(false, true), losses(true), false],
  'a delay of 700 ms': [times(10), times(710), false],
  'a longer delay': [times(10), times(711), true],
  'a time that is 700 ms earlier': [times(710), times(10), false],
  'a much earlier time': [times(711), times(10), true],
  'work that only one interleaving keeps': [losses(true), losses(false, true), false],
  'another error code': [results('COORD_TIMEOUT'), results('COORD_CLOSED'), true],
  'another value': [results('ok: true'), results('ok: false'), true],
  'a call that now succeeds': [results('COORD_TIMEOUT'), results('ok'), true],
  'a new warning': [[{ warnings: [] }], [{ warnings: ['COORD_WARN_RETRYING'] }], true],
  'a warning that is gone': [[{ warnings: ['COORD_WARN_RETRYING'] }], [{ warnings: [] }], true],
}

describe('the comparison of releases', () => {
  for (const [title, [olds, news, expected]] of Object.entries(cases))
    it(`${expected ? 'reports' : 'ignores'} ${title}`, async () => assert.equal(await isReported(olds, news), expected))
})

describe('an accepted difference', () => {
  const entry: Accepted = {
    scenario: /^calls/,
    key: 'close',
    before: [0, 10],
    after: [900, 1000],
    scenariosMax: 1,
    reason: '',
  }
  const difference = { kind: 'times', key: 'close', before: 10, after: 900 } as const

  it('covers only values within both of its bounds', () => {
    for (const change of [{ before: 11 }, { after: 899 }, { after: 1001 }, { before: false }, { key: 'open' }])
      assert.equal(accept(new Map([[entry, 0]]), 'calls', { ...difference, ...change }), false)
  })

  it('covers only its scenarios, and a limited number of them', () => {
    const uses = new Map([[entry, 0]])
    assert.deepEqual(
      ['shutdowns', 'calls', 'calls'].map((title) => accept(uses, title, difference)),
      [false, true, false],
    )
  })
})
