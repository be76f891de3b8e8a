/** Every call is aborted while each of its requests is in flight, and must leave nothing on the member. */
import assert from 'node:assert/strict'
import { type Client, type Coord, setWarningHandler } from '../../../lib/index.ts'
import { Fleet } from '../../unit/remote/fleet.ts'
import { once, outageCalls, sleepIn } from './leak-cycles.ts'
import { interceptCalls } from './session-calls.ts'

const calls: typeof outageCalls = {
  ...outageCalls,
  exists: (client, id, options) => client.exists(`/${id}`, { ...options, watch: () => id }),
  'exists, of a node': async (client, id, options) =>
    client.exists(await client.create(`/${id}`), { ...options, watch: () => id }),
  getChildren: async (client, id, options) =>
    client.getChildren(await client.create(`/${id}`), { ...options, watch: () => id }),
  addWatch: (client, id, options) => client.addWatch(`/${id}`, 'persistent-recursive', () => id, options),
  'wait for a lock': async (client, _, options) => {
    await once(client, 'lock', () => client.lock('/lock'))
    await client.lockAll(['/free', '/lock'], options)
  },
  'wait for a semaphore': async (client, _, options) => {
    await once(client, 'permit', () => client.semaphore('/pool', 1).acquire())
    await client.semaphore('/pool', 1).acquire(options)
  },
  'wait at a barrier': async (client, id, options) => {
    await client.barrier(`/${id}`).set()
    await client.barrier(`/${id}`).wait(options)
  },
  'take an item': async (client, id, options) => {
    await client.queue(`/${id}`).put(1, { delayMs: 50 })
    await client.queue(`/${id}`).take(options)
  },
  'watch a service': (client, id, options) => client.services.watch(id, options),
  'watch a name': (client, id, options) => client.names('/names').watch(id, options),
}

describe('an aborted call leaves no watch, ephemeral node or session', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [name, call] of Object.entries(calls))
    it(name, async () => {
      await using fleet = await Fleet.start({ members: 1, delayMs: { min: 2, max: 2 } })
      const client = fleet.connect({ valueEncoding: 'json' }).client as Client
      let controller = new AbortController()
      let requestsLeft = 0
      interceptCalls(client, () => {
        // Abort when the member has answered, and the reply is on its way.
        if (--requestsLeft === 0) void sleepIn(client, 3).then(() => controller.abort())
        return true
      })
      const isAbortedAt = async (request: number): Promise<boolean> => {
        controller = new AbortController()
        requestsLeft = request
        const isRejected = call(client, `n${request}`, { signal: controller.signal }).then(
          () => false,
          () => true,
        )
        await fleet.advance(500)
        controller.abort()
        await fleet.advance(2000)
        return await fleet.until(isRejected)
      }
      const count = async (): Promise<object> => {
        const { watches, sessions } = (fleet.machine.coord as Coord).measurements.read()
        return { watches, sessions, ephemerals: await fleet.until(client.getEphemerals()) }
      }
      // The first call opens the handles that all calls share.
      await isAbortedAt(0)
      for (let request = 1; requestsLeft <= 0; request++) {
        const before = await count()
        if (await isAbortedAt(request)) assert.deepEqual(await count(), before, `aborted at request ${request}`)
      }
    })
})
