/** What follows an interrupted call. simulation/growth/aborted-calls.test.ts sweeps the interruptions themselves. */
import assert from 'node:assert/strict'
import type { WaitOptions } from '../../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const roundTripMs = 4
const delayMs = { min: roundTripMs / 2, max: roundTripMs / 2 }

async function startRemote(): Promise<VirtualFleet & { readonly client: Client }> {
  const fleet = await VirtualFleet.start({ members: 1, delayMs })
  const client = fleet.connect({ valueEncoding: 'json' }).client as Client
  await fleet.until(client.sync())
  return Object.assign(fleet, { client })
}

/** A follower's reads take no time, so that undoing a call costs more than making it. */
async function startFollower(): ReturnType<typeof startRemote> {
  const fleet = await VirtualFleet.start({ delayMs, join: { valueEncoding: 'json' } })
  const client = fleet.machines.find(({ coord }) => coord?.member.role === 'follower')?.coord as Client
  return Object.assign(fleet, { client })
}

/** Calls `check` after `call` has timed out at each of its requests in turn, each time in a new namespace. */
async function afterEachTimeout(
  prepare: (client: Client) => Promise<unknown>,
  call: (client: Client, options: WaitOptions) => Promise<unknown>,
  check: (client: Client, fleet: VirtualFleet, neededMs: number) => Promise<void>,
  start: typeof startRemote = startRemote,
): Promise<void> {
  await using fleet = await start()
  await fleet.until(prepare(fleet.client))
  const began = fleet.now
  const neededMs = await fleet.until(call(fleet.client, {}).then(() => fleet.now - began))
  for (let timeoutMs = 1; timeoutMs < neededMs; timeoutMs += roundTripMs) {
    const client = fleet.client.namespace(`/${timeoutMs}`)
    await fleet.until(prepare(client))
    assert.equal(await fleet.until(codeOf(call(client, { timeoutMs }))), 'COORD_TIMEOUT')
    await fleet.until(check(client, fleet, neededMs))
  }
}

/** Leaves one item in a queue whose parent nodes exist. */
const fill =
  (kind: 'queue' | 'priorityQueue', value = 'first') =>
  async (client: Client) => {
    await client[kind]('/q').put('used')
    await (await client[kind]('/q').take()).done()
    await client[kind]('/q').put(value, kind === 'queue' ? {} : { priority: 5 })
  }
const take = (kind: 'queue' | 'priorityQueue') => (client: Client, options?: WaitOptions) =>
  client[kind]('/q').take(options)

describe('after a timeout, polling with a sufficient limit succeeds @slow', () => {
  const lock = (client: Client, options?: WaitOptions) => client.lock('/l', options)
  const lease = (client: Client, options?: WaitOptions) => client.semaphore('/s', 1).acquire(options)
  const calls = {
    queue: [fill('queue'), take('queue')],
    'priority queue': [fill('priorityQueue'), take('priorityQueue')],
    lock: [async (client: Client) => (await lock(client)).release(), lock],
    semaphore: [async (client: Client) => (await lease(client)).release(), lease],
  } as const
  for (const [name, [prepare, call]] of Object.entries(calls))
    for (const [mode, start] of Object.entries({ remote: startRemote, embedded: startFollower }))
      it(`${name}, ${mode}`, async () => {
        for (const [spareMs, pauseMs] of [
          [1, 0],
          [5, 0],
          [1, 5],
        ] as const)
          await afterEachTimeout(
            prepare,
            call,
            async (client, fleet, neededMs) => {
              const timeoutMs = neededMs + spareMs
              for (let poll = 0; poll < 10; poll++) {
                await fleet.sleep(pauseMs)
                if ((await codeOf(call(client, { timeoutMs }))) === 'done') return
              }
              assert.fail(`ten calls in a row timed out after ${timeoutMs} ms, although one needs ${neededMs} ms`)
            },
            start,
          )
      })
})

describe('a take that has timed out on an empty queue', () => {
  it('does not make the next take wait in line for an available item', async () => {
    await using fleet = await startRemote()
    for (let timeoutMs = 1; timeoutMs < 15 * roundTripMs; timeoutMs += roundTripMs) {
      const queue = fleet.client.queue(`/${timeoutMs}`)
      // With its folder in place, the put is a single write, which precedes the take's reads.
      await fleet.until(fleet.client.create(`/${timeoutMs}/items`, undefined, { parents: true }))
      await fleet.until(codeOf(queue.take({ timeoutMs })).then(() => Promise.all([queue.put(1), queue.take()])))
      const line = await fleet.until(fleet.client.exists(`/${timeoutMs}/line`))
      // Each waiter raises the version twice.
      assert.ok((line?.cversion ?? 0) <= 2, `after ${timeoutMs} ms`)
    }
  })
})

