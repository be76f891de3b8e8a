/**
 * Writes and checks stored data for the recipes that were added in 0.2.0-alpha.2: jobs, rate limits, web sessions and
 * topics.
 */
import assert from 'node:assert/strict'
import type * as sessions from '../../adapters/session-store/index.ts'
import type { Coord } from '../../lib/index.ts'
import { until } from '../integration/sockets/fixture.ts'

type SessionStoreOf = typeof sessions.sessionStore

export const bytes = (value: string): Uint8Array => new TextEncoder().encode(value)
export const text = (data: Uint8Array | undefined): string => new TextDecoder().decode(data)
export const tenYearsMs = 10 * 365 * 86_400_000
const limit = { limit: 2, perMs: tenYearsMs }

/** Data written `early` ends up in the store's checkpoint, and data written `late` in its log. */
export type Moment = 'early' | 'late'
export const moments: readonly Moment[] = ['early', 'late']

const visitor = (moment: Moment): object => ({ cookie: { originalMaxAge: tenYearsMs }, user: `ann ${moment}` })

export async function fillLater(coord: Coord, sessionStore: SessionStoreOf, moment: Moment): Promise<void> {
  const jobs = coord.jobs<Uint8Array, Uint8Array>(moment)
  let hasBegun = false
  const worker = await jobs.work(
    async (value) => {
      if (text(value) === 'fails') throw new Error('no such address')
      if (text(value) === 'succeeds') return bytes('sent')
      hasBegun = true
      return new Promise<never>(() => {})
    },
    { attempts: 1 },
  )
  worker.on('failed', () => {})
  await (await jobs.submit(bytes('succeeds'), { id: 'done', keptMs: tenYearsMs, idKeptMs: tenYearsMs })).result()
  const failed = await jobs.submit(bytes('fails'), { id: 'failed' })
  await assert.rejects(failed.result(), { code: 'COORD_JOB_FAILED' })
  await jobs.submit(bytes('runs'), { id: 'runs' })
  await until('the job runs', () => hasBegun)
  for (const priority of [2, 1]) await jobs.submit(bytes(`waits ${priority}`), { priority, group: 'ann' })
  await jobs.submit(bytes('much later'), { id: 'delayed', delayMs: tenYearsMs })

  const uses = coord.rateLimit(moment, limit)
  assert.deepEqual(
    [await uses.tryTake('ann'), await uses.tryTake('ann'), await uses.tryTake('ann')],
    [true, true, false],
  )
  await new Promise<void>((resolve, reject) => {
    const told = (error?: unknown): void => (error ? reject(error as Error) : resolve())
    sessionStore(coord).set(moment, visitor(moment), told)
  })
  await coord.topic(`/topics/${moment}`).publish(bytes('before'))
}

/** Checks that the recipes keep working on the store that `fillLater` wrote before its process was killed. */
export async function laterRecipesGoOn(coord: Coord, sessionStore: SessionStoreOf, moment: Moment): Promise<void> {
  const jobs = coord.jobs<Uint8Array, Uint8Array>(moment)
  assert.equal(text(await jobs.job('done').result()), 'sent')
  await jobs.submit(bytes('succeeds'), { id: 'done', idKeptMs: tenYearsMs })
  const failed = await jobs.failed()
  assert.deepEqual(
    failed.map(({ id, error }) => [id, error]),
    [['failed', 'Error: no such address']],
  )
  await jobs.job('failed').retry()
  const runs: [string, number][] = []
  const worker = await jobs.work((value, { attempt }) => {
    runs.push([text(value), attempt])
    return value
  })
  await until('all jobs have run that are due', () => runs.length === 4)
  assert.deepEqual(
    new Map(runs),
    new Map([
      ['runs', 2],
      ['waits 1', 1],
      ['waits 2', 1],
      ['fails', 1],
    ]),
  )
  const values = runs.map(([value]) => value)
  assert.ok(values.indexOf('waits 1') < values.indexOf('waits 2'))
  assert.equal((await jobs.job('delayed').status())?.state, 'waiting')
  await worker.close()

  const uses = coord.rateLimit(moment, limit)
  assert.deepEqual([await uses.tryTake('ann'), await uses.tryTake('bob')], [false, true])
  const session = await new Promise((resolve, reject) => {
    sessionStore(coord).get(moment, (error, found) => (error ? reject(error as Error) : resolve(found)))
  })
  assert.equal((session as { user: string }).user, `ann ${moment}`)

  const messages: string[] = []
  await using _subscription = await coord
    .topic(`/topics/${moment}`)
    .subscribe((message) => messages.push(text(message)))
  await coord.topic(`/topics/${moment}`).publish(bytes('after'))
  await until('the message arrives', () => messages.length > 0)
  assert.deepEqual(messages, ['after'])
}
