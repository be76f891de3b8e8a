/** Invalid arguments fail immediately with a `TypeError` or `RangeError` that names them, and have no side effects. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { fenceHeaders, sqlGuard } from '../../../lib/recipes/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const address = { address: '10.0.0.5', port: 80 }
const nothing = (): void => {}

const test = testWith(async () => {
  const ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
  await ensemble.until(ensemble.coords[0].create('/left', 1))
  return ensemble
}, 'coords')

/**
 * Every call that takes options, keyed by the name in its error message. A prefix before a colon only makes the key
 * unique.
 */
const takingOptions: Readonly<Record<string, (coord: Coord<unknown>, options: never) => unknown>> = {
  lock: (coord, options) => coord.lock('/l', options),
  tryLock: (coord, options) => coord.tryLock('/l', options),
  withLock: (coord, options) => coord.withLock('/l', nothing, options),
  lockAll: (coord, options) => coord.lockAll(['/l'], options),
  'semaphore.acquire': (coord, options) => coord.semaphore('/s', 1).acquire(options),
  'semaphore.tryAcquire': (coord, options) => coord.semaphore('/s', 1).tryAcquire(options),
  'semaphore.resize': (coord, options) => coord.semaphore('/s', 1).resize(2, options),
  elect: (coord, options) => coord.elect('/e', { onElected: nothing, ...(options as object) }),
  claim: (coord, options) => coord.claim('key', options),
  runOnce: (coord, options) => coord.runOnce('key', nothing, options),
  publish: (coord, options) => coord.topic('/t').publish(1, options),
  subscribe: (coord, options) => coord.topic('/t').subscribe(nothing, options),
  'barrier.set': (coord, options) => coord.barrier('/b').set(options),
  'barrier.remove': (coord, options) => coord.barrier('/b').remove(options),
  'barrier.wait': (coord, options) => coord.barrier('/b').wait(options),
  'doubleBarrier.enter': (coord, options) => coord.doubleBarrier('/d', 1).enter(options),
  'doubleBarrier.leave': (coord, options) => coord.doubleBarrier('/d', 1).leave(options),
  'counter.get': (coord, options) => coord.counter('/c').get(options),
  'counter.add': (coord, options) => coord.counter('/c').add(1, options),
  'counter.compareAndSet': (coord, options) => coord.counter('/c').compareAndSet(0, 1, options),
  'group.join': (coord, options) => coord.group('/g').join(1, options),
  'group.watch': (coord, options) => coord.group('/g').watch(options),
  'services.register': (coord, options) => coord.services.register('api', address, options),
  'services.watch': (coord, options) => coord.services.watch('api', options),
  cache: (coord, options) => coord.cache('/v', options),
  treeCache: (coord, options) => coord.treeCache('/v', options),
  set: async (coord, options) => (await coord.cache('/v')).set(1, options),
  revisions: async (coord, options) => (await coord.cache('/v')).revisions(options),
  rollback: async (coord, options) => (await coord.cache('/v')).rollback(0, options),
  'tree: publish': async (coord, options) => (await coord.treeCache('/v')).publish({}, options),
  rollOut: async (coord, options) => (await coord.cache('/v')).rollOut(1, options),
  'tree: rollOut': async (coord, options) => (await coord.treeCache('/v')).rollOut({ a: 1 }, options),
  widenRollOut: async (coord, options) => (await coord.cache('/v')).widenRollOut(options),
  completeRollOut: async (coord, options) => (await coord.cache('/v')).completeRollOut(options),
  cancelRollOut: async (coord, options) => (await coord.cache('/v')).cancelRollOut(options),
  bind: (coord, options) => coord.names('/n').bind('a', 'b', options),
  unbind: (coord, options) => coord.names('/n').unbind('a', options),
  rebind: (coord, options) => coord.names('/n').rebind('a', 'b', options),
  resolve: (coord, options) => coord.names('/n').resolve('a', options),
  watch: (coord, options) => coord.names('/n').watch('a', options),
  next: (coord, options) => coord.names('/n').ids().next(options),
  submit: (coord, options) => coord.workers('/w').submit(1, options),
  partition: (coord, options) => coord.workers('/w').partition({}, options),
  work: (coord, options) => coord.workers('/w').work(nothing, options),
  status: (coord, options) => coord.workers('/w').status(options),
}

