/** Runs the lives of a job under the shim, several at a time. sweep.ts starts this program, and again after a crash. */
import fs from 'node:fs'
import { inspect } from 'node:util'
import { setProbing } from '../../../lib/system/thread-pool.ts'
import { blockPool } from '../../support/blocked-pool.ts'
import { Slot } from './faults.ts'
import { current, Life, Problem } from './life.ts'
import { scenarios } from './scenarios.ts'
import type { Job, Report } from './sweep.ts'

const root = process.cwd()
const { scenario, faults, lanes, programs }: Job = JSON.parse(fs.readFileSync('job', 'utf8'))
const report = (message: Report): void => fs.appendFileSync('reports', `${JSON.stringify(message)}\n`)

// An unhandled rejection arrives here too. The life carries on, so that its other checks still run.
process.on('uncaughtException', (error) => {
  const life = current.getStore()
  if (life === undefined) throw error
  life.problem('crash', inspect(error))
})

// On a loaded machine, probing the thread pool would take most of a life's time.
if (scenario === 'file-busy-pool') blockPool(`${root}/fifo-${process.pid}`)
else setProbing(false)
if (scenario === 'cli-running') process.env['TMPDIR'] = `${root}/0/tmp`

const waiting = faults.entries()

async function runLane(slot: Slot): Promise<void> {
  for (const [index, fault] of waiting) {
    report({ index })
    slot.reset(faults.length === 1)
    const life = new Life(slot, fault ?? undefined, fs.mkdtempSync(`${root}/safe-`), programs)
    await current.run(life, async () => {
      await scenarios[scenario](life).catch((error: unknown) =>
        error instanceof Problem ? life.problem(error.kind, error.message) : life.problem('error', inspect(error)),
      )
      await life.end()
    })
    fs.rmSync(life.safe, { recursive: true, force: true })
    report({ index, outcome: { ...slot.counts, problems: life.problems, notes: life.notes } })
    // A member that could not be closed would disturb the next life in this slot.
    if (life.problems.length > 0) return
  }
}

await Promise.all(Array.from({ length: lanes }, (_, number) => runLane(new Slot(root, number))))
// `process.exit()` would wait for a blocked thread pool.
process.kill(process.pid, 'SIGKILL')
