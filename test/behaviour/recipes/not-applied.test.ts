/** A call that fails after it has had an effect keeps its error code, but does not claim `notApplied`. */
import assert from 'node:assert/strict'
import { type Client, READ_ACL } from 'embedded-coord'
import { createTestEnsemble } from '../modes/mode.ts'

type Call = (client: Client, settle: () => Promise<void>) => Promise<unknown>

const asText = (client: Client): Client<string> => client.namespace('/', { valueEncoding: 'utf8' })

const calls: Record<string, [code: string, call: Call]> = {
  'deleting a key whose value cannot be decoded': [
    'COORD_BAD_DATA',
    async (client) => {
      await asText(client).keyValue('codes').set('ann', 'text')
      await assert.rejects(client.keyValue('codes').get('ann'), { code: 'COORD_BAD_DATA', notApplied: true })
      await client.keyValue('codes').delete('ann')
    },
  ],
  'taking an offer that cannot be decoded': [
    'COORD_BAD_DATA',
    (client) =>
      Promise.all([asText(client).synchronousQueue('/offers').put('text'), client.synchronousQueue('/offers').take()]),
  ],
  'an offer whose client closes': [
    'COORD_CLOSED',
    (client, settle) => Promise.all([client.synchronousQueue('/offers').put(1), settle().then(() => client.close())]),
  ],
  'runOnce, if its function has lost the lock': [
    'COORD_LOCK_LOST',
    (client) => client.runOnce('key', (lock) => lock.release()),
  ],
  'a partition of which one task is too large': [
    'COORD_TOO_LARGE',
    (client) => client.workers('/tasks').partition({ small: 1, large: 'x'.repeat(2 ** 21) }),
  ],
  'a release request that reaches one of two holders': [
    'COORD_NO_AUTH',
    async (client) => {
      await client.lock('/lock', { shared: true })
      await client.lock('/lock', { shared: true, acl: READ_ACL })
      await client.requestRelease('/lock')
    },
  ],
  'leaving a double barrier while the client closes': [
    'COORD_CLOSED',
    async (client, settle) => {
      const [first, second] = [client.doubleBarrier('/round', 2), client.doubleBarrier('/round', 2)]
      await Promise.all([first.enter(), second.enter()])
      await Promise.all([first.leave(), settle().then(() => client.close())])
    },
  ],
  'an update of a membership that ends': [
    'COORD_CLOSED',
    async (client) => {
      const membership = await client.group('/group').join(1)
      await Promise.all([membership.update(2), membership.leave()])
    },
  ],
}

describe('notApplied is false', () => {
  for (const [title, [code, call]] of Object.entries(calls))
    it(`for ${title}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const called = call(ensemble.coords[0].namespace('/'), () => ensemble.sleep(100))
      await ensemble.until(assert.rejects(called, { code, notApplied: false }))
    })
})
