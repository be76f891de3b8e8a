/** Counts the sequential round trips of calls that take several requests in ZooKeeper's protocol. */
import assert from 'node:assert/strict'
import { performWrite } from '../../../../adapters/zookeeper/ensemble-operations.ts'
import type { SendRequest } from '../../../../adapters/zookeeper/wire-connection.ts'
import { openWire, served } from './served.ts'

describe('a recursive delete over ZooKeeper’s protocol', () => {
  for (const [shape, suffix] of Object.entries({ nodes: '', folders: '/leaf' }))
    for (const count of [10, 300])
      it(`takes at most 15 round trips for ${count} ${shape}, with a bounded number of requests in flight`, async () => {
        await using gateway = await served()
        const { coord, port } = gateway
        await Promise.all(
          Array.from({ length: count }, (_, at) => coord.create(`/old/${at}${suffix}`, undefined, { parents: true })),
        )
        const wire = await openWire(port)
        let [trips, inFlightMax] = [0, 0]
        // A request belongs to the round trip after the last one that has been answered.
        const send: SendRequest = (name, request) =>
          new Promise((resolve) => {
            const trip = trips + 1
            wire.send(name, request, (reply) => {
              trips = trip
              resolve(reply)
            })
            inFlightMax = Math.max(inFlightMax, wire.outstanding)
          })
        await performWrite(send, { type: 'delete', path: '/old', version: -1, recursive: true })
        wire.close('done')
        assert.equal(await coord.exists('/old'), undefined)
        assert.ok(trips <= 15, `${trips} round trips`)
        assert.ok(inFlightMax <= 200, `${inFlightMax} requests in flight`)
      })
})
