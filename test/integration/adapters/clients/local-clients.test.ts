/** Without `authenticate`, a dedicated port admits the direct clients of its own machine and account. */
import assert from 'node:assert/strict'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { type Client, connect } from 'embedded-coord/client'
import { lastRelease, releasedWithClients } from '../../../released/build.ts'

async function assertAdmitted(connecting: Promise<Client<Uint8Array>>): Promise<void> {
  const client = await connecting
  assert.equal(client.state, 'connected')
  await client.close()
}

describe('a local client of a member without authenticate', () => {
  it('may use an address that only leads to loopback', async () => {
    await using coord = await joinEnsemble()
    const { address } = await serveClients(coord, { port: 0 })
    await assertAdmitted(connect(address.replace('127.0.0.1', '0.0.0.0')))
  })

  it('may know more addresses than it can present credentials', async () => {
    await using coord = await joinEnsemble()
    const servers = await Promise.all(Array.from({ length: 32 }, () => serveClients(coord, { port: 0 })))
    const addresses = servers.map(({ address }) => address)
    // Each client begins at a random address.
    for (let count = 0; count < 10; count++) await assertAdmitted(connect(addresses))
  })

  it(`may run ${lastRelease}`, async () => {
    await using coord = await joinEnsemble()
    const { address } = await serveClients(coord, { port: 0 })
    const old = await releasedWithClients(lastRelease)
    for (const host of ['127.0.0.1', 'localhost']) await assertAdmitted(old.connect(address.replace('127.0.0.1', host)))
  })
})
