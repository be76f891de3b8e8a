/** A member of release 0.4.0 cannot decode a write with `usesReserve`. */
import assert from 'node:assert/strict'
import { withReserve } from '../../../lib/api/reserve.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'

describe('an ensemble with a member of release 0.4.0', () => {
  it('logs no write that uses the reserve', async () => {
    const releases = [await released('0.4.0'), { joinEnsemble }] as const
    const ports = await freePorts(2)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const join = (index: 0 | 1) =>
      releases[index].joinEnsemble({
        listen: { port: ports[index] as number },
        peers,
        valueEncoding: 'json',
        sessionTimeoutMs: 60_000,
      })
    const members = await Promise.all([join(0), join(1)])
    await using old = members[0]
    await using coord = members[1]
    await coord.multi([{ type: 'create', path: '/fenced' }], { ifHeld: await coord.lock('/lock') })
    await withReserve(() => coord.keyValue('store').set('key', 1))
    const add = [{ name: 'a', data: new Uint8Array(), replaces: false, keptMs: 0, usesReserve: true }]
    await assert.rejects(coord.decide('/fenced', { of: 'jobs', add, worker: '', end: [] }), {
      code: 'COORD_UNIMPLEMENTED',
    })
    await old.sync()
    assert.equal(await old.keyValue('store').get('key'), 1)
  })
})
