/** The leases that the state machine grants, beside the semaphores of the last release and after a return to it. */
import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { connect } from 'embedded-coord/client'
import { serveClients } from '../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { folderFor } from '../../support/temp-folder.ts'

const settings = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const

describe('semaphores across releases', () => {
  const folder = folderFor('each')

  for (const permits of [1, 3])
    it(`share ${permits} permits with a client of the last release`, async () => {
      const old = await releasedWithClients(lastRelease)
      await using coord = await joinEnsemble(settings)
      await using client = await old.connect((await serveClients(coord, { port: 0 })).address, settings)
      let holders = 0
      const use = async (caller: Pick<typeof client, 'semaphore'>): Promise<void> => {
        for (let round = 0; round < 40; round += 1) {
          const lease = await caller.semaphore('/pool', permits).acquire()
          assert.ok(++holders <= permits)
          await (round % 2 === 0 ? nextTurn() : client.sync())
          holders -= 1
          await lease.release()
        }
      }
      await Promise.all([coord, client, coord, client, coord, client].map(use))
    })

  for (const member of ['this', 'the last'])
    it(`hand over locks and leases between clients of both releases, on a member of ${member} release`, async () => {
      const old = await releasedWithClients(lastRelease)
      const serving = member === 'this' ? { joinEnsemble, serveClients } : old
      await using coord = await serving.joinEnsemble(settings)
      const { address } = await serving.serveClients(coord, { port: 0 })
      await using oldClient = await old.connect(address, settings)
      await using newClient = await connect(address, settings)
      for (const kind of ['lock', 'lease']) {
        let holders = 0
        const use = async (client: typeof newClient): Promise<void> => {
          for (let round = 0; round < 10; round += 1) {
            const held = await (kind === 'lock' ? client.lock('/l') : client.semaphore('/s', 1).acquire())
            assert.equal(++holders, 1)
            await client.sync()
            holders -= 1
            await (round % 2 === 0 ? held.release() : coord.delete(held.path).then(() => client.sync()))
            assert.equal(held.held, false)
          }
        }
        await Promise.all([oldClient, newClient, oldClient, newClient].map(use))
      }
    })

  it('do not keep the last release from restoring a snapshot that has the result of a lease', async () => {
    const old = await releasedWithClients(lastRelease)
    await using current = await joinEnsemble(settings)
    await current.semaphore('/pool', 1).resize(2)
    await current.semaphore('/pool', 1).acquire()
    await current.exportSnapshot(folder.at('backup'))
    await using restored = await old.joinEnsemble({ ...settings, restoreFrom: folder.at('backup') })
    assert.deepEqual((await restored.getData('/pool')).data, { permits: 2 })
  })
})
