/** Writes and checks the workflows of release 0.4.0: attempts per step, and events that are carried over. */
import assert from 'node:assert/strict'
import type { Coord } from '../../lib/index.ts'
import type { JobRun } from '../../lib/recipes/index.ts'
import { until } from '../integration/sockets/fixture.ts'
import { bytes, type Moment, text } from './later-recipes.ts'

/** A workflow that compensates after the third failure of its step. */
const payment = (onAttempt: () => unknown) => (_: Uint8Array, run: JobRun) =>
  run
    .step(
      'charge',
      async (step) => {
        step.retryInMs = 1
        await onAttempt()
        throw new Error('declined')
      },
      { attempts: 3 },
    )
    .catch((error: Error) => bytes((error.cause as Error).message))

/** Runs a workflow whose first round replaces itself without reading its events. */
function runRenewals(coord: Coord, moment: Moment): Promise<AsyncDisposable> {
  const renewals = coord.jobs<Uint8Array, Uint8Array | undefined>(`renewals-${moment}`)
  return renewals.work(async (round, run) => {
    if (text(round) === 'first')
      return run.step('renew', async ({ signal }) => {
        await renewals.submit(bytes('second'), { id: run.id, replace: true, signal })
        return undefined
      })
    await run.waitFor('resume')
    return run.waitFor('coupon')
  })
}

export async function fillStepAttempts(coord: Coord, moment: Moment): Promise<void> {
  const payments = coord.jobs<Uint8Array, Uint8Array>(`payments-${moment}`)
  let attempts = 0
  const worker = await payments.work(payment(() => ++attempts === 2 && payments.pause()))
  let failures = 0
  worker.on('failed', () => (failures += 1))
  const job = await payments.submit(bytes('order'), { id: 'order' })
  await until('the step has failed twice', async () => failures === 2 && (await job.status())?.state !== 'running')
  await worker.close()
  assert.equal(attempts, 2)

  const renewal = await coord.jobs(`renewals-${moment}`).submit(bytes('first'), { id: 'ann' })
  await renewal.send('coupon', bytes('carried over'))
  await using _ = await runRenewals(coord, moment)
  await until('the second round waits', async () => JSON.stringify(await renewal.status()).includes('resume'))
}

export async function checkStepAttempts(coord: Coord, moment: Moment): Promise<void> {
  const payments = coord.jobs<Uint8Array, Uint8Array>(`payments-${moment}`)
  let attempts = 0
  await using worker = await payments.work(payment(() => (attempts += 1)))
  worker.on('failed', () => {})
  await payments.resume()
  assert.deepEqual([text(await payments.job('order').result()), attempts], ['declined', 1])

  const renewal = coord.jobs<Uint8Array, Uint8Array>(`renewals-${moment}`).job('ann')
  await using _ = await runRenewals(coord, moment)
  await renewal.send('resume', bytes('now'))
  assert.equal(text(await renewal.result()), 'carried over')
}
