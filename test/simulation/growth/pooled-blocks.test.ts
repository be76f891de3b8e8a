/** Small values arrive between other traffic. None of them may keep its pooled block alive for as long as it lives. */
import assert from 'node:assert/strict'
import { buffersKeptBy } from '../../../benchmarks/growth/memory.ts'
import { blockBytes, copyOf, transientCopyOf } from '../../../lib/base/bytes.ts'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { overFrames } from '../../behaviour/modes/over-frames.ts'
import { create, Fixture } from '../../unit/core/tree/fixture.ts'
import { sharesBlock } from './shares-block.ts'
import { smallBuffers } from './small-buffers.ts'

const count = 200
const value = new Uint8Array(100)
const day = 86_400_000
const never = new Promise<void>(() => {})

/** Uses up the current block of each pool, as reads and writes of larger values do. */
function makeTraffic(): void {
  const bytes = Buffer.allocUnsafe(4000)
  Buffer.allocUnsafe(4000)
  for (const copy of [copyOf, copyOf, transientCopyOf, transientCopyOf]) copy(bytes)
}

/** Prepares a holder, and returns a function that gives it one more value. The test keeps that function's results. */
type Holder = (coord: Coord<Uint8Array>) => Promise<(id: string) => unknown>

const holders: Record<string, Holder> = {
  leaves: async (coord) => (id) => coord.create(`/${id}`, value),
  parents: async (coord) => (id) => Promise.all([coord.create(`/${id}`, value), coord.create(`/${id}/child`)]),
  keys: async (coord) => (id) => coord.keyValue('store').set(id, value, { ttlMs: day }),
  'a tree cache @sample': async (coord) => {
    const cache = await coord.treeCache('/')
    return (id) => coord.create(`/${id}`, value).then(() => cache.get(id))
  },
  caches: async (coord) => async (id) => coord.cache(await coord.create(`/${id}`, value)),
  groups: async (coord) => (id) => coord.group(`/${id}`).join(value),
  services: async (coord) => {
    await coord.services.watch('api')
    return (id) => coord.services.register('api', { address: id, port: 1 })
  },
  elections: async (coord) => (id) => coord.elect(`/${id}`, { data: value, onElected: () => {} }),
  'held locks': async (coord) => (id) => coord.lock(`/${id}`),
  'waiting locks': async (coord) => () => [coord.lock('/lock').catch(() => {})],
  'taken items @sample': async (coord) => () =>
    coord
      .queue('/q')
      .put(value)
      .then(() => coord.queue('/q').take()),
  'waiting producers': async (coord) => () => [
    coord
      .synchronousQueue('/q')
      .put(value)
      .catch(() => {}),
  ],
  'a stream that is not read': async (coord) => {
    await coord.watch('/t', { recursive: true, includeData: true }).next()
    await coord.create('/t')
    return () => coord.setData('/t', value)
  },
  'running tasks': async (coord) => {
    await coord.workers('/w').work(() => never, { capacity: count })
    return () => coord.workers('/w').submit(value)
  },
  'running jobs': async (coord) => {
    await coord.jobs('q').work((job) => never.then(() => job), { capacity: count })
    return () => coord.jobs('q').submit(value)
  },
  'finished jobs': async (coord) => {
    await coord.jobs('q').work(() => value)
    return async () => {
      const job = await coord.jobs('q').submit(value)
      return job.result().then(() => job)
    }
  },
  'sleeping workflows': async (coord) => {
    await coord.jobs('q').work((_, run) => run.sleep('wait', day))
    return () => coord.jobs('q').submit(value)
  },
  'the steps of a running workflow': async (coord) => {
    let proceed = (_id: string): void => {}
    await coord.jobs('q').work(async (_, run) => {
      for (;;)
        await run.step(
          await new Promise<string>((resolve) => {
            proceed = resolve
          }),
          () => value,
        )
    })
    await coord.jobs('q').submit(value)
    return (id) => proceed(id)
  },
}

for (const [mode, sessionFactoryFor] of Object.entries({ 'in a member': undefined, 'over a connection': overFrames }))
  describe(`no pooled block is kept ${mode}`, () => {
    before(() => setWarningHandler(() => {}))
    after(() => setWarningHandler(undefined))

    for (const [name, prepare] of Object.entries(holders))
      it(`by ${name}`, async () => {
        await using ensemble = await TestEnsemble.create<1, Uint8Array>(
          { size: 1 },
          { limits: smallBuffers, sessionFactoryFor },
        )
        const add = await ensemble.until(prepare(ensemble.coords[0]))
        const kept: unknown[] = []
        const mebibytes = await buffersKeptBy(async () => {
          while (kept.length < count) {
            await ensemble.advance(1)
            makeTraffic()
            kept.push(await ensemble.until(Promise.resolve(add(`n${kept.length}`))))
          }
        })
        const bytes = (mebibytes * 2 ** 20) / kept.length
        assert.ok(bytes < blockBytes / 2, `each value keeps ${Math.round(bytes)} bytes`)
      })
  })

describe('no pooled block is kept in a member', () => {
  it('by an old parent in a small tree, in which other nodes come and go @sample', () => {
    const fixture = new Fixture()
    fixture.do(create('/parent', { data: value }))
    fixture.create('/parent/child')
    for (let round = 0; round < 5000; round++) {
      fixture.create('/brief')
      fixture.do({ type: 'delete', path: '/brief', version: -1 })
    }
    fixture.state.tree.settle()
    assert.ok(!sharesBlock(fixture.state.tree.find('/parent')?.data as Uint8Array))
  })
})
