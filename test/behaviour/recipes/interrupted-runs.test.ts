/** A shutdown is no failure of the work that it interrupts, unless that work seems to stop every process. */
import assert from 'node:assert/strict'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { jobsWith } from '../jobs/jobs-with.ts'

interface Queue {
  submit(): Promise<unknown>
  work(fn: (signal: AbortSignal) => Promise<void>): Promise<{
    on(event: 'failed', listener: (error: unknown, id: string, failures: number, isPermanent: boolean) => void): unknown
  }>
}

const attempts = 2
const jobIn = (jobs: ReturnType<typeof jobsWith>): Queue => ({
  submit: () => jobs.submit(1),
  work: (fn) => jobs.work((_, run) => fn(run.signal), { attempts }),
})

const queues = {
  job: (coord) => jobIn(coord.jobs('mails')),
  'job of the elected master': (coord) => jobIn(jobsWith(coord, { level: 0 })),
  step: (coord) => ({
    submit: () => coord.jobs('mails').submit(1),
    work: (fn) => coord.jobs('mails').work((_, run) => run.step('send', (step) => fn(step.signal)), { attempts }),
  }),
  task: (coord) => ({
    submit: () => coord.workers('/tasks').submit(1),
    work: (fn) => coord.workers('/tasks', { attempts }).work((_, run) => fn(run.signal)),
  }),
} satisfies Record<string, (coord: Coord<unknown>) => Queue>

interface Shutdowns {
  /** The age of each run when its process shuts down. */
  readonly agesMs: readonly number[]
  readonly timeoutMs?: number
}

/** Returns the numbers of the shutdowns that counted as failures. Stops after a permanent failure. */
async function failedShutdowns(
  queueOf: (coord: Coord<unknown>) => Queue,
  { agesMs, timeoutMs }: Shutdowns,
): Promise<number[]> {
  await using ensemble = await createTestEnsemble({ size: 1, durable: true, valueEncoding: 'json' })
  let coord: Coord<unknown> = ensemble.coords[0]
  await ensemble.until(queueOf(coord).submit())
  const failed: number[] = []
  let isOver = false
  for (const [index, ageMs] of agesMs.entries()) {
    let onStarted = (): void => {}
    const started = new Promise<void>((resolve) => (onStarted = resolve))
    const worker = await ensemble.until(
      queueOf(coord).work((signal) => {
        onStarted()
        return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
      }),
    )
    worker.on('failed', (error, _id, _failures, isPermanent) => {
      assert.match(String(error), /a shutdown has interrupted \d+ runs in a row/)
      failed.push(index + 1)
      isOver = isPermanent
    })
    await ensemble.until(started)
    await ensemble.advance(ageMs)
    await ensemble.until(coord.close({ timeoutMs }))
    if (isOver) break
    ensemble.crash(coord)
    coord = await ensemble.restart(coord)
  }
  return failed
}

const times = (count: number, ms: number): number[] => Array.from({ length: count }, () => ms)

describe('runs that shutdowns interrupt @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [kind, queueOf] of Object.entries(queues)) {
    it(`fails a ${kind} that stops one process after another`, async () => {
      assert.deepEqual(await failedShutdowns(queueOf, { agesMs: times(15, 100) }), [11, 12])
    })

    it(`counts only the early interruptions of a ${kind} in a row`, async () => {
      const agesMs = [...times(8, 100), ...times(4, 31_000), ...times(8, 100)]
      assert.deepEqual(await failedShutdowns(queueOf, { agesMs }), [])
    })
  }

  it('measures the age of a run when closing begins', async () => {
    assert.deepEqual(await failedShutdowns(queues.job, { agesMs: times(15, 100), timeoutMs: 40_000 }), [11, 12])
  })

  it('counts late interruptions if the process exits with an error', async () => {
    const { exitCode } = process
    process.exitCode = 1
    try {
      assert.deepEqual(await failedShutdowns(queues.job, { agesMs: times(15, 31_000) }), [11, 12])
    } finally {
      process.exitCode = exitCode
    }
  })

  it('does not count the runs of a workflow that record a step', async () => {
    let stepsMax = 0
    const workflow = (coord: Coord<unknown>): Queue => ({
      ...queues.step(coord),
      work(fn) {
        const count = ++stepsMax
        return coord.jobs('mails').work(
          async (_, run) => {
            for (let index = 0; index < count; index += 1) await run.step(`${index}`, () => {})
            await run.step('send', (step) => fn(step.signal))
          },
          { attempts },
        )
      },
    })
    assert.deepEqual(await failedShutdowns(workflow, { agesMs: times(15, 100) }), [])
  })
})