/** Common mistakes, each with the pattern that its error message must match. */
const typed: readonly (readonly [what: string, call: (coord: Coord<unknown>) => unknown, names: RegExp])[] = [
  ['an option as other libraries spell it', (coord) => coord.lock('/l', { timeout: 5 } as never), /'timeoutMs'/],
  ['a number for the options', (coord) => coord.lock('/l', 5 as never), /lock.*object.*5/],
  ['a flag that is none', (coord) => coord.lock('/l', { shared: 'yes' } as never), /shared.*"yes"/],
  [
    'the options first',
    (coord) => coord.withLock('/l', { timeoutMs: 5 } as never, nothing as never),
    /second argument/,
  ],
  ['one path for several', (coord) => coord.lockAll('/l' as never), /array.*"\/l"/],
  [
    'permits as an option',
    (coord) => coord.semaphore('/s', { permits: 2 } as never),
    /permits.*number.*\{"permits":2\}/,
  ],
  ['a candidate without a function', (coord) => coord.elect('/e', {} as never), /onElected/],
  ['no name', (coord) => coord.singleton(nothing as never, undefined as never), /name/],
  ['no function', (coord) => coord.singleton('mailer', undefined as never), /function/],
  [
    'the options of a worker first',
    (coord) => coord.workers('/w').work({ capacity: 1 } as never, nothing as never),
    /first argument of work\(\) must be a function/,
  ],
  ['a name without a target', (coord) => coord.names('/n').bind('x', undefined as never), /target.*undefined/],
  ['no key', (coord) => coord.claim(undefined as never), /key/],
  ['no key of runOnce', (coord) => coord.runOnce('', nothing), /key.*""/],
  ['options instead of the function', (coord) => coord.runOnce('key', { keptMs: 5 } as never), /function/],
  ['a negative duration', (coord) => coord.claim('key', { keptMs: -0.5 }), /keptMs.*0\.5/],
  ['a limit without a period', (coord) => coord.rateLimit('l', { limit: 5 } as never), /perMs.*undefined/],
  [
    'no key of a limit',
    async (coord) => coord.rateLimit('l', { limit: 5, perMs: 5 }).tryTake(undefined as never),
    /key/,
  ],
  ['a topic without a listener', (coord) => coord.topic('/t').subscribe({} as never), /function.*\{\}/],
  ['a count as text', (coord) => coord.doubleBarrier('/d', '3' as never), /count.*"3"/],
  ['an amount as text', (coord) => coord.counter('/c').add('3' as never), /amount.*"3"/],
  ['a port as text', (coord) => coord.services.register('api', { ...address, port: '80' } as never), /port.*"80"/],
  [
    'a part that none has',
    (coord) => coord.services.register('api', { ...address, tags: [] } as never),
    /'tags'.*meta/,
  ],
  [
    'no name of a service',
    (coord) => coord.services.register(address as never, undefined as never),
    /name.*10\.0\.0\.5/,
  ],
  ['a promise of a lock, for SQL', (coord) => sqlGuard(coord.tryLock('/l') as never), /lock/],
  ['no lock, for HTTP', () => fenceHeaders(undefined as never), /lock.*undefined/],
]

async function errorOf(call: () => unknown): Promise<Error> {
  try {
    await call()
  } catch (error) {
    return error as Error
  }
  throw new assert.AssertionError({ message: 'no error' })
}

describe('recipe argument validation', () => {
  for (const [name, call] of Object.entries(takingOptions)) {
    test(`rejects an unknown option of ${name}`, async (ensemble, [coord]) => {
      const before = await coord.getAllChildrenNumber('/')
      const error = await errorOf(() => call(coord, { wrong: true } as never))
      assert.ok(error instanceof TypeError)
      assert.match(error.message, new RegExp(`'wrong' of ${name.replace(/.*: /, '')}`))
      await ensemble.advance(1000)
      assert.equal(await coord.getAllChildrenNumber('/'), before)
    })
  }

  test('describes each common mistake in the error message', async (_, [coord]) => {
    for (const [what, call, names] of typed) {
      const error = await errorOf(() => call(coord))
      assert.ok(error instanceof TypeError || error instanceof RangeError, `${what}: ${error}`)
      assert.match(error.message, names, what)
    }
  })

  test('rejects unknown options in the methods of id generators, workers, service registrations, watchers and group memberships', async (ensemble, [
    coord,
  ]) => {
    const registration = await ensemble.until(coord.services.register('api', address))
    const view = await ensemble.until(coord.services.watch('api'))
    const membership = await ensemble.until(coord.group('/g').join(1))
    const election = coord.elect('/e', { onElected: nothing })
    const wrong = { wrong: true } as never
    assert.throws(() => coord.names('/n').ids(wrong), { name: 'TypeError', message: /'wrong' of ids/ })
    assert.throws(() => coord.workers('/w', wrong), { name: 'TypeError', message: /'wrong' of workers/ })
    for (const call of [
      () => registration.update(wrong),
      () => registration.update({}, wrong),
      () => registration.drain(wrong),
      () => view.pick(wrong),
      () => view.pickNow(wrong),
      () => membership.update(2, wrong),
      () => election.resign(wrong),
    ])
      assert.match((await errorOf(call)).message, /'wrong'/)
    await ensemble.advance(10)
    assert.deepEqual([view.instances[0]?.draining, membership.members[0]?.data], [false, 1])
  })
})
