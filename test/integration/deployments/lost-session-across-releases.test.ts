/** Lost sessions and the ancestors of recipes, together with members of earlier releases. */
import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { CREATOR_ALL_ACL as acl, joinEnsemble } from '../../../lib/index.ts'
import type { SessionLink } from '../../../lib/ports/index.ts'
import { lastRelease, released, releasedWithClients } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'

const options = { sessionTimeoutMs: 60_000 } as const

describe('with an earlier release', () => {
  it('a current client of an old member renews its session, and shares the ancestors of a lock', async () => {
    const old = await releasedWithClients('0.4.0')
    await using coord = await old.joinEnsemble(options)
    await using server = await old.serveClients(coord, { port: 0 })
    await using client = await connect([server.address], options)
    await client.addAuth('digest', 'payroll:1')
    await client.session.close()
    await client.topic('/topics/salaries', { acl }).publish(new Uint8Array(1))
    await client.lock('/locks/salaries', { acl })
    assert.ok((await coord.lock('/locks/mails')).held)
  })

  it('a current member under an old leader ends a lost session, given its password', async () => {
    const [first = 0, second = 0] = await freePorts(2)
    const shared = { ...options, peers: [`ws://127.0.0.1:${first}`] }
    await using leader = await (await released(lastRelease)).joinEnsemble({ ...shared, listen: { port: first } })
    await using coord = await joinEnsemble({ ...shared, listen: { port: second }, role: 'observer' })
    await leader.create('/worker', undefined, { mode: 'ephemeral' })
    const { id, password } = leader.session
    for (const given of [new Uint8Array(16), password]) {
      const predecessors = { tickets: [{ id, password: given }], lostAt: Number.NEGATIVE_INFINITY }
      const opening = { timeoutMs: 60_000, requestTimeoutMs: 60_000, predecessors }
      const opened = await new Promise<SessionLink>((resolve) => {
        const link = coord.hosting.door.open(opening, () => resolve(link))
      })
      assert.equal((await coord.exists('/worker')) === undefined, given === password)
      opened.abandon()
    }
  })
})
