/** This release's recipe functions on a coord of an earlier release, as in a monorepo that upgrades in steps. */
import assert from 'node:assert/strict'
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { jobs, rateLimit, services, singleton, topic, withLock } from '../../../lib/recipes/index.ts'
import { lastRelease, releasedTesting, releasedZooKeeper, releasesSince } from '../../released/build.ts'

describe('the recipe functions on a coord of an earlier release @slow', () => {
  for (const release of releasesSince('0.14.0'))
    it(`work, survive a lost session and close on ${release}`, async () => {
      const { createTestEnsemble } = await releasedTesting(release)
      await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      assert.equal(await ensemble.until(withLock(coord, '/lock', () => 'done')), 'done')
      singleton(coord, 'mailer', () => {})
      await ensemble.until(services(coord).register('api', { url: 'http://10.0.0.5' }))
      await ensemble.until(jobs(coord, 'mails').work(() => 'sent'))
      ensemble.expireSession(coord)
      await ensemble.advance(5000)
      const job = await ensemble.until(jobs(coord, 'mails').submit(1))
      assert.equal(await ensemble.until(job.result()), 'sent')
      assert.equal((await ensemble.until(services(coord).watch('api'))).instances.length, 1)
      await ensemble.until(coord.close())
    })

  it('reject a ZooKeeper client of 0.14.0 at once if they need a backend', async () => {
    await using coord = await joinEnsemble()
    await using gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await (await releasedZooKeeper('0.14.0')).connectZooKeeper(`127.0.0.1:${gateway.port}`)
    const outdated = { code: 'COORD_UNIMPLEMENTED', message: /connectZooKeeper of release 0\.15\.0/ }
    assert.throws(() => jobs(client, 'mails'), outdated)
    assert.throws(() => rateLimit(client, 'api', { limit: 1, perMs: 1000 }), outdated)
    assert.equal(await withLock(client, '/lock', () => 'done'), 'done')
  })

  it('deliver more messages than one pull allows', async () => {
    const { createTestEnsemble } = await releasedTesting(lastRelease)
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'utf8' })
    const reports = topic(ensemble.coords[0], '/reports')
    let received = 0
    await ensemble.until(reports.subscribe(() => (received += 1)))
    for (let sent = 0; sent < 5; sent += 1) await ensemble.until(reports.publish('x'.repeat(100_000)))
    await ensemble.advance(1000)
    assert.equal(received, 5)
  })
})
