/** A thawed process runs its next request before the timer that reports the end of its session. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { codeOf } from '../../support/outcomes.ts'
import { VirtualFleet } from './fleet.ts'

type Call = (client: Client<unknown>) => Promise<unknown>

const limit = { limit: 5, perMs: 3_600_000 }
/** Each entry has a write, and a read that returns how often the write was applied. */
const writes: Record<string, [Call, Call]> = {
  'queue.put': [(client) => client.queue('/q').put(1), (client) => client.queue('/q').size()],
  'keyValue.add': [
    (client) => client.keyValue('kv').add('k', 1),
    async (client) => (await client.keyValue('kv').add('k', 0)).value,
  ],
  'jobs.submit': [(client) => client.jobs('j').submit(1), async (client) => (await client.jobs('j').counts()).waiting],
  'rateLimit.tryTake': [
    (client) => client.rateLimit('api', limit).tryTake('k'),
    async (client) => limit.limit - (await client.rateLimit('api', limit).status('k')).remaining,
  ],
}

async function thawed(fleet: VirtualFleet, before: Call, first: Call, frozenMs: number) {
  const { client, process } = fleet.connect<unknown>({ valueEncoding: 'json' })
  await fleet.until(client.sync().then(() => before(client)))
  process.pause(frozenMs, 'input')
  const outcome = await fleet.until(
    new Promise((resolve) => process.enter('input', () => resolve(codeOf(first(client))))),
  )
  return { client, outcome }
}

describe("a remote client's first call after a freeze @slow", () => {
  for (const [name, [write, count]] of Object.entries(writes))
    for (const frozenMs of [5000, 30_000])
      it(`applies ${name} once after ${frozenMs} ms`, async () => {
        await using fleet = await VirtualFleet.start({ seed: 1 })
        const { client, outcome } = await thawed(fleet, write, write, frozenMs)
        assert.equal(outcome, 'done')
        assert.equal(await fleet.until(count(client)), 2)
      })

  it('reports that a plain write was not sent', async () => {
    await using fleet = await VirtualFleet.start({ seed: 1 })
    const { client, outcome } = await thawed(
      fleet,
      (one) => one.create('/a'),
      (one) => one.create('/b'),
      30_000,
    )
    assert.equal(outcome, 'COORD_NO_QUORUM')
    assert.equal(await fleet.until(client.exists('/b')), undefined)
  })

  it('still closes a session that the ensemble has not expired yet', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, seed: 1, delayMs: { min: 1, max: 1 } })
    let missesRenewals = false
    const { client, process } = fleet.connect({
      misread: (frame) => (missesRenewals ? { ...frame, vouchedAt: undefined, confirmedMs: undefined } : frame),
    })
    await fleet.until(client.create('/own', undefined, { mode: 'ephemeral' }))
    missesRenewals = true
    await fleet.advance(3500)
    process.pause(client.session.leaseRemainingMs + 1, 'input')
    await fleet.until(new Promise((resolve) => process.enter('input', () => resolve(client.close()))))
    await fleet.advance(20)
    assert.equal(await fleet.until(fleet.connect().client.exists('/own')), undefined)
  })
})
