/** A run's own `close()` resolves early, and the process exits at once. */
import assert from 'node:assert/strict'
import { type Client, type Coord, setWarningHandler } from '../../../lib/index.ts'
import { lock } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { jobsWith } from './jobs/jobs-with.ts'

const start = (networkDelayMs: number) =>
  createTestEnsemble({ size: 3, seed: 1, durable: true, valueEncoding: 'json', networkDelayMs })
const test = testWith(() => start(1))
const never = () => new Promise<never>(() => {})

const queues = {
  job: (client: Client) => ({
    submit: (value: number) => client.jobs('mails').submit(value),
    work: (fn: (value: unknown) => unknown) => client.jobs('mails').work(fn, { attempts: 1, capacity: 2 }),
  }),
  'job of the elected master': (client: Coord) => {
    const mails = jobsWith(client, { level: 0 })
    return {
      submit: (value: number) => mails.submit(value),
      work: (fn: (value: unknown) => unknown) => mails.work(fn, { attempts: 1, capacity: 2 }),
    }
  },
  task: (client: Client) => ({
    submit: (value: number) => client.workers('/tasks').submit(value),
    work: (fn: (value: unknown) => unknown) => client.workers('/tasks', { attempts: 1 }).work(fn, { capacity: 2 }),
  }),
}

describe('an exit after a close() that has resolved early @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [kind, queueOf] of Object.entries(queues)) {
    for (const target of ['worker', 'coord'])
      test(`costs no ${kind} of the ${target} its only attempt`, async (ensemble) => {
        const [coord, other] = ensemble.coords
        const worker: { close(): Promise<void> } = await ensemble.until(
          queueOf(coord).work(async (value) => {
            await ensemble.sleep(500)
            // A worker's close() waits for all runs that have not called it.
            if (value === 2 && target === 'coord') return never()
            await (target === 'worker' ? worker : coord).close()
            if (value === 1) ensemble.crash(coord)
            return never()
          }),
        )
        await ensemble.until(Promise.all([1, 2].map<Promise<unknown>>(queueOf(other).submit)))
        await ensemble.advance(300)
        const repeated = new Set()
        await ensemble.until(queueOf(other).work((value) => void repeated.add(value)))
        await ensemble.advance(20_000)
        assert.deepEqual(repeated, new Set([1, 2]))
      })

    for (const isCrash of [false, true])
      test(`fails a ${kind} that ${isCrash ? 'crashes' : 'ends'} every process`, async (ensemble) => {
        let coord: Coord = ensemble.coords[0]
        let [exits, hasFailed] = [0, false]
        await ensemble.until<unknown>(queueOf(coord).submit(1))
        for (let starts = 0; starts < 6 && !hasFailed; starts += 1) {
          if (starts > 0) coord = await ensemble.restart(coord)
          const worker = await ensemble.until(
            queueOf(coord).work(async () => {
              const shutDown = async () => {
                // Node.js emits this event before it calls a crash handler. A real error would fail the test.
                if (isCrash) (process as NodeJS.EventEmitter).emit('uncaughtExceptionMonitor', new Error('uncaught'))
                await coord.close()
                exits += 1
                ensemble.crash(coord)
              }
              await Promise.resolve().then(shutDown).then(never)
            }),
          )
          worker.on('failed', (_, __, ___, isPermanent) => (hasFailed = isPermanent))
          await ensemble.advance(30_000)
        }
        assert.deepEqual([exits, hasFailed], [kind === 'job' && !isCrash ? 2 : 4, true])
      })
  }

  const forms: Record<string, (coord: Coord) => unknown> = {
    'await close()': (coord) => coord.close(),
    'await leave()': (coord) => coord.leave(),
    'void close()': (coord) => void coord.close(),
    'close().catch()': (coord) => void coord.close().catch(assert.ifError),
    'close().finally()': (coord) => void coord.close().finally(() => {}),
  }
  for (const [form, close] of Object.entries(forms))
    test(`need not follow ${form}, so every lock stays until the run has returned`, async (ensemble) => {
      const [coord, other] = ensemble.coords
      const session = await ensemble.until(coord.openSession())
      const locks = await ensemble.until(
        Promise.all([
          coord.lock('/a'),
          coord.namespace('/b').lock('/c'),
          lock(session, '/d'),
          coord.semaphore('/e', 1).acquire(),
        ]),
      )
      await ensemble.until(
        coord.jobs('mails').work(async () => {
          await Promise.all([close(coord), ensemble.sleep(1700)])
          return locks.map(({ held }) => held)
        }),
      )
      const job = await ensemble.until(other.jobs('mails').submit(1))
      assert.deepEqual(await ensemble.until(job.result()), [true, true, true, true])
    })

  for (const role of ['leader', 'follower'])
    for (const delayMs of [1, 50])
      it(`finds the seat of a leaving ${role} vacated, and leaves the run its time, at ${delayMs} ms per hop`, async () => {
        await using ensemble = await start(delayMs)
        const coord = ensemble.coords.find(({ member }) => member.role === role) as Coord
        const other = ensemble.coords.find((each) => each !== coord) as Coord
        await ensemble.until(
          coord.jobs('mails').work(async () => {
            await coord.leave()
            const leader = ensemble.coords.find(({ member }) => member.role === 'leader')
            const isVoter = leader?.member.members.some(({ id, voter }) => voter && id === coord.member.id)
            await ensemble.sleep(350)
            return { isVoter }
          }),
        )
        const job = await ensemble.until(other.jobs('mails').submit(1))
        assert.deepEqual(await ensemble.until(job.result()), { isVoter: false })
      })

  test('keeps the time limit of leave() without a quorum', async (ensemble) => {
    const [coord, ...others] = ensemble.coords
    await ensemble.until(coord.jobs('mails').submit(1))
    await ensemble.until(
      new Promise<void>((resolve) => {
        void coord.jobs('mails').work(() => {
          ensemble.partition([coord], others)
          resolve()
          return coord.leave().then(never)
        })
      }),
    )
    await ensemble.until(coord.close(), 4010)
    assert.equal(coord.state, 'closed')
  })
})
