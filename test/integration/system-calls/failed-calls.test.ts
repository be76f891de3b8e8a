/** One failed system call loses nothing, ends no process, and leaves no successful backup incomplete. See README.md. */
import assert from 'node:assert/strict'
import { requireProgram, skipOrFail } from '../../support/requirements.ts'
import { type Fault, parse, sample, textOf } from './faults.ts'
import type { ScenarioName } from './scenarios.ts'
import { type Outcome, Sweep } from './sweep.ts'

const { RUNS = 40, START = 1, ONLY = '', FAULT } = process.env

/** The faults that once did harm, by scenario. Every run reaches them. */
const regressions: Readonly<Record<ScenarioName, Readonly<Record<string, string>>>> = {
  file: {
    'a used-up quota is named': 'first-start create d/* 1 EDQUOT',
    'a failed stat is not blamed on the path': 'restart stat d 1 EIO',
    'a failed fstat leaks no descriptor of the directory': 'first-start stat d 2 EIO',
    'a failed fstat leaks no descriptor of a segment': 'first-start stat d/journal-* 2 EIO',
  },
  'file-busy-pool': {},
  level: {
    'a log that cannot be read is kept': 'restart read d/*.log 1 EIO',
    'a log that cannot be opened is kept': 'restart open d/*.log 1 EACCES',
    'a failed check for CURRENT starts no new database': 'restart stat d/CURRENT 2 EIO',
    'a rename of CURRENT that reports an error is undone': 'restart rename d/*.dbtmp 1 EIO after',
    'a new database survives a rename that reports an error': 'first-start rename d/*.dbtmp 2 EIO after',
    'a failed first commit is not called damage': 'first-start write d/*.log 1 ENOSPC',
  },
  sublevel: {
    'a torn commit loses no later write': 'close write d/*.log 1 ENOSPC short',
    'a torn put of the application loses no write': 'put write d/*.log 1 ENOSPC short',
    'a torn chained batch of the application loses no write': 'chained-batch write d/*.log 1 ENOSPC short',
    'a torn clear of the application loses no write': 'clear write d/*.log 1 ENOSPC short',
    'a failed sync closes the member': 'writes sync d/*.log 1 EIO',
  },
  'busy-sublevel': {},
  share: { 'a failed link leaves no socket': 'first-start link d/own-* 1 EIO' },
  thread: {},
  handover: {},
  takeover: {},
  'trio-file': {},
  'trio-level': {},
  export: { 'a used-up quota is named': 'backup write *.part 1 EDQUOT' },
  'cli-running': {
    'a failed cleanup does not end the application': 'backup unlink tmp/* 1 EIO fail 60000',
    'a brief lack of descriptors leaves no copy of the data':
      'backup open tmp/embedded-coord-*/snapshot 1 EMFILE fail 400',
  },
  'cli-store-file': {},
  'cli-store-level': {
    'a failed read of the copy leaves no incomplete backup': 'backup open tmp/*.log 1 EIO',
    'the error of a copy that does not open is named': 'backup create tmp/*/LOCK 1 EMFILE fail 60000',
  },
  'restore-file': {},
  'restore-level': {},
}

const describeOutcome = (fault: Fault, { problems, notes }: Outcome): string =>
  [`FAULT='${textOf(fault)}': ${problems.join(', ')}`, ...notes].join('\n    ')

describe('a failed system call', () => {
  let sweep: Sweep
  before(async function () {
    if (process.platform !== 'linux') skipOrFail(this, 'the shim needs Linux')
    requireProgram(this, 'cc', 'gcc')
    sweep = await Sweep.build()
  })
  after(() => sweep?.[Symbol.dispose]())

  for (const scenario of Object.keys(regressions) as ScenarioName[]) {
    for (const [title, text] of Object.entries(FAULT === undefined ? regressions[scenario] : { [FAULT]: FAULT }))
      it(`in ${scenario}: ${title}`, () => {
        const [outcome] = sweep.run(scenario, [parse(text)]) as [Outcome]
        assert.ok(outcome.problems.length === 0, describeOutcome(parse(text), outcome))
        assert.ok(outcome.hits > 0, 'the life did not reach the fault')
      })

    if (FAULT === undefined)
      it(`in ${scenario}: a sample of faults does no harm`, function () {
        this.timeout(this.timeout() * Math.ceil(Number(RUNS) / 40))
        const { sites, calls } = sweep.survey(scenario)
        const chosen = sites.filter(({ phase, op, glob }) => new RegExp(ONLY).test(`${phase} ${op} ${glob}`))
        const faults = sample(chosen, Number(RUNS), Number(START))
        const outcomes = sweep.run(scenario, faults)
        const reached = outcomes.filter(({ hits }) => hits > 0).length
        console.log(`      ${scenario}: ${sites.length} sites, ${faults.length} runs, ${reached} reached their fault`)
        const wrong = outcomes
          .map((outcome) =>
            outcome.calls > 10 * calls ? { ...outcome, problems: [...outcome.problems, 'spin'] } : outcome,
          )
          .flatMap((outcome, at) => (outcome.problems.length > 0 ? describeOutcome(faults[at] as Fault, outcome) : []))
        assert.ok(wrong.length === 0, wrong.join('\n'))
        assert.ok(reached > 0, 'no life reached its fault')
      })
  }
})
