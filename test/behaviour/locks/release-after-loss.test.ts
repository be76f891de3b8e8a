/** After a loss of quorum, a handle without a callback passes on when it is released, or when its session times out. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Client } from 'embedded-coord'
import type { TestEnsemble } from 'embedded-coord/testing'
import { createTestEnsemble } from '../modes/mode.ts'

type Acquire = (client: Client) => Promise<{ readonly signal: AbortSignal; release(): Promise<void> }>

const handles: Record<string, Acquire> = {
  lock: (client) => client.lock('/a'),
  tryLock: async (client) => (await client.tryLock('/a')) ?? client.lock('/a'),
  lockAll: (client) => client.lockAll(['/a', '/b']),
  'semaphore lease': (client) => client.semaphore('/a', 1).acquire(),
  'queue item': (client) => client.queue('/queue').take(),
  'queue item that is acknowledged': async (client) => {
    const item = await client.queue('/queue').take()
    return { signal: item.signal, release: () => assert.rejects(item.done(), { code: 'COORD_LOCK_LOST' }) }
  },
}

const start = (): Promise<TestEnsemble<3>> => createTestEnsemble({ size: 3, durable: true, valueEncoding: 'json' })

async function loseQuorum(ensemble: TestEnsemble<3>): Promise<void> {
  const [a, b, c] = ensemble.coords
  await ensemble.advance(2000)
  ensemble.partition([a], [b, c])
  ensemble.partition([b], [c])
  await ensemble.advance(10_500)
  ensemble.heal()
}

describe('after a loss of quorum @slow', () => {
  for (const [name, acquire] of Object.entries(handles))
    it(`a ${name} passes on soon after its release`, async () => {
      await using ensemble = await start()
      const [a, b] = ensemble.coords
      await ensemble.until(a.queue('/queue').put(1))
      const handle = await ensemble.until(acquire(a))
      const released = once(handle.signal, 'abort').then(async () => {
        await ensemble.sleep(6000)
        await handle.release()
        return ensemble.now
      })
      const acquired = acquire(b).then(() => ensemble.now)
      await loseQuorum(ensemble)
      const gapMs = (await ensemble.until(acquired)) - (await ensemble.until(released))
      assert.ok(gapMs >= 0 && gapMs < 2000, `${gapMs} ms`)
    })

  it('a lock that is never released passes on after the session timeout', async () => {
    await using ensemble = await start()
    const [a, b] = ensemble.coords
    await ensemble.until(a.lock('/a'))
    const acquired = b.lock('/a')
    await loseQuorum(ensemble)
    const healedAt = ensemble.now
    await ensemble.until(acquired, 15_000)
    assert.ok(ensemble.now - healedAt >= 10_000, `${ensemble.now - healedAt} ms`)
  })

  it('neither a deleted lock nor a waiting lockAll delays the client', async () => {
    await using ensemble = await start()
    const [a, b] = ensemble.coords
    await ensemble.until(a.lock('/deleted').then(({ path }) => b.delete(path)))
    const blocking = await ensemble.until(b.lock('/b'))
    const all = a.lockAll(['/a', '/b'])
    await loseQuorum(ensemble)
    await ensemble.advance(5000)
    assert.equal(a.state, 'connected')
    await ensemble.until(blocking.release())
    assert.equal((await ensemble.until(all)).held, true)
  })
})