describe('a call that has timed out as the first waiter', () => {
  const calls = {
    queue: take('queue'),
    'synchronous queue': (client: Client, options: WaitOptions) => client.synchronousQueue('/q').take(options),
    semaphore: (client: Client, options: WaitOptions) => client.semaphore('/full', 1).acquire(options),
  }
  for (const [name, call] of Object.entries(calls))
    it(`of a ${name} leaves no waiter node`, async () => {
      await using fleet = await startRemote()
      const { path } = await fleet.until(fleet.client.semaphore('/full', 1).acquire())
      assert.equal(await fleet.until(codeOf(call(fleet.client, { timeoutMs: 200 }))), 'COORD_TIMEOUT')
      await fleet.advance(200)
      assert.deepEqual(await fleet.until(fleet.client.getEphemerals()), [path])
    })
})

describe('the item of a take that has timed out', () => {
  it('goes to only one of two later takes, as its first delivery', () =>
    afterEachTimeout(fill('queue'), take('queue'), async (client) => {
      const items = await Promise.all([1, 2].map(() => take('queue')(client, { timeoutMs: 200 }).catch(() => [])))
      assert.deepEqual(
        items.flat().map(({ value, attempt, held }) => [value, attempt, held]),
        [['first', 1, true]],
      )
    }))

  it('is found by tryTake, without a failure', () =>
    afterEachTimeout(fill('queue'), take('queue'), async (client) => {
      assert.equal((await client.queue('/q').tryTake())?.failures, 0)
    }))

  it('comes first in another namespace, which decodes it with its own codec', () =>
    afterEachTimeout(
      (client) => fill('queue')(client).then(() => client.queue('/q').put('second')),
      take('queue'),
      async (client) => {
        assert.equal((await client.namespace('/', { valueEncoding: 'utf8' }).queue('/q').take()).value, '"first"')
      },
    ))

  // A large item arrives a round trip later, so its take can still be pending when the put resolves.
  for (const length of [1, 5000])
    it(`does not overtake a more urgent item if its length is ${length}`, () =>
      afterEachTimeout(fill('priorityQueue', 'x'.repeat(length)), take('priorityQueue'), async (client) => {
        await client.priorityQueue('/q').put('urgent', { priority: 1 })
        assert.equal((await take('priorityQueue')(client)).value, 'urgent')
      }))

  it('is not delivered to a call that is aborted or closed', () =>
    afterEachTimeout(fill('queue'), take('queue'), async (client) => {
      const queue = client.queue('/q')
      assert.equal(await codeOf(queue.take({ signal: AbortSignal.abort() })), 'ABORT_ERR')
      assert.deepEqual(await Promise.all([client.close(), queue.take()].map(codeOf)), ['done', 'COORD_CLOSED'])
    }))

  it('can time out again without an unhandled rejection', () =>
    afterEachTimeout(fill('queue'), take('queue'), async (client) => {
      for (const next of [client, client.namespace('/')])
        assert.equal(await codeOf(take('queue')(next, { timeoutMs: 1 })), 'COORD_TIMEOUT')
      assert.equal((await take('queue')(client)).failures, 0)
    }))
})

describe('task workers', () => {
  it('receive the values that partition() was called with', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const workers = ensemble.coords[0].workers('/w')
    const value = ['kept']
    const partitioned = workers.partition({ key: value })
    value[0] = 'changed'
    await ensemble.until(partitioned)
    assert.deepEqual(await ensemble.until(new Promise((resolve) => void workers.work(resolve))), ['kept'])
  })

  it('do not keep a lock through a restart if they are idle when all members close', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, durable: true, networkDelayMs: 1 })
    const coords = [...ensemble.coords] as const
    await ensemble.until(coords[1].workers('/exports').work(() => {}))
    await ensemble.until(coords[1].lock('/ledger'))
    await ensemble.advance(1000)
    await ensemble.until(Promise.all(coords.map((coord) => coord.close())), 500)
    const [next] = await ensemble.until(Promise.all(coords.map((coord) => ensemble.restart(coord))))
    assert.equal((await ensemble.until(next!.tryLock('/ledger')))?.held, true)
  })
})
