/** A repeated publish makes its reads together, and notices whatever others have done since its last one. */
import assert from 'node:assert/strict'
import { Revisions, revisionsKept } from '../../../lib/recipes/config/revisions.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5

async function start() {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
  const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
  const [own, other] = [new Revisions(client.recipeContext(), '/c'), new Revisions(client.recipeContext(), '/c')]
  const publish = (by: Revisions, key: string, value: string) =>
    fleet.until(by.publish(new Map([[key, Buffer.from(value)]])))
  for (let count = 0; count <= revisionsKept; count += 1) await publish(own, 'key', `${count}`)
  return { fleet, client, own, other, publish, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
}

describe('a repeated publish', () => {
  it('waits for one round of reads and one write', async () => {
    await using stage = await start()
    const since = stage.fleet.now
    await stage.publish(stage.own, 'key', 'new')
    assert.equal(Math.round((stage.fleet.now - since) / (2 * oneWayMs)), 2)
  })

  it("keeps the history's length and values after another publisher's revisions", async () => {
    await using stage = await start()
    const { fleet, client, own, other, publish } = stage
    for (const value of ['a', 'b']) await publish(other, 'key', value)
    const number = await publish(own, 'key', 'c')
    const numbers = (await fleet.until(own.list())).map((revision) => revision.number)
    assert.deepEqual([numbers.length, numbers[0]], [revisionsKept, number - revisionsKept + 1])
    await fleet.until(own.rollback(number - 1))
    assert.equal((await fleet.until(client.getData('/c/key'))).data, 'b')
  })

  it('cancels a rollout only if it includes the key', async () => {
    await using stage = await start()
    const { fleet, client, own, other, publish } = stage
    await fleet.until(other.rollOut(new Map([['key', Buffer.from('candidate')]]), { percent: 50 }))
    await publish(own, 'unrelated', 'new')
    assert.ok(await fleet.until(client.exists('/c/.rollout')))
    await publish(own, 'key', 'new')
    assert.equal(await fleet.until(client.exists('/c/.rollout')), undefined)
  })

  it('starts again after the configuration was deleted', async () => {
    await using stage = await start()
    await stage.fleet.until(stage.client.delete('/c', { recursive: true }))
    assert.equal(await stage.publish(stage.own, '', 'new'), 1)
    assert.equal((await stage.fleet.until(stage.client.getData('/c'))).data, 'new')
  })

  for (const isProtected of [false, true])
    it(`cancels every ${isProtected ? 'protected ' : ''}rollout that starts just before its write`, async () => {
      await using stage = await start()
      const { fleet, client, own, publish } = stage
      const { client: owner } = fleet.connect<string>({ valueEncoding: 'utf8' })
      await fleet.until(owner.addAuth('digest', 'owner:password'))
      const acl = isProtected ? [{ scheme: 'auth', id: '', permissions: 'cdrwa' }] : undefined
      await fleet.until(owner.create('/c/secret', 'old', { acl }))
      const other = new Revisions(owner.recipeContext(), '/c')
      const candidate = new Map(['key', 'secret'].map((key) => [key, Buffer.from('candidate')]))
      const outcomes = new Set<boolean>()
      for (let delayMs = 0; delayMs < 20 * oneWayMs; delayMs += 3) {
        const started = other.rollOut(candidate, { percent: 50 })
        await fleet.advance(delayMs)
        await publish(own, 'key', `${delayMs}`)
        await fleet.until(started)
        const [rollOut, key] = await fleet.until(Promise.all([owner.exists('/c/.rollout'), client.exists('/c/key')]))
        assert.ok(rollOut === undefined || rollOut.mzxid > (key?.mzxid ?? 0n), `after ${delayMs} ms`)
        outcomes.add(rollOut === undefined)
        await fleet.until(other.cancel())
      }
      assert.equal(outcomes.size, 2)
    })
})
