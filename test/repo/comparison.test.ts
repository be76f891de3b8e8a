/** The rules by which the comparison of releases calls an outcome worse. */
import assert from 'node:assert/strict'
import { changesBetween, confirm, isRegression } from '../comparison/differences.ts'
import type { Outcome } from '../comparison/scenario.ts'

/** Each list has a build's outcomes by interleaving. The last outcome repeats. */
async function isWorse(olds: Outcome[], news: Outcome[]): Promise<boolean> {
  const rerun = (outcomes: Outcome[]) => async (index: number) => outcomes[index] ?? outcomes.at(-1)!
  const suspects = changesBetween(olds[0]!, news[0]!).filter(isRegression)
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
  'another error code': [results('COORD_TIMEOUT'), results('COORD_CLOSED'), true],
  'another value': [results('ok: true'), results('ok: false'), true],
  'a call that now succeeds': [results('COORD_TIMEOUT'), results('ok'), false],
  'a new warning': [[{ warnings: [] }], [{ warnings: ['COORD_WARN_RETRYING'] }], true],
  'a warning that is gone': [[{ warnings: ['COORD_WARN_RETRYING'] }], [{ warnings: [] }], false],
}

describe('the comparison of releases', () => {
  for (const [title, [olds, news, expected]] of Object.entries(cases))
    it(`${expected ? 'reports' : 'ignores'} ${title}`, async () => assert.equal(await isWorse(olds, news), expected))
})
