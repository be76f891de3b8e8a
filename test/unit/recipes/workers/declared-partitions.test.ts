/** The running partitions follow the last call of `partition()`. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Workers } from '../../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'
import { testWith } from '../../../support/with-fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: 5 }))

const keysOf = async (shards: Workers<unknown>): Promise<string> =>
  (await shards.status()).tasks
    .map(({ id }) => id.slice(2))
    .sort()
    .join()

describe('the declaration of partitions', () => {
  test('restarts only the partitions whose value has changed, after their runs have stopped', async (ensemble) => {
    const first = ensemble.coords[0].namespace('/app').workers<string>('/shards')
    const second = ensemble.coords[1].workers('/app/shards')
    const events: string[] = []
    await ensemble.until(
      first.work(
        async (value, { signal }) => {
          events.push(`start ${value}`)
          await once(signal, 'abort')
          await ensemble.sleep(500)
          events.push(`stop ${value}`)
        },
        { capacity: 5 },
      ),
    )
    for (const b of ['b1', 'b1', 'b2', 'b2']) {
      await ensemble.until(second.partition({ a: 'a1', b }))
      await ensemble.advance(2000)
    }
    assert.deepEqual(events, ['start a1', 'start b1', 'stop b1', 'start b2'])
  })

  test('applies one whole list if two processes declare at once', async (ensemble) => {
    const [old, next] = [ensemble.coords[0].workers('/shards'), ensemble.coords[1].workers('/shards')]
    await ensemble.until(Promise.all([old.partition({ all: 1 }), next.partition({ first: 1, second: 2 })]))
    await ensemble.advance(100)
    assert.match(await ensemble.until(keysOf(old)), /^(all|first,second)$/)
  })

  test("applies a client's overlapping calls in their order", async (ensemble) => {
    const shards = ensemble.coords[0].workers('/shards')
    await ensemble.until(Promise.all(['a', 'b', 'c'].map((key) => shards.partition({ [key]: 1 }))))
    assert.equal(await ensemble.until(keysOf(shards)), 'c')
  })

  test("applies a client's calls in their order after an outage @slow", async (ensemble) => {
    const [a, b, coord] = ensemble.coords
    ensemble.partition([coord], [a, b])
    await ensemble.advance(500)
    const calls: Promise<void>[] = []
    for (const key of 'abcdefgh') {
      calls.push(coord.workers('/shards').partition({ [key]: 1 }))
      await ensemble.advance(700)
    }
    await ensemble.advance(30_000)
    ensemble.heal()
    await ensemble.until(Promise.all(calls), 100_000)
    assert.equal(await ensemble.until(keysOf(coord.workers('/shards'))), 'h')
  })

  test('leaves no writes of a rejected call to overlap with the next call @slow', async (ensemble) => {
    const shards = ensemble.coords[0].workers('/shards')
    const many = Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [`shard-${index}`, 1]))
    const rejected = assert.rejects(shards.partition({ huge: 'x'.repeat(2_000_000), ...many }), {
      code: 'COORD_TOO_LARGE',
    })
    await ensemble.until(Promise.all([rejected, shards.partition({ only: 1 })]))
    await ensemble.advance(1000)
    assert.equal(await ensemble.until(keysOf(shards)), 'only')
  })

  test('removes partitions although a quota is exceeded', async (ensemble) => {
    const [coord] = ensemble.coords
    const shards = coord.workers('/shards')
    await ensemble.until(shards.partition({ a: 1, b: 1, c: 1 }))
    await ensemble.until(coord.setQuota('/shards', { hardCount: 3 }))
    await ensemble.until(shards.partition({ a: 1 }))
    assert.equal(await ensemble.until(keysOf(shards)), 'a')
  })
})
