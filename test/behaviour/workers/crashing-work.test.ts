/** Work that keeps crashing its process waits before it runs again, and other work does not. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { collectWarnings } from '../../support/warnings.ts'
import { jobsWith } from '../jobs/jobs-with.ts'

type Run = (value: unknown, run: { readonly signal: AbortSignal; readonly held: boolean }) => unknown
interface Queue {
  work(run: Run): Promise<unknown>
  submit(value: unknown): Promise<unknown>
}

const kinds: Record<string, (coord: Coord<unknown>) => Queue> = {
  job: (coord) => coord.jobs('mails'),
  'job of an elected master': (coord) => jobsWith(coord, { level: 0 }),
  task: (coord) => coord.workers('/work'),
  partition: (coord) => ({
    work: (run) => coord.workers('/work').work(run),
    submit: (value) => coord.workers('/work').partition({ a: value }),
  }),
}
const open = <N extends 1 | 3>(size: N) => createTestEnsemble({ size, seed: 1, durable: true, valueEncoding: 'json' })

for (const [kind, queueOf] of Object.entries(kinds))
  describe(`a ${kind} whose process dies @slow`, () => {
    it('takes the quorum at most once if it is the cause, and runs once it is repaired', async () => {
      using _ = collectWarnings()
      await using ensemble = await open(3)
      const down: { coord: Coord<unknown>; at: number }[] = []
      let [crashes, outages, hasRun] = [0, 0, false]
      const serve = (coord: Coord<unknown>): void => {
        const run: Run = async () => {
          await ensemble.sleep(1000)
          if (ensemble.now > 600_000) hasRun = true
          if (hasRun || down.some((one) => one.coord === coord)) return
          ensemble.crash(coord)
          crashes += 1
          if (down.push({ coord, at: ensemble.now }) === 2) outages += 1
        }
        queueOf(coord)
          .work(run)
          .catch(() => {})
      }
      for (const coord of ensemble.coords) serve(coord)
      await ensemble.until(queueOf(ensemble.coords[0]).submit('bomb'))
      while (!hasRun && ensemble.now < 1_800_000) {
        await ensemble.advance(1000)
        const [first] = down
        if (first !== undefined && ensemble.now - first.at >= 30_000)
          serve(await ensemble.restart(down.shift()?.coord as never))
      }
      assert.ok(hasRun && crashes >= 3 && crashes <= 9 && outages <= 1, `${crashes} crashes, ${outages} outages`)
    })

    for (const [title, kills, runMs] of [
      ['two quick kills', 2, 1000],
      ['each save in watch mode', 5, 90_000],
      ['each of many deploys without close()', 4, 600_000],
    ] as const)
      it(`runs again within 35 s of ${title}`, async () => {
        using _ = collectWarnings()
        await using ensemble = await open(1)
        let [coord] = ensemble.coords
        await ensemble.until(queueOf(coord).submit('export'))
        for (let kill = 0; kill <= kills; kill++) {
          await ensemble.until(
            new Promise((resolve) => void queueOf(coord).work(() => new Promise(() => resolve(1)))),
            35_000,
          )
          await ensemble.advance(runMs)
          coord = await ensemble.restart(coord)
        }
      })

    it('does not wait longer for the errors that it has thrown earlier', async () => {
      using _ = collectWarnings()
      await using ensemble = await open(1)
      let [coord] = ensemble.coords
      let starts = 0
      await ensemble.until(queueOf(coord).submit('export'))
      for (let kill = 0; kill <= 2; kill++) {
        const started = new Promise((resolve) => {
          void queueOf(coord).work(() =>
            ++starts <= 5 ? assert.fail('the database is down') : new Promise(() => resolve(1)),
          )
        })
        await ensemble.until(started, 300_000)
        await ensemble.advance(1000)
        coord = await ensemble.restart(coord)
      }
    })

    it('does not take outages that its process survives for crashes', async () => {
      using _ = collectWarnings()
      await using ensemble = await open(3)
      const [a, b, c] = ensemble.coords
      let last: Parameters<Run>[1] | undefined
      await ensemble.until(
        queueOf(a).work((_, run) => {
          last = run
          return once(run.signal, 'abort')
        }),
      )
      await ensemble.until(queueOf(a).submit('export'))
      await ensemble.advance(5000)
      for (let outage = 1; outage <= 4; outage++) {
        ensemble.partition([a], [b], [c])
        await ensemble.advance(30_000)
        ensemble.heal()
        await ensemble.advance(30_000)
        assert.ok(last?.held, `after outage ${outage}`)
      }
    })
  })
