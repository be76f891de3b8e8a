/** Many waiters and many names cost no more than their number. Each scenario runs at two sizes, and its work is counted. */
import assert from 'node:assert/strict'
import { type Client, type Coord, type Lock, setWarningHandler } from '../../../lib/index.ts'
import { longQueueMin } from '../../../lib/recipes/locks/wait-queue-order.ts'
import { type FleetOptions, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { WorkCounter } from './work-counter.ts'

interface Scene {
  readonly fleet: VirtualFleet
  readonly coord: Coord
  readonly count: number
  /** Calls `make` concurrently with each index below `count`. */
  readonly each: <T>(make: (index: number) => Promise<T>) => Promise<T[]>
  /** Runs a phase whose work may grow in proportion to `count`. */
  readonly phase: (name: string, action: () => Promise<unknown>) => Promise<void>
}

const counter = new WorkCounter()
const nothing = (): void => {}
const connect = (fleet: VirtualFleet): Client => fleet.connect({ valueEncoding: 'json' }).client as Client

/** Asserts that no phase costs much more per item at six times the size. */
async function assertLinear(
  small: number,
  scenario: (scene: Scene) => Promise<void>,
  options: FleetOptions = {},
): Promise<void> {
  const costs = new Map<string, number[]>()
  for (const count of [small, 6 * small]) {
    await using fleet = await VirtualFleet.start({
      members: 1,
      ...options,
      join: { valueEncoding: 'json', ...options.join },
    })
    await scenario({
      fleet,
      coord: fleet.machine.coord as Coord,
      count,
      each: (make) => Promise.all(Array.from({ length: count }, (_, index) => make(index))),
      phase: async (name, action) => {
        const work = await counter.count(() => fleet.until(action(), 600_000))
        costs.set(name, [...(costs.get(name) ?? []), Math.ceil(work / count)])
      },
    })
  }
  const grown = [...costs].filter(([, [few = 0, many = 0]]) => many >= 1.5 * few)
  assert.equal(grown.map(([name, both]) => `${name}: ${both.join(' and then ')} per item`).join('; '), '')
}

const acquirers: Readonly<
  Record<string, (client: Client, options?: { timeoutMs?: number; signal?: AbortSignal }) => Promise<Lock>>
> = {
  lock: (client, options) => client.lock('/stock', options),
  semaphore: (client, options) => client.semaphore('/stock', 1).acquire(options),
}

/** Opens a customer's handle, and returns an operation that resolves once the handle has responded. */
type Opener = (client: Client, name: string) => Promise<() => Promise<unknown>>

/** Builds an opener from a listener and the call that triggers it. */
function notified(
  listen: (client: Client, path: string, listener: () => void) => Promise<unknown>,
  trigger: (client: Client, path: string) => Promise<unknown>,
): Opener {
  return async (client, name) => {
    let onEvent = nothing
    await listen(client, `/${name}`, () => onEvent())
    return () =>
      new Promise<void>((resolve, reject) => {
        onEvent = resolve
        trigger(client, `/${name}`).catch(reject)
      })
  }
}

const openers: Readonly<Record<string, Opener>> = {
  topic: notified(
    (client, path, listener) => client.topic(path).subscribe(listener),
    (client, path) => client.topic(path).publish(1),
  ),
  watch: notified(
    (client, path, listener) => client.addWatch(path, 'persistent-recursive', listener),
    (client, path) => client.create(path),
  ),
  'tree cache': notified(
    async (client, path, listener) => (await client.treeCache(path)).on('change', listener),
    (client, path) => client.create(path, 1),
  ),
  'job queue': async (client, name) => {
    await client.jobs(name).work(nothing)
    return async () => (await client.jobs(name).submit(1, { keptMs: 10_000 })).result()
  },
  'contended lock': async (client, name) => {
    const held = await client.lock(`/${name}`)
    const next = client.lock(`/${name}`)
    return () => Promise.all([held.release(), next])
  },
  'queue consumer': async (client, name) => {
    const queue = client.queue(`/${name}`)
    const taken = queue.take()
    await queue.size()
    return () => Promise.all([queue.put(1), taken])
  },
  group: async (client, name) => {
    const membership = await client.group(`/${name}`).join(0)
    return () => membership.update(1)
  },
  service: async (client, name) => {
    await client.services.register(name, { address: 'host', port: 1 })
    const service = await client.services.watch(name)
    return async () => (await service.pick()).release()
  },
}

describe('work grows linearly', () => {
  before(() => {
    setWarningHandler(nothing)
    return counter.start()
  })
  after(() => {
    setWarningHandler(undefined)
    counter.stop()
  })

  for (const [name, acquire] of Object.entries(acquirers)) {
    it(`with the calls that wait a minute for one ${name} in five processes`, () =>
      assertLinear(150, async ({ fleet, coord, count, phase }) => {
        const clients = Array.from({ length: 5 }, () => connect(fleet))
        const holder = await fleet.until(acquire(coord))
        const use = (index: number): Promise<void> =>
          acquire(clients[index % 5] as Client).then((held) => held.release())
        const calls: Promise<void>[] = []
        await phase('arriving one by one', async () => {
          for (let index = 0; index < count; index += 1) {
            calls.push(use(index))
            await fleet.sleep(1)
          }
        })
        await phase('waiting', () => fleet.sleep(60_000))
        // A short queue has cheaper hand-overs, so later calls keep the queue long at both sizes.
        const later = Promise.all(Array.from({ length: longQueueMin }, (_, index) => use(index)))
        await fleet.advance(100)
        await phase('succeeding', () => Promise.all([holder.release(), ...calls]))
        await fleet.until(later)
      }))

    it(`with the calls that give up on one ${name}`, () =>
      assertLinear(150, async ({ fleet, coord, each, phase }) => {
        await fleet.until(acquire(coord))
        const timeOut = (index: number): Promise<void> =>
          assert.rejects(acquire(coord, { timeoutMs: 2000 + index }), /held by this process/)
        await phase('timing out one by one', () => each(timeOut))
      }))
  }

  it('with the readers behind one writer @sample', () =>
    assertLinear(150, async ({ fleet, coord, each, phase }) => {
      const writer = await fleet.until(coord.lock('/stock'))
      const readers = each((index) => fleet.sleep(index).then(() => coord.lock('/stock', { shared: true })))
      await phase('arriving and waiting', () => fleet.sleep(15_000))
      await phase('succeeding', () => Promise.all([writer.release(), readers]))
    }))

  it('with the consumers that wait five minutes for one queue', () =>
    assertLinear(150, async ({ fleet, coord, each, phase }) => {
      const queue = coord.queue('/mails')
      const consumers = each(async () => (await queue.take()).done())
      await fleet.advance(299_000)
      await phase('checking for a deadlock', () => fleet.sleep(2000))
      await phase('succeeding', () => Promise.all([each((index) => queue.put(index)), consumers]))
    }))

  for (const [name, open] of Object.entries(openers))
    it(`with a ${name} per customer${name === 'topic' ? ' @sample' : ''}`, () =>
      assertLinear(
        50,
        async ({ fleet, each, phase }) => {
          const remote = fleet.connect({ valueEncoding: 'json' })
          const client = remote.client as Client
          const lock = await fleet.until(client.lock('/bystander'))
          let operations: (() => Promise<unknown>)[] = []
          await phase('opening', async () => {
            operations = await each((index) => open(client, `customer-${index}`))
          })
          await phase('idling', () => fleet.sleep(35_000))
          const host = fleet.serving()
          fleet.isolate(remote)
          for (let round = 0; round < 4; round += 1)
            await fleet.until(each((index) => (host.coord as Coord).setData('/', index)))
          await phase('moving with missed writes', async () => {
            fleet.crash(host)
            fleet.world.network.heal()
            await client.setData('/', 0)
            await fleet.sleep(1000)
          })
          await phase('using', () => Promise.all(operations.map((operation) => operation())))
          await phase('idling while results expire', () => fleet.sleep(15_000))
          assert.ok(lock.held)
          await phase('closing', () => client.close())
        },
        { members: 3 },
      ))

  it('with busy job queues and unrelated writes near the memory budget', () =>
    assertLinear(
      50,
      async ({ fleet, coord, count, each, phase }) => {
        await fleet.until(each((index) => coord.jobs(`${index}`).work(() => new Promise(nothing))))
        await fleet.until(each((index) => coord.jobs(`${index}`).submit(0)))
        const fill = async (): Promise<void> => {
          for (let index = 0; ; index += 1) await coord.create(`/${index}`, 'x'.repeat(200_000))
        }
        await assert.rejects(fleet.until(fill()), { code: 'COORD_QUOTA_EXCEEDED' })
        await phase('writing', async () => {
          for (let index = 0; index < count; index += 1) await coord.setData('/0', 0)
        })
        fleet.crash(fleet.machine)
      },
      { join: { memoryBudget: 16 * 2 ** 20 } },
    ))
})
