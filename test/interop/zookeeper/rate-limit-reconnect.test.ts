import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { codeOf } from '../../support/outcomes.ts'
import { longSessionMs, startEnsemble } from './server.ts'

describe('a rate limit on Apache ZooKeeper', () => {
  it('waits while the client reconnects, and rejects once no server answers', async () => {
    const [server = assert.fail()] = await startEnsemble(1, { sessionTimeoutMaxMs: longSessionMs })
    try {
      await using proxy = await FaultyProxy.to(server.port)
      await using client = await connectZooKeeper(`127.0.0.1:${proxy.port}`, { sessionTimeoutMs: longSessionMs })
      const limit = client.rateLimit('api', { limit: 2, perMs: 600_000 })
      const takeWhenSuspended = async () => {
        assert.equal((await once(client, 'state'))[0], 'suspended')
        const began = performance.now()
        return { code: await codeOf(limit.tryTake('ann')), ms: performance.now() - began }
      }
      const reconnected = takeWhenSuspended()
      proxy.reset()
      const { code, ms } = await reconnected
      // A very slow machine can need more than the two seconds.
      assert.ok(code === 'done' || ms > 1900, `${code} after ${ms} ms`)
      await client.sync()
      const [stopped] = await Promise.all([takeWhenSuspended(), server.stop()])
      assert.equal(stopped.code, 'COORD_NO_QUORUM')
      assert.equal(client.session.outage?.aborted, true)
      await client.close({ timeoutMs: 0 })
    } finally {
      await server.stop()
    }
  })
})
