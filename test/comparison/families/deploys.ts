/** A new version of the application takes over the work of the old one. */
import { once } from 'node:events'
import type { JobRun, TaskRun } from '../../../lib/recipes/index.ts'
import { advanceUntil } from '../../support/until.ts'
import { resultOf, type Scenario } from '../scenario.ts'

function* partitions(): Iterable<Scenario> {
  for (const isBroken of [true, false])
    for (const policy of ['balanced', 'capacity', 'sticky'] as const)
      yield {
        name: `${isBroken ? 'a broken worker of partitions' : 'a new worker beside bad partitions'} | ${policy}`,
        isSample: policy === 'balanced',
        async run(api, { seed }) {
          await using ensemble = await api.createTestEnsemble({ size: 1, seed, valueEncoding: 'json' })
          const shards = ensemble.coords[0].workers<number>('/shards', { policy, attempts: 3 })
          const fail = (): Promise<unknown> => Promise.reject(new Error('cannot read the shard'))
          const read = (shard: number, run: TaskRun) => (isBroken || shard % 3 > 0 ? once(run.signal, 'abort') : fail())
          const start = (fn: typeof read) =>
            ensemble.until(shards.work(fn, { capacity: 12 }).then((worker) => worker.on('failed', () => {})))
          const workers = [await start(read), await start(read), await start(read)]
          await ensemble.until(shards.partition(Object.fromEntries(Array.from({ length: 12 }, (_, n) => [n, n]))))
          await ensemble.advance(5000)
          workers.push(await start(isBroken ? fail : read))
          await ensemble.advance(60_000)
          const shares = workers.map(({ tasks }) => tasks.length)
          return {
            costs: { 'running partitions': shares.reduce((sum, share) => sum + share) },
            results: { shares: isBroken || policy === 'sticky' ? undefined : shares.join() },
          }
        },
      }
}

function* editedSchedules(): Iterable<Scenario> {
  for (const lateMinutes of [1, 540])
    for (const missed of ['skip', 'all'] as const)
      yield {
        name: `an edited schedule | ${lateMinutes} min late, ${missed}`,
        isSample: missed === 'all',
        async run(api, { seed }) {
          await using ensemble = await api.createTestEnsemble({ size: 1, seed })
          const [coord] = ensemble.coords
          const costs = { runs: 0, 'missed events': 0 }
          const start = (times: string) =>
            coord
              .schedule('report', times, () => costs.runs++, { timeZone: 'UTC', missed })
              .on('missed', () => costs['missed events']++)
          const old = start('0 3 * * *')
          await ensemble.advance(1000)
          await ensemble.until(old.close())
          // The virtual clock starts at midnight.
          ensemble.jumpWallClock(coord, (180 + lateMinutes) * 60_000)
          start('0 3,15 * * *')
          await ensemble.advance(15_000)
          return { costs }
        },
      }
}

function* changedAttempts(): Iterable<Scenario> {
  for (const isInStep of [true, false])
    for (const attempts of [2, 5, 7])
      yield {
        name: `changed attempts | ${isInStep ? 'in' : 'after'} a step, from 6 to ${attempts}`,
        isSample: attempts === 2,
        async run(api, { seed }) {
          await using ensemble = await api.createTestEnsemble({ size: 1, seed, valueEncoding: 'json' })
          const trips = ensemble.coords[0].jobs('trips')
          let failures = 0
          const rent = (): Promise<never> => Promise.reject(new Error(`request ${++failures} failed`))
          async function book(_trip: unknown, run: JobRun): Promise<string> {
            await run.step('hotel', () => 'booked')
            return isInStep ? run.step('car', rent).catch(() => run.step('undo', () => 'cancelled')) : rent()
          }
          const old = (await ensemble.until(trips.work(book, { attempts: 6 }))).on('failed', () => {})
          const job = await ensemble.until(trips.submit('Rome'))
          await advanceUntil(ensemble, () => failures === 3, 'the job has failed three times')
          await ensemble.until(old.close())
          const next = await ensemble.until(trips.work(book, { attempts }))
          next.on('failed', () => {})
          return {
            results: {
              job: await ensemble.until(
                resultOf(() => job.result()),
                120_000,
              ),
              failures: `${failures}`,
            },
          }
        },
      }
}

function* closingDuringRetries(): Iterable<Scenario> {
  for (const durable of [false, true])
    for (const backoffMs of [0, 500, 5000])
      yield {
        name: `closing during a retry | ${durable ? 'with a store' : 'in memory'}, after ${backoffMs} ms`,
        isSample: backoffMs === 0,
        async run(api, { seed }) {
          await using ensemble = await api.createTestEnsemble({ size: 1, seed, durable, valueEncoding: 'json' })
          const [coord] = ensemble.coords
          const steps: string[] = []
          async function order(_order: unknown, run: JobRun): Promise<void> {
            await run.step('book', async (step) => {
              step.retryInMs = backoffMs
              await ensemble.sleep(200)
              if (steps.push('book') === 1) throw new Error('conflict')
            })
            await run.step('mail', () => steps.push('mail'))
          }
          const worker = await ensemble.until(coord.jobs('orders').work(order))
          worker.on('failed', () => {})
          await ensemble.until(coord.jobs('orders').submit(1))
          await ensemble.advance(100)
          await ensemble.until(coord.close({ timeoutMs: 20_000 }))
          return { results: { steps: steps.join() } }
        },
      }
}

function* stopChecks(): Iterable<Scenario> {
  for (const role of ['leader', 'follower'])
    for (const [disk, syncMs] of Object.entries({ stalled: 1e10, recovered: 15_000 }))
      yield {
        name: `canStop beside a ${disk} store | ${role}`,
        isSample: role === 'follower',
        async run(api, { seed }) {
          await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true })
          const [sick, other] = ensemble.coords
          await ensemble.until(other.transferLeadership((role === 'leader' ? sick : other).member.name))
          await ensemble.advance(5000)
          ensemble.slowDisk(sick, syncMs)
          await ensemble.until(other.create('/one'))
          await ensemble.advance(60_000)
          const [itself, another] = await ensemble.until(Promise.all([sick.canStop(), other.canStop()]))
          return { results: { 'that voter': `${itself}`, 'another voter': `${another}` } }
        },
      }
}

/** Two of three voters leave while the store of the third is stalled, so the second leaves as the only voter. */
function* scaleDowns(): Iterable<Scenario> {
  for (const syncMs of [2, 14_500, 20_000])
    yield {
      name: `a scale-down to one voter | whose write takes ${syncMs} ms`,
      async run(api, { seed }) {
        await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true })
        const [last, first, second] = ensemble.coords
        await ensemble.until(first.transferLeadership(last.member.name))
        await ensemble.advance(5000)
        ensemble.slowDisk(last, syncMs)
        void resultOf(() => last.create('/before'))
        await ensemble.advance(100)
        ensemble.slowDisk(last, 2)
        await ensemble.advance(11_400)
        const began = ensemble.now
        for (const coord of [first, second]) await ensemble.until(coord.leave())
        const times = { 'ms until both have left': Math.round(ensemble.now - began) }
        await ensemble.advance(20_000)
        return { times, results: { write: await ensemble.until(resultOf(() => last.create('/after'))) } }
      },
    }
}

export const scenarios = (): Iterable<Scenario> => [
  ...partitions(),
  ...editedSchedules(),
  ...changedAttempts(),
  ...closingDuringRetries(),
  ...stopChecks(),
  ...scaleDowns(),
]
