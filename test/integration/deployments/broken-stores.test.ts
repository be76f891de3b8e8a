/** The data that ordinary programs made unreadable on release 0.6.0 opens completely (test/released/write-broken.ts). */
import assert from 'node:assert/strict'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { catalogPath, catalogSize, unpackBroken } from '../../released/broken.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('data that release 0.6.0 could not read again', () => {
  const folder = folderFor('each')
  const patient = { name: 'one', valueEncoding: 'json', sessionTimeoutMs: 60_000, joinTimeoutMs: 600_000 } as const
  const join = (options: JoinOptions) => joinEnsemble({ ...options, ...patient })
  const open = (name: string) => join({ storage: new FileStorage(unpackBroken(name, folder.at('store'))) })

  it('opens after a job has started a child in its own queue, and the job finishes', async () => {
    await using coord = await open('child-job')
    assert.equal((await coord.getData('/orders')).data, 'important')
    assert.equal((await coord.keyValue('cache').keys()).length, 5000)
    const pages = coord.jobs<number, number>('pages')
    await pages.work(async (depth, run) => (depth === 0 ? 1 : 1 + (await run.child('link', pages, depth - 1))))
    assert.equal(await pages.job('second').result(), 2)
  })

  it('opens after the deletion of 140,000 long keys, which it applies', async () => {
    await using coord = await open('long-keys')
    assert.equal((await coord.getData('/orders')).data, 'important')
    assert.equal(await coord.exists('/key-value/seen'), undefined)
  })

  it('is restored from a backup that was taken after a bulk import', async () => {
    await using coord = await join({ restoreFrom: `${unpackBroken('bulk-import', folder.at('backup'))}/.backup` })
    assert.equal((await coord.exists('/catalog'))?.numChildren, catalogSize)
    assert.ok(await coord.exists(catalogPath(catalogSize - 1)))
  })
})
