/**
 * Tests calling `serveClients({ server })` before `server.listen()`. The restart grace period itself is tested in
 * test/behaviour/remote-clients/grace-period-restarts.test.ts.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setImmediate } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { closeServer } from '../../../../adapters/http-shared/port-servers.ts'
import { zxidZero } from '../../../../lib/base/zxid.ts'
import { SystemHolderFiles } from '../../../../lib/runtime/grace/system-holder-files.ts'

describe('serveClients with a server that is not listening yet', () => {
  for (const ending of ['listens', 'is no longer served'] as const)
    it(`grants no locks after a restart while previous holders may exist, until the HTTP server ${ending === 'listens' ? 'starts listening' : 'is detached with close()'}`, async () => {
      const previous = new SystemHolderFiles().begin()
      const holders = [{ session: '1', timeoutMs: 60_000 }]
      previous.write({ places: ['port 1'], cluster: 'previous', zxid: zxidZero, holders })
      const server = createServer()
      try {
        await using coord = await joinEnsemble()
        await using clients = await serveClients(coord, { server })
        let isGranted = false
        const locking = coord.lock('/x').finally(() => {
          isGranted = true
        })
        while (!isGranted && !/old locks may still be held/.test(coord.explain().reason)) await setImmediate()
        assert.equal(isGranted, false)
        if (ending === 'listens') await once(server.listen(0, '127.0.0.1'), 'listening')
        else await clients.close()
        await using lock = await locking
        assert.equal(lock.held, true)
      } finally {
        previous.remove()
        await closeServer(server)
      }
    })
})
