/** The running partitions follow the last call of `partition()`. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Workers } from '../../../lib/recipes/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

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

  for (const kind of ['partition', 'submitted task'])
    test(`runs the new value if a ${kind} returns before the master has noticed the change`, async (ensemble) => {
      const [coord, other] = ensemble.coords
      const shards = coord.workers<string>('/shards')
      const started: string[] = []
      const untilChanged = async (value: string): Promise<void> => {
        started.push(value)
        if (value === 'old') await new Promise((watch) => void coord.exists('/shards/tasks/k-a', { watch }))
      }
      await ensemble.until(shards.work(untilChanged))
      await ensemble.until<unknown>(
        kind === 'partition' ? shards.partition({ a: 'old' }) : shards.submit('old', { id: 'a' }),
      )
      await ensemble.advance(1000)
      await ensemble.until(other.workers('/shards').partition({ a: 'new' }))
      await ensemble.advance(1000)
      assert.deepEqual(started, ['old', 'new'])
      assert.equal(await ensemble.until(keysOf(shards)), '')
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

  test("applies a client's calls in their order after a short outage @slow", async (ensemble) => {
    const [a, b, coord] = ensemble.coords
    ensemble.partition([coord], [a, b])
    await ensemble.advance(500)
    const calls: Promise<void>[] = []
    for (const key of 'abcdefgh') {
      calls.push(coord.workers('/shards').partition({ [key]: 1 }))
      await ensemble.advance(700)
    }
    ensemble.heal()
    await ensemble.until(Promise.all(calls), 100_000)
    assert.equal(await ensemble.until(keysOf(coord.workers('/shards'))), 'h')
  })

  test('rejects all calls in a long outage, and applies none of them later @slow', async (ensemble) => {
    const [a, b, coord] = ensemble.coords
    const shards = coord.workers('/shards')
    await ensemble.until(shards.partition({ old: 1 }))
    ensemble.partition([coord], [a, b])
    const calls = ['a', 'b', 'c'].map((key) =>
      assert.rejects(shards.partition({ [key]: 1 }), { code: 'COORD_NO_QUORUM', notApplied: true }),
    )
    await ensemble.until(Promise.all(calls), 11_000)
    ensemble.heal()
    await ensemble.advance(30_000)
    assert.equal(await ensemble.until(keysOf(shards)), 'old')
    await ensemble.until(a.workers('/shards').partition({ next: 1 }), 1000)
  })

  test("waits for another client's call beyond the request timeout @slow", async (ensemble) => {
    const turn = await ensemble.until(ensemble.coords[1].lock('/shards/masters/declaring'))
    const shards = ensemble.coords[0].workers('/shards')
    const declared = shards.partition({ a: 1 })
    await ensemble.advance(25_000)
    assert.equal(await ensemble.until(keysOf(shards)), '')
    await ensemble.until(Promise.all([turn.release(), declared]))
    assert.equal(await ensemble.until(keysOf(shards)), 'a')
  })

  test('never cancels a submitted task', async (ensemble) => {
    const shards = ensemble.coords[0].workers('/shards')
    const error = { code: 'COORD_BAD_ARGUMENTS', notApplied: true }
    const task = await ensemble.until(shards.submit(1, { id: 'import' }))
    for (const values of [{ a: 1 }, {}]) await ensemble.until(assert.rejects(shards.partition(values), error))
    assert.equal(await ensemble.until(keysOf(shards)), 'import')
    await ensemble.until(task.cancel())
    await ensemble.until(shards.partition({ a: 1 }))
    await ensemble.until(assert.rejects(shards.submit(1, { id: 'import' }), error))
    const unnamed = await ensemble.until(shards.submit(1))
    await ensemble.until(shards.partition({}))
    await ensemble.until(shards.submit(1, { id: 'import' }))
    assert.equal(await ensemble.until(keysOf(shards)), [unnamed.id.slice(2), 'import'].sort().join())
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
