/** Whether a job's return value counts when an outage or a shutdown interrupts its worker. */
import assert from 'node:assert/strict'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a job that completes just as its worker is disconnected @slow', () => {
  for (const [length, outageMs] of [
    ['shorter', 4000],
    ['longer', 30_000],
  ] as const)
    for (const lost of ['request', 'reply'] as const)
      it(`runs once if the completion ${lost} is lost in an outage ${length} than the session timeout`, async () => {
        const options = { size: 3, valueEncoding: 'json', sessionTimeoutMs: 10_000, requestTimeoutMs: 1000 } as const
        await using ensemble = await createTestEnsemble(options)
        const [leader, worker, other] = leaderFirst(ensemble.coords)
        const runs: number[] = []
        const run = (value: number): number => {
          if (runs.push(value) > 1) return value
          if (lost === 'request') ensemble.partition([worker], [leader, other])
          else for (const from of [leader, other]) ensemble.cut(from, worker)
          return value
        }
        await ensemble.until(worker.jobs<number>('mails').work(run))
        const job = await ensemble.until(other.jobs('mails').submit(1))
        await ensemble.advance(outageMs)
        ensemble.heal()
        assert.equal(await ensemble.until(job.result()), 1)
        const next = await ensemble.until(other.jobs('mails').submit(2))
        assert.equal(await ensemble.until(next.result()), 2)
        assert.deepEqual(runs, [1, 2])
      })
})

describe('a job whose handler returns early after losing its assignment', () => {
  const checks: Readonly<Record<string, (run: JobRun) => boolean>> = {
    held: (run) => run.held,
    signal: (run) => !run.signal.aborted,
    assertHeld: (run) => {
      try {
        run.assertHeld()
        return true
      } catch {
        return false
      }
    },
  }
  for (const [name, isHeld] of Object.entries(checks))
    for (const cause of ['its worker closes', 'its session expires'] as const)
      it(`runs again if ${cause} and the handler detects the loss through \`${name}\``, async () => {
        await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
        const [coord] = ensemble.coords
        const importRows = async (rows: number, run: JobRun): Promise<number> => {
          let done = 0
          for (; done < rows && isHeld(run); done += 1) await ensemble.sleep(1000)
          return done
        }
        const imports = coord.jobs<number>('imports')
        const first = await ensemble.until(imports.work(importRows))
        const job = await ensemble.until(imports.submit(20))
        await ensemble.advance(1500)
        if (cause === 'its session expires') ensemble.expireSession(coord)
        else {
          await ensemble.until(first.close())
          await ensemble.until(imports.work(importRows))
        }
        assert.equal(await ensemble.until(job.result()), 20)
      })
})
