/** Checks that Debian's Patroni maintains a single PostgreSQL primary on embedded-coord, as it does on ZooKeeper. */
import assert from 'node:assert/strict'
import { skipOrFail } from '../../support/requirements.ts'
import { coordinations, longestPause } from './coordination.ts'
import { hasPatroni, PatroniNode } from './patroni.ts'

const works = (query: Promise<unknown>): Promise<boolean> =>
  query.then(
    () => true,
    () => false,
  )

describe('Patroni with two PostgreSQL servers', () => {
  before(function () {
    if (hasPatroni()) return
    skipOrFail(this, 'this test needs root, and the packages patroni and postgresql-15')
  })

  for (const [name, start] of coordinations) {
    it(`replaces a killed primary, and keeps accepting writes when the ensemble's leader is killed: ${name}`, async () => {
      await using servers = await start()
      await using one = await PatroniNode.start('one', servers.addresses)
      await one.until('leader')
      await using two = await PatroniNode.start('two', servers.addresses)
      await two.until('replica')
      await one.query('CREATE TABLE kept (id int)')
      let written = 0
      const insert = async (): Promise<void> => {
        // If there were two primaries, both would accept the insert.
        const answers = await Promise.all([one, two].map((node) => works(node.query('INSERT INTO kept VALUES (1)'))))
        assert.ok(answers.includes(true))
        written += answers.filter(Boolean).length
      }
      const paused = await longestPause(insert, () => servers.killLeader())
      const count = (node: PatroniNode): Promise<string> => node.query('SELECT count(*) FROM kept').catch(() => '')
      while ((await count(one)) !== String(written) || (await count(two)) !== String(written));
      const [primary, other] = (await one.is('leader')) ? [one, two] : [two, one]
      const killed = performance.now()
      await primary.kill()
      // Patroni reports leadership shortly before PostgreSQL accepts writes.
      while (!(await works(other.query('INSERT INTO kept VALUES (2)'))));
      const replaced = Math.round(performance.now() - killed)
      assert.equal(await count(other), String(written + 1))
      const pauses = `writes paused for ${paused} ms, another primary after ${replaced} ms`
      console.log(`      ${servers.name}: ${pauses}, ${servers.memory} MiB`)
    })
  }
})
