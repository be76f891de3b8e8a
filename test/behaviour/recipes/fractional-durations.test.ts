/** A computed duration often has a fraction of a millisecond, which is rounded up. */
import assert from 'node:assert/strict'
import { bucketOf } from '../../../lib/core/jobs/records/kept-ids.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a duration with a fraction @slow', () => {
  const ms = 5000.25

  it('is rounded up where it is stored', async () => {
    await using ensemble = await createTestEnsemble({ valueEncoding: 'json', sessionTimeoutMs: ms })
    const [coord] = ensemble.coords
    await ensemble.until(coord.jobs('mails').work(() => 1, { timeoutMs: ms, graceMs: 0.5 }))
    const writes: Record<string, () => Promise<unknown>> = {
      '/node': () => coord.create('/node', 1, { mode: 'persistent-ttl', ttlMs: ms }),
      '/multi': () => coord.multi([{ type: 'create', path: '/multi', mode: 'persistent-ttl', ttlMs: ms }]),
      '/key-value/store/set': () => coord.keyValue('store').set('set', 1, { ttlMs: ms }),
      '/key-value/store/sum': () => coord.keyValue('store').add('sum', 1, { ttlMs: ms }),
      '/claims/key': () => coord.claim('key', { keptMs: ms }),
      '/once/key/done': () => coord.runOnce('key', () => {}, { keptMs: ms }),
      [`/jobs/mails/taken/${bucketOf('a')}`]: () => coord.jobs('mails').submit(1, { id: 'a', idKeptMs: ms }),
      '/jobs/mails/ended/b': async () => (await coord.jobs('mails').submit(1, { id: 'b', keptMs: ms })).result(),
    }
    for (const [path, write] of Object.entries(writes))
      assert.equal((await ensemble.until(write().then(() => coord.getMode(path)))).ttlMs, 5001, path)
    assert.equal(coord.session.timeoutMs, 5001)
    assert.equal((await ensemble.until(coord.openSession({ timeoutMs: 6000.25 }))).timeoutMs, 6001)
    assert.equal((await ensemble.until(coord.keyValue('store').add('brief', 1, { ttlMs: 0.25 }))).leftMs, 1)
  })

  it('delays work for at least that long', async () => {
    await using ensemble = await createTestEnsemble({ valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const [jobs, queue] = [coord.jobs('mails'), coord.queue('/queue')]
    const limit = coord.rateLimit('api', { limit: 1, perMs: ms })
    await ensemble.until(jobs.work(() => 1))
    const waits: (() => Promise<unknown>)[] = [
      async () => (await jobs.submit(1, { delayMs: ms })).result(),
      () => queue.put(1, { delayMs: ms }).then(async () => (await queue.take()).done()),
      () => limit.take('key').then(() => limit.take('key')),
      () =>
        new Promise<void>((resolve) => {
          let runs = 0
          coord.schedule('report', { everyMs: ms }, () => ++runs === 2 && resolve(), { jitterMs: 0.5, lateMs: ms })
        }),
    ]
    for (const wait of waits) {
      const since = ensemble.now
      await ensemble.until(wait())
      assert.ok(ensemble.now - since >= ms, String(wait))
    }
  })
})
