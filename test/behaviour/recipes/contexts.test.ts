/**
 * Every application callback runs in the async context in which it was registered. It must not inherit the context of
 * the request that triggered it, because that request may belong to another tenant.
 */
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import type { ValueCodec } from '../../../lib/api/values/values.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { Firing } from '../../../lib/recipes/index.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const request = new AsyncLocalStorage<string>()

/** Records the async contexts in which each callback was called. */
class Calls {
  readonly #seen = new Map<string, Set<string | undefined>>()

  /** Creates a callback that records its context and returns the value of `result`. */
  of<T>(name: string, result?: (...args: never[]) => T): (...args: unknown[]) => T {
    if (!this.#seen.has(name)) this.#seen.set(name, new Set())
    return (...args) => {
      this.#seen.get(name)?.add(request.getStore())
      return result?.(...(args as never[])) as T
    }
  }

  assertOnly(context: string): void {
    const found = [...this.#seen].map(([name, contexts]) => `${name}: ${[...contexts].join(' and ') || 'not called'}`)
    const expected = [...this.#seen.keys()].map((name) => `${name}: ${context}`)
    assert.deepEqual(found, expected)
  }
}

/** Registers a callback with every API that accepts callbacks. */
async function registerAll(coord: Coord<unknown>, calls: Calls): Promise<void> {
  const abort = (name: string) => (holder: { readonly signal: AbortSignal }) =>
    holder.signal.addEventListener('abort', calls.of(name))
  coord.on('state', calls.of('state'))
  coord.prependOnceListener('state', calls.of('state, once'))
  coord.member.on('members', calls.of('members'))
  await coord.create('/watched')
  await coord.getData('/watched', { watch: calls.of('watch of getData') })
  await coord.exists('/missing', { watch: calls.of('watch of exists') })
  await coord.getChildren('/watched', { watch: calls.of('watch of getChildren') })
  await coord.addWatch('/watched', 'persistent-recursive', calls.of('addWatch'))
  await coord.namespace('/watched').addWatch('/', 'persistent', calls.of('addWatch of a namespace'))
  const session = await coord.openSession()
  await session.addWatch('/watched', 'persistent', calls.of('addWatch of a session'))

  const fail = (): never => {
    throw new Error('of the application')
  }
  const worker = await coord
    .workers('/tasks')
    .work(calls.of('work', (_: unknown, run: never) => abort('a task’s signal')(run)))
  worker.on('failed', () => {})
  const failing = await coord.workers('/failing', { attempts: 2 }).work(fail)
  failing.on('failed', calls.of('failed task'))
  const jobs = await coord.jobs('mails').work(calls.of('a job'))
  jobs.on('failed', () => {})
  await coord.topic('/news').subscribe(calls.of('a message'))
  const election = coord.elect('/leader', {
    onElected: calls.of('onElected', abort('a term’s signal')),
    onLeader: calls.of('onLeader'),
  })
  election.on('elected', calls.of('elected')).on('ended', calls.of('ended'))
  coord.singleton('one', calls.of('singleton'))
  const untilTimeout = (firing: Firing) => {
    abort('a firing’s signal')(firing)
    return new Promise(() => {})
  }
  const schedule = coord.schedule('job', { everyMs: 1000 }, calls.of('schedule', untilTimeout), {
    timeoutMs: 500,
  })
  schedule.on('fired', calls.of('fired')).on('failed', () => {})
  coord.schedule('failing', { everyMs: 1000 }, fail).on('failed', calls.of('failed firing'))

  const parse = calls.of('parse', (value: unknown) => Number(value))
  const cache = await coord.cache('/config/limit', { parse, default: 5 })
  cache.on('change', calls.of('change of a cache'))
  const tree = await coord.treeCache('/config')
  tree.on('change', calls.of('change of a tree')).once('update', calls.of('update of a tree'))
  const services = await coord.services.watch('api', { filter: calls.of('filter', () => true) })
  services.on('added', calls.of('added'))
  const group = await coord.group('/crew').watch()
  group.on('joined', calls.of('joined'))
  const name = await coord.names('/names').watch('db')
  name.on('change', calls.of('change of a name'))

  const lock = await coord.lock('/lock')
  abort('a lock’s signal')(lock)
  lock.onReleaseRequested(calls.of('onReleaseRequested'))
  await coord.withLock('/other', calls.of('withLock'))
  await coord.runOnce('migrate', calls.of('runOnce'))
}

/** Triggers every registered callback. */
async function causeAll(coord: Coord<unknown>): Promise<void> {
  await coord.setData('/watched', 1)
  await coord.create('/watched/child')
  await coord.create('/missing')
  await coord.workers('/tasks').submit('task')
  await coord.workers('/failing').submit('task')
  await coord.jobs('mails').submit('job')
  await coord.topic('/news').publish('message')
  await coord.create('/config/limit', 7, { parents: true })
  await coord.services.register('api', { address: 'here', port: 1 })
  await coord.group('/crew').join()
  await coord.names('/names').bind('db', 'db-1')
  await coord.requestRelease('/lock')
}

describe('an application callback', () => {
  it('runs in the async context in which it was registered, for every client API @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const calls = new Calls()
    await ensemble.until(request.run('registration', () => registerAll(coord, calls)))
    await request.run('another request', async () => {
      await ensemble.until(causeAll(coord))
      await ensemble.advance(5_000)
      await ensemble.join()
      ensemble.expireSession(coord)
      await ensemble.advance(20_000)
    })
    calls.assertOnly('registration')
  })

  it("runs in the async context of joinEnsemble() if it was passed as an option, except that decode() runs in the reader's context", async () => {
    using folder = new TempFolder()
    const calls = new Calls()
    const decoding = new Calls()
    const codec: ValueCodec<string> = {
      name: 'own',
      encode: (value) => Buffer.from(value),
      decode: decoding.of('decode', (bytes: Uint8Array) => Buffer.from(bytes).toString()),
    }
    const authenticate = calls.of('authenticate', async () => ['ann'])
    const coord = await request.run('registration', () =>
      joinEnsemble({
        valueEncoding: codec,
        authSchemes: [{ scheme: 'token', authenticate }],
        listen: { port: 0, host: '127.0.0.1' },
        storage: 'memory',
        peers: calls.of('peers', async () => []),
        waitFor: 'start',
      }),
    )
    // Without a listener, the warning about the empty list would be logged after a delay, during another test.
    coord.member.on('warning', () => {})
    await request.run('another request', () => coord.close())
    await using alone = await request.run('registration', () =>
      joinEnsemble({ valueEncoding: codec, authSchemes: [{ scheme: 'token', authenticate }] }),
    )
    await request.run('another request', async () => {
      await alone.addAuth('token', 'secret')
      await alone.create('/text', 'text')
    })
    const writing = request.run('another request', () => Promise.all([alone.setData('/text', 'one'), alone.sync()]))
    const reading = request.run('reader', () => alone.getData('/text', { consistency: 'linearizable' }))
    await Promise.all([writing, reading])
    await request.run('registration', () =>
      alone.exportSnapshot(folder.at('file'), { onProgress: calls.of('onProgress') }),
    )
    calls.assertOnly('registration')
    decoding.assertOnly('reader')
  })

  it('works with off(), listenerCount() and events.once() when it is registered as an event listener', async () => {
    await using coord = await joinEnsemble()
    const listener = (): void => {}
    const count = coord.listenerCount('state')
    coord.on('state', listener).once('state', listener).prependListener('state', listener)
    assert.deepEqual(coord.listeners('state').slice(-2), [listener, listener])
    for (let i = 0; i < 3; i++) coord.off('state', listener)
    assert.equal(coord.listenerCount('state'), count)
    assert.throws(() => coord.on('state', 'text' as never), /listener.*must be of type function/)
    const closed = once(coord, 'state')
    await coord.close()
    assert.equal((await closed)[0], 'closed')
    assert.equal(coord.listenerCount('state'), count)
  })
})
