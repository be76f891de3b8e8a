/**
 * Writes and checks stored data for the features of release 0.3.0: durable steps, key-value stores, and rate limits
 * with several periods.
 */
import assert from 'node:assert/strict'
import type { Coord } from '../../lib/index.ts'
import type { Worker } from '../../lib/recipes/index.ts'
import { until } from '../integration/sockets/fixture.ts'
import { bytes, type Moment, tenYearsMs, text } from './later-recipes.ts'

const periods = [
  { limit: 2, perMs: tenYearsMs },
  { limit: 4, perMs: tenYearsMs / 2 },
] as const

/** Runs the workflow that each job's value names. `executed` collects the steps that are not replayed. */
async function runWorkflows(
  coord: Coord,
  moment: Moment,
  executed: string[],
  isRepaired: boolean,
): Promise<Worker<Uint8Array>> {
  const worker = await coord.jobs<Uint8Array, Uint8Array>(`orders-${moment}`).work(
    async (value, run) => {
      const kind = text(value)
      const step = (name: string): Promise<Uint8Array> =>
        run.step(name, ({ key }) => {
          executed.push(`${kind} ${name}`)
          if (name === 'ship' && !isRepaired) throw new Error('no courier')
          return bytes(key)
        })
      const charge = await step('charge')
      if (kind === 'approval') assert.equal(text(await run.waitFor('approval', { timeoutMs: tenYearsMs })), 'yes')
      if (kind === 'sleep') await Promise.race([run.sleep('decade', tenYearsMs), run.waitFor('wake')])
      if (kind === 'child')
        assert.equal(text(await run.child('pack', coord.jobs(`parcels-${moment}`), value)), 'packed')
      assert.equal(text(await run.waitFor('early')), 'buffered')
      await step('ship')
      return charge
    },
    { attempts: 1 },
  )
  worker.on('failed', () => {})
  return worker
}

const suspended = ['approval', 'sleep', 'child']

export async function fillWorkflows(coord: Coord, moment: Moment): Promise<void> {
  const orders = coord.jobs<Uint8Array, Uint8Array>(`orders-${moment}`)
  for (const id of [...suspended, 'dead'])
    await (await orders.submit(bytes(id), { id })).send('early', bytes('buffered'))
  const executed: string[] = []
  const worker = await runWorkflows(coord, moment, executed, false)
  await assert.rejects(orders.job('dead').result(), /no courier/)
  for (const id of suspended)
    await until(`${id} is suspended`, async () => {
      const job = orders.job(id)
      return (await job.steps()).some(({ name }) => name === 'charge') && (await job.status())?.state === 'waiting'
    })
  await worker.close()

  const store = coord.keyValue<Uint8Array>(`codes-${moment}`)
  await store.set('ann@example.com', bytes('1234'), { ttlMs: tenYearsMs })
  await store.set('permanent', bytes('kept'))
  await store.add('visits', 41, { ttlMs: tenYearsMs })

  const [long, short] = periods.map((period) => coord.rateLimit(`periods-${moment}`, period))
  for (const limit of [long, short, long, short]) await limit?.tryTake('ann')
  assert.equal(await long?.tryTake('ann'), false)
}

/** Checks that workflows resume without repeating a step in the store that `fillWorkflows` wrote. */
export async function checkWorkflows(coord: Coord, moment: Moment): Promise<void> {
  const orders = coord.jobs<Uint8Array, Uint8Array>(`orders-${moment}`)
  assert.deepEqual(
    (await orders.failed()).map(({ id, error }) => [id, error?.includes('no courier')]),
    [['dead', true]],
  )
  const executed: string[] = []
  await using _orders = await runWorkflows(coord, moment, executed, true)
  await using _parcels = await coord.jobs(`parcels-${moment}`).work(() => bytes('packed'))
  assert.equal(await orders.job('approval').send('approval', bytes('yes')), true)
  assert.equal(await orders.job('sleep').send('wake', bytes('now')), true)
  await orders.job('dead').retry()
  const ids = [...suspended, 'dead']
  const keys = await Promise.all(ids.map(async (id) => text(await orders.job(id).result())))
  assert.equal(new Set(keys).size, ids.length)
  assert.deepEqual(executed.sort(), ids.map((id) => `${id} ship`).sort())

  const store = coord.keyValue<Uint8Array>(`codes-${moment}`)
  assert.deepEqual([text(await store.get('ann@example.com')), text(await store.get('permanent'))], ['1234', 'kept'])
  const { value, leftMs = 0 } = await store.add('visits')
  assert.ok(value === 42 && leftMs > tenYearsMs / 2 && leftMs <= tenYearsMs, `${value}, ${leftMs} ms`)

  // Each period has two permits taken.
  const [long, short] = periods.map((period) => coord.rateLimit(`periods-${moment}`, period))
  const granted = []
  for (const limit of [long, short, short, short]) granted.push(await limit?.tryTake('ann'))
  assert.deepEqual(granted, [false, true, true, false])
}
