/** Knowing a session's id, which every ephemeral node reveals, gives no power over that session. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'
import { HandClient } from '../remote-clients/hand-client.ts'

describe("a session's password @slow", () => {
  for (const isRight of [false, true]) {
    it(`${isRight ? 'lets' : 'is needed to let'} a new session end it as a predecessor`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [coord] = ensemble.coords
      const victim = new HandClient(coord)
      victim.greet({ owner: 'victim', endsWithLife: true })
      await ensemble.advance(100)
      const { id, password } = victim.messages.find((message) => message.kind === 'welcome') ?? assert.fail()
      const tickets = [{ id, password: isRight ? password : password.map((byte) => byte ^ 1) }]
      const successor = new HandClient(coord)
      successor.greet({ owner: 'other', endsWithLife: true, predecessors: { tickets, lostAt: 0 } })
      await ensemble.advance(2000)
      assert.equal(coord.hosting.hasSession(id), !isRight)
    })

    it(`${isRight ? 'allows' : 'is needed for'} reads while its takeover waits for a quorum`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3 })
      const [coord, ...others] = ensemble.coords
      const { id, password } = await ensemble.until(others[0].openSession())
      await ensemble.until(coord.sync())
      for (const other of others) ensemble.crash(other)
      await ensemble.advance(3000)
      const attach = { id, password: isRight ? password : password.map((byte) => byte ^ 1) }
      const results: string[] = []
      const link = coord.hosting.door.open(
        { timeoutMs: 10_000, requestTimeoutMs: 500, readOnly: true, attach },
        (item) => {
          if (item.kind === 'reply') results.push(item.result.type)
        },
      )
      link.call({ kind: 'read', id: 1, read: { type: 'exists', path: '/', watch: false }, consistency: 'session' })
      await ensemble.advance(1000)
      assert.deepEqual(results, [isRight ? 'stat' : 'error'])
    })
  }
})
