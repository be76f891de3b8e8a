/** Tests that a session keeps the order of its calls, and its events, when its server or host closes gracefully. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { type Client, joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { listenOn } from '../../../support/loopback.ts'
import { TempFolder } from '../../../support/temp-folder.ts'

const patient = { sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000 }

/** Keeps pairs of a read and a write in flight while `close` runs, and checks every read and event. */
async function assertInOrderDuring(client: Client<Uint8Array>, close: () => Promise<unknown>): Promise<void> {
  await client.create('/n')
  let [events, sent, isClosed] = [0, 0, false]
  await client.addWatch('/n', 'persistent', () => (events += 1))
  const readAndWrite = async (): Promise<void> => {
    while (!isClosed) {
      const version = sent
      sent += 1
      if (version === 100) void close().then(() => (isClosed = true))
      const [{ stat }] = await Promise.all([client.getData('/n'), client.setData('/n', undefined)])
      assert.equal(stat.version, version)
    }
  }
  await Promise.all(Array.from({ length: 20 }, readAndWrite))
  assert.equal(events, sent)
}

describe('the calls and events of a session', () => {
  for (const what of ['the clients server', 'its HTTP server'])
    it(`stay in order if the application closes ${what}`, async () => {
      await using coord = await joinEnsemble()
      const server = createServer()
      const port = await listenOn(server)
      await using first = await serveClients(coord, { server })
      await using client = await connect(first.address, patient)
      const closeHttp = () => new Promise((closed) => server.close(closed))
      await assertInOrderDuring(client, async () => {
        if (what === 'the clients server') await first.close()
        await closeHttp()
        await serveClients(coord, { port })
      })
    })

  it('stay in order if the host of a shared member closes', async () => {
    using folder = new TempFolder()
    const host = await joinEnsemble({ share: folder.path, ...patient })
    await using guest = await joinEnsemble({ share: folder.path, ...patient })
    await assertInOrderDuring(guest, () => host.close({ timeoutMs: 60_000 }))
  })
})
