/** Every call that starts something long-lived waits for a quorum, instead of rejecting after the request timeout. */

import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { entityOptions } from '../../support/public-calls.ts'

type Start = (coord: Coord<unknown>, options: { readonly signal?: AbortSignal }) => Promise<unknown>

const starts: Readonly<Record<string, Start>> = {
  cache: (coord, options) => coord.cache('/value', options),
  treeCache: (coord, options) => coord.treeCache('/values', options),
  'group.join': (coord, options) => coord.group('/crew').join(1, options),
  'group.watch': (coord, options) => coord.group('/crew').watch(options),
  'names.watch': (coord, options) => coord.names('/names').watch('ledger', options),
  'services.register': (coord, options) => coord.services.register('api', { url: 'http://api.test' }, options),
  'services.watch': (coord, options) => coord.services.watch('api', options),
  'topic.subscribe': (coord, options) => coord.topic('/news').subscribe(() => {}, options),
  entities: (coord, options) => coord.entities('/rooms', { ...entityOptions, ...options }),
  'jobs.work': (coord, options) => coord.jobs('mails').work(() => {}, options),
  'workers.work': (coord, options) => coord.workers('/tasks').work(() => {}, options),
}

describe('a call that starts something long-lived', () => {
  for (const outageMs of [0, 30_000])
    it(`waits for a quorum until its signal aborts or the client closes, ${outageMs} ms into an outage @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 5, valueEncoding: 'json', seed: 1 })
      const [a, b, ...majority] = ensemble.coords
      ensemble.partition([a, b], majority)
      await ensemble.advance(outageMs)
      const abort = new AbortController()
      const outcomes = Object.entries(starts).map(async ([name, start]) => {
        const calls = [start(a, {}), start(a, { signal: abort.signal }), start(b, {})]
        const ends = calls.map((call) => call.then(() => 'started').catch((error) => error.code))
        return [name, await Promise.all(ends)] as const
      })
      await ensemble.advance(40_000)
      abort.abort()
      await ensemble.until(b.close())
      ensemble.heal()
      // A member that has not noticed the outage yet still serves reads, so a view can open at once.
      const mayOpen = (name: string) => outageMs === 0 && /cache|watch|subscribe/i.test(name)
      for (const [name, ends] of await ensemble.until(Promise.all(outcomes)))
        if (!mayOpen(name) || ends.some((end) => end !== 'started'))
          assert.deepEqual({ name, ends }, { name, ends: ['started', 'ABORT_ERR', 'COORD_CLOSED'] })
    })

  it('opens a cache with the value that was written during the outage', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', seed: 1 })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(30_000)
    const opened = a.cache('/value', { default: 0 })
    await ensemble.until(b.create('/value', 7))
    await ensemble.advance(40_000)
    ensemble.heal()
    const { value, stale } = await ensemble.until(opened)
    assert.deepEqual({ value, stale }, { value: 7, stale: false })
  })

  it('rejects at once if the ensemble denies it', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [a] = ensemble.coords
    await ensemble.until(a.create('/value', 1, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'd' }] }))
    await assert.rejects(ensemble.until(a.cache('/value')), { code: 'COORD_NO_AUTH' })
  })
})
