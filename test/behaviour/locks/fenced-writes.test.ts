/** Every kind of holder fences a write with `ifHeld`, from every namespace. */
import assert from 'node:assert/strict'
import { type Client, setWarningHandler } from '../../../lib/index.ts'
import type { Firing } from '../../../lib/recipes/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { createTestEnsemble } from '../modes/mode.ts'

type Holder = Pick<Firing, 'path' | 'token' | 'signal'>

/** Starts a function that keeps running until it has lost its holder. */
const running = (start: (hold: (holder: Holder) => Promise<void>) => unknown): Promise<Holder> =>
  new Promise((resolve) =>
    start((holder) => {
      resolve(holder)
      return new Promise((stop) => holder.signal.addEventListener('abort', () => stop()))
    }),
  )

const holders: Readonly<Record<string, (client: Client) => Promise<Holder>>> = {
  lock: (client) => client.lock('/lock'),
  'shared lock': (client) => client.lock('/lock', { shared: true }),
  'lock of lockAll': async (client) => (await client.lockAll(['/a', '/b'])).locks[1] as Holder,
  'lock of runOnce': (client) => running((hold) => codeOf(client.runOnce('once', hold))),
  lease: (client) => client.semaphore('/permits', 2).acquire(),
  term: (client) => running((hold) => client.elect('/leader', hold)),
  "singleton's term": (client) => running((hold) => client.singleton('one', hold)),
  'queue item': (client) =>
    client
      .queue('/queue')
      .put(1)
      .then(() => client.queue('/queue').take()),
  "task's run": async (client) => {
    await client.workers('/pool').submit(1)
    return running((hold) => client.workers('/pool').work((_, run) => hold(run)))
  },
  "job's run": async (client) => {
    await client.jobs('jobs').submit(1)
    return running((hold) => client.jobs('jobs').work((_, run) => hold(run)))
  },
  firing: (client) => running((hold) => client.schedule('report', { everyMs: 1000 }, hold)),
}

const write = (client: Client, ifHeld: Pick<Holder, 'path' | 'token'>): Promise<string> =>
  codeOf(client.multi([{ type: 'setData', path: '/', data: 1 }], { ifHeld }))

describe('a fenced write @slow', () => {
  // A lost run counts as a failure.
  beforeEach(() => setWarningHandler(() => {}))
  afterEach(() => setWarningHandler(undefined))

  for (const [name, acquire] of Object.entries(holders))
    for (const root of ['/', '/billing'])
      it(`is applied in every namespace until a ${name} from ${root} is lost`, async () => {
        await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
        const [own, other] = ensemble.coords as readonly Client[] as [Client, Client]
        await ensemble.until(Promise.all([own.create('/billing'), own.create('/shop')]))
        const holder = await ensemble.until(acquire(own.namespace(root)))
        const writers = [own, other].flatMap((client) => ['/', '/billing', '/shop'].map((at) => client.namespace(at)))
        const outcomes = async (): Promise<unknown> =>
          new Set(await ensemble.until(Promise.all(writers.map((writer) => write(writer, holder)))))
        assert.deepEqual(await outcomes(), new Set(['done']))
        ensemble.expireSession(ensemble.coords[0])
        await ensemble.advance(30_000)
        assert.deepEqual(await outcomes(), new Set(['COORD_LOCK_LOST']))
      })

  it('takes the path of a plain { path, token } as relative to its own namespace', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const { path, token } = await ensemble.until(coord.namespace('/billing').lock('/lock'))
    const writes = [coord.namespace('/billing'), coord].map((client) => write(client, { path, token }))
    assert.deepEqual(await ensemble.until(Promise.all(writes)), ['done', 'COORD_LOCK_LOST'])
  })

  for (const [end, runMs] of Object.entries({ finished: 0, 'timed out': 5000 }))
    it(`is rejected for a firing that has ${end}, although its process still leads`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const firings: Firing[] = []
      const outcomes: string[] = []
      const job = async (firing: Firing): Promise<void> => {
        if (firings.push(firing) === 2) for (const each of firings) outcomes.push(await write(coord, each))
        else await ensemble.sleep(runMs)
      }
      coord.schedule('report', { everyMs: 1000 }, job, { timeoutMs: 500 })
      await ensemble.advance(2500)
      assert.deepEqual(outcomes, ['COORD_LOCK_LOST', 'done'])
    })
})
