/** A scrape of several simulated members does not wait for one that has crashed. */
import assert from 'node:assert/strict'
import { observe } from 'embedded-coord/adapters/metrics'
import { createTestEnsemble } from 'embedded-coord/testing'
import { Registry } from 'prom-client'
import { leaderFirst } from '../../../support/coords.ts'
import { scrape } from './scrape.ts'

describe('a scrape after a simulated crash', () => {
  for (const isRefreshing of [false, true])
    it(`reports the other members${isRefreshing ? ', if the crash interrupts a refresh' : ''}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
      const registry = new Registry()
      for (const coord of ensemble.coords) {
        await ensemble.until(coord.jobs('mails').submit('hello', { id: 'welcome' }))
        await ensemble.until(coord.queue('/orders').put(1))
        observe(coord, registry)
      }
      const [leader] = leaderFirst(ensemble.coords)
      const interrupted = isRefreshing ? leader.measurements.refresh?.() : undefined
      ensemble.crash(leader)
      await ensemble.until(Promise.resolve(interrupted))
      for (let round = 0; round < 2; round += 1) {
        await ensemble.advance(30_000)
        const waiting = (await ensemble.until(scrape(registry))).filter(
          ({ name, labels, value }) => name === 'embedded_coord_jobs' && labels['state'] === 'waiting' && value === 1,
        )
        assert.ok(waiting.length >= 2)
      }
    })
})
