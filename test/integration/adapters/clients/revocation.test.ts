/** `authenticate` runs once for each connection, until the application makes its clients connect again. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { joinEnsemble } from 'embedded-coord'
import { type ClientGrant, serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { until } from '../../../support/until.ts'

const grant: ClientGrant = { access: 'write' }

/** Callbacks that admit a healthy client, but would not confirm it later. */
const laterAnswers: Readonly<Record<string, () => ClientGrant | undefined>> = {
  'a ticket for one use, or an identity provider whose outage looks like a rejection': () => undefined,
  'a long outage of the identity provider': () => assert.fail('the provider is down'),
}

describe('a connected client', () => {
  for (const [name, later] of Object.entries(laterAnswers))
    it(`keeps its lock with ${name}`, async () => {
      await using coord = await joinEnsemble({ sessionTimeoutMs: 50_000 })
      const authenticate = mock.fn(later)
      authenticate.mock.mockImplementationOnce(() => grant)
      const { address } = await serveClients(coord, { port: 0, authenticate })
      const { clock } = coord.hosting
      const timers = mock.method(clock, 'setTimer')
      const client = await connect(address, { token: 'ticket', sessionTimeoutMs: 50_000 })
      try {
        const lock = await client.lock('/lock')
        // Runs the timers of a minute or more that the connection has started.
        for (const { arguments: given } of timers.mock.calls) if (given[0] >= 60_000) given[1]()
        await client.multi([{ type: 'create', path: '/written' }], { ifHeld: lock })
        assert.equal(authenticate.mock.callCount(), 1)
      } finally {
        await client.close({ timeoutMs: 100 })
      }
    })

  it('authenticates again when the server is replaced, and keeps its lock unless it was revoked', async () => {
    await using coord = await joinEnsemble({ sessionTimeoutMs: 50_000 })
    const tokens = new Set<string | undefined>(['good', 'stolen'])
    const authenticate = mock.fn((_: unknown, token: string | undefined) => (tokens.has(token) ? grant : undefined))
    const server = await serveClients(coord, { port: 0, authenticate })
    const { address } = server
    const open = (token: string) => connect(address, { token, sessionTimeoutMs: 50_000 })
    const [good, stolen] = await Promise.all([open('good'), open('stolen')])
    try {
      const lock = await good.lock('/lock')
      tokens.delete('stolen')
      await server.close()
      await serveClients(coord, { port: Number(new URL(address).port), authenticate })
      await good.multi([{ type: 'create', path: '/written' }], { ifHeld: lock })
      await until('the token is rejected', () => authenticate.mock.calls.some(({ result }) => result === undefined))
      assert.deepEqual([lock.held, stolen.state], [true, 'suspended'])
    } finally {
      tokens.add('stolen')
      await Promise.all([good, stolen].map((client) => client.close({ timeoutMs: 100 })))
    }
  })
})
