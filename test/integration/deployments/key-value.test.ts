/** Key-value stores with real members: upgrades, shared members, worker threads, backups and remote clients. */
import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { folderFor } from '../../support/temp-folder.ts'

const json = { valueEncoding: 'json' } as const
const ttlMs = 3_600_000

describe('the key-value store', () => {
  const folder = folderFor('each')

  it('preserves values and TTLs across a restart and a snapshot restore', async () => {
    const [share, file] = [folder.at('share'), folder.at('backup')]
    {
      await using host = await joinEnsemble({ ...json, share })
      await using other = await joinEnsemble({ ...json, share })
      await Promise.all([host, other].map((coord) => coord.keyValue('hits').add('ann', 1, { ttlMs })))
      await other.keyValue('hits').set('\ud800/', { n: 1 })
    }
    {
      await using restarted = await joinEnsemble({ ...json, share })
      assert.equal(await restarted.keyValue('hits').get('ann'), 2)
      await restarted.exportSnapshot(file)
    }
    await using restored = await joinEnsemble({ ...json, restoreFrom: file, thread: true })
    const { value, leftMs = Number.NaN } = await restored.keyValue('hits').add('ann')
    assert.ok(value === 3 && leftMs > 0 && leftMs <= ttlMs, `${value}, ${leftMs} ms`)
    assert.deepEqual(await restored.keyValue('hits').delete('\ud800/'), { n: 1 })
  })

  it('confines a remote client to its root path, and rejects writes from a read-only client', async () => {
    await using coord = await joinEnsemble(json)
    await using server = await serveClients(coord, {
      port: 0,
      authenticate: (_, token) => ({ root: '/shop', access: token === 'writer' ? 'write' : 'read' }),
    })
    await using writer = await connect(server.address, { ...json, token: 'writer' })
    await using reader = await connect(server.address, { ...json, token: 'reader' })
    await coord.keyValue('codes').set('outside', 0)
    await writer.keyValue('codes').set('ann', 1)
    assert.equal(await coord.namespace('/shop').keyValue('codes').get('ann'), 1)
    const codes = reader.keyValue('codes')
    assert.deepEqual([await codes.get('ann'), await codes.get('outside'), await codes.keys()], [1, undefined, ['ann']])
    for (const write of [() => codes.set('ann', 2), () => codes.delete('ann'), () => codes.clear()])
      await assert.rejects(write(), { code: 'COORD_NO_AUTH' })
  })
})
