/** A connected client keeps its access only while `authenticate` confirms it. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { joinEnsemble } from 'embedded-coord'
import { type ClientGrant, serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { createTestEnsemble } from 'embedded-coord/testing'
import { recheckGrant } from '../../../../adapters/clients/recheck.ts'
import { fullGrant } from '../../../../lib/remote/server/grant.ts'
import { until } from '../../../support/until.ts'

describe('the grant of a connected client', () => {
  it('follows authenticate, and the session survives a new token', async () => {
    await using coord = await joinEnsemble({ sessionTimeoutMs: 100_000 })
    const { clock } = coord.hosting
    const setTimer = clock.setTimer.bind(clock)
    // Shortens the minute between two checks.
    clock.setTimer = (ms, act) => setTimer(ms === 60_000 && new Error().stack?.includes('recheck') ? 20 : ms, act)
    const grants = new Map<string | undefined, ClientGrant>([['first', { access: 'write' }]])
    const authenticate = mock.fn((_: unknown, token: string | undefined) => grants.get(token))
    const { address } = await serveClients(coord, { port: 0, authenticate })
    const token = mock.fn(() => [...grants.keys()].at(-1) ?? 'revoked')
    const client = await connect(address, { token, sessionTimeoutMs: 100_000 })
    try {
      const lock = await client.lock('/lock')
      await until('the token is checked again', () => authenticate.mock.callCount() > 2)
      assert.equal(token.mock.callCount(), 1)

      grants.set('second', { access: 'write' }).delete('first')
      await until('the client has a new token', () => token.mock.callCount() > 1)
      await client.create('/second')
      assert.ok(lock.held)
      await lock.release()

      const calls = token.mock.callCount()
      grants.set('second', { access: 'read' })
      await until('the client reconnects', () => token.mock.callCount() > calls && client.state === 'connected')
      await assert.rejects(client.create('/third'), { code: 'COORD_NO_AUTH' })

      grants.clear()
      await until('the client is disconnected', () => client.state !== 'connected')
    } finally {
      await client.close({ timeoutMs: 100 })
    }
  })

  it('outlasts a failing callback for ten minutes after its last success', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    let isDown = false
    const grantNow = async () => (isDown ? assert.fail('the database is down') : fullGrant)
    const revoke = mock.fn()
    recheckGrant(ensemble.coords[0].hosting.clock, fullGrant, { grantNow, revoke })
    for (const [minutes, revocations] of [
      [8, 0],
      [8, 0],
      [11, 1],
    ] as const) {
      isDown = true
      await ensemble.advance(minutes * 60_000)
      isDown = false
      await ensemble.advance(61_000)
      assert.equal(revoke.mock.callCount(), revocations)
    }
  })
})
