/** `expiresAt` and `disconnect` of `serveClients`. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { type ClientGrant, serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { Admission } from '../../../../adapters/clients/admission.ts'
import type { Clock } from '../../../../lib/ports/clock.ts'
import { Deferred } from '../../../../lib/system/deferred.ts'
import { capturedWarnings } from '../../../support/system-faults.ts'
import { until } from '../../../support/until.ts'

describe("the end of a client's access", () => {
  let coord: Coord
  beforeEach(async () => {
    coord = await joinEnsemble()
  })
  afterEach(() => coord.close())

  it('closes the connection at expiresAt, and a client with a token function keeps its session and lock', async () => {
    const tokens: (string | undefined)[] = []
    const { address } = await serveClients(coord, {
      port: 0,
      authenticate: (_, token) => {
        const isNew = !tokens.includes(token)
        tokens.push(token)
        return isNew
          ? { access: 'write', ...(tokens.length < 6 && { expiresAt: new Date(Date.now() + 500) }) }
          : undefined
      },
    })
    let issued = 0
    await using client = await connect(address, { token: (refusal) => `token ${refusal ? ++issued : issued}` })
    const lock = await client.lock('/lock')
    await until('three renewals', () => tokens.length === 7)
    await client.multi([{ type: 'create', path: '/after' }], { ifHeld: lock })
    assert.ok(lock.held)
    assert.equal(tokens.length, 7)
  })

  it('locks out a client with a fixed token, even if authenticate returns its past date again', async () => {
    let [expiresAt, calls]: [Date | undefined, number] = [undefined, 0]
    const authenticate = (): ClientGrant => {
      calls += 1
      expiresAt ??= new Date(Date.now() + 1000)
      return { access: 'write', expiresAt }
    }
    const { address } = await serveClients(coord, { port: 0, authenticate })
    const client = await connect(address, { token: 'fixed', requestTimeoutMs: 300 })
    await until('a second login', () => calls > 1)
    await assert.rejects(client.create('/late'))
    await assert.rejects(connect(address, { token: 'fixed' }), { code: 'COORD_AUTH_FAILED' })
    assert.equal(await coord.exists('/late'), undefined)
    await client.close({ timeoutMs: 1 })
  })

  it('rejects a client whose expiresAt is not a valid Date, and warns', async () => {
    for (const expiresAt of [Date.now() + 60_000, new Date(Number.NaN), '2100-01-01', null]) {
      using warnings = capturedWarnings()
      await using own = await joinEnsemble()
      const { address } = await serveClients(own, { port: 0, authenticate: () => ({ expiresAt }) as never })
      await assert.rejects(connect(address), { code: 'COORD_AUTH_FAILED' })
      await until('a warning', () => /expiresAt must be a valid Date/.test(warnings.messages.join()))
    }
  })

  it("disconnects only one user's clients, and keeps the port open", async () => {
    const logins: (string | undefined)[] = []
    const revoked = new Set<string | undefined>()
    const server = await serveClients(coord, {
      port: 0,
      authenticate: (_, user) => (logins.push(user) && revoked.has(user) ? undefined : { access: 'write', user }),
    })
    const ann = await connect(server.address, { token: 'ann', requestTimeoutMs: 300 })
    await using bob = await connect(server.address, { token: 'bob' })
    revoked.add('ann')
    server.disconnect('ann')
    await assert.rejects(ann.create('/ann'))
    await bob.create('/bob')
    assert.equal(await coord.exists('/ann'), undefined)
    assert.equal(logins.filter((user) => user === 'bob').length, 1)
    assert.throws(() => server.disconnect(undefined as never), TypeError)
    await ann.close({ timeoutMs: 1 })
  })

  it('does not admit a login that was in progress when its user was disconnected', async () => {
    const [begun, finished] = [new Deferred(), new Deferred()]
    let isRevoked = false
    const server = await serveClients(coord, {
      port: 0,
      authenticate: async () => {
        const grant = isRevoked ? undefined : { user: 'ann' }
        begun.resolve()
        await finished.promise
        return grant
      },
    })
    const connecting = connect(server.address)
    await begun.promise
    isRevoked = true
    server.disconnect('ann')
    finished.resolve()
    await assert.rejects(connecting, { code: 'COORD_AUTH_FAILED' })
  })

  it('follows the wall clock to a distant date', () => {
    let [now, isClosed] = [0, false]
    const timers: (() => void)[] = []
    const setTimer = (ms: number, run: () => void) => {
      assert.ok(ms <= 60_000)
      timers.push(run)
      return { cancel() {} }
    }
    const admission = new Admission({ wallNow: () => now, setTimer } as unknown as Clock, () => (isClosed = true))
    assert.ok(admission.admit(undefined, 2 ** 40))
    timers.pop()?.()
    assert.ok(!isClosed)
    now = 2 ** 40
    timers.pop()?.()
    assert.ok(isClosed)
  })
})
