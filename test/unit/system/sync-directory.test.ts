/** Directory fsync: "unsupported" is tolerated and every other error is reported, by each caller. */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { readFile } from 'node:fs/promises'
import { mock } from 'node:test'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { fetchSnapshot } from '../../../lib/operator/fetch-snapshot.ts'
import { isWindows } from '../../../lib/system/platform.ts'
import { syncDirectory } from '../../../lib/system/sync-directory.ts'
import { systemError } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('directory fsync', () => {
  const folder = folderFor('each')

  before(function () {
    if (isWindows()) this.skip()
  })
  afterEach(() => mock.restoreAll())

  /** Makes fsync fail with `code` for directories only. */
  function failWith(code: string): void {
    const { fsync } = fs
    mock.method(fs, 'fsync', (fd: number, done: (error: Error | null) => void) =>
      fs.fstatSync(fd).isDirectory() ? done(systemError(code)) : fsync(fd, done),
    )
  }

  async function prepareRemoteExport(): Promise<() => Promise<unknown>> {
    await using coord = await joinEnsemble()
    await coord.exportSnapshot(folder.at('source'))
    const bytes = await readFile(folder.at('source'))
    const ask = async (_timeoutMs: number, _request: string, offset = 0) => bytes.subarray(offset)
    return () => fetchSnapshot(ask as never, folder.at('fetched'))
  }

  for (const code of ['EINVAL', 'ENOTSUP']) {
    it(`is skipped if the file system reports ${code}`, async () => {
      failWith(code)
      await using coord = await joinEnsemble({ storage: new FileStorage(folder.at('store')) })
      assert.equal(await coord.create('/a'), '/a')
      assert.ok((await coord.exportSnapshot(folder.at('snapshot'))).bytes > 0)
    })
  }

  it('propagates an I/O error to FileStorage.open()', async () => {
    failWith('EIO')
    const storage = new FileStorage(folder.at('store'))
    await assert.rejects(storage.open(), { code: 'COORD_STORE_FAILED', message: /EIO/ })
    await storage.close()
  })

  it('propagates an I/O error to local and remote snapshot exports', async () => {
    const fetchRemote = await prepareRemoteExport()
    await using coord = await joinEnsemble()
    failWith('EIO')
    const failure = { code: 'COORD_SNAPSHOT_FAILED', message: /EIO/ }
    await assert.rejects(coord.exportSnapshot(folder.at('snapshot')), failure)
    await assert.rejects(fetchRemote(), failure)
  })

  it('rejects if the directory cannot be opened', async () => {
    await assert.rejects(syncDirectory(folder.at('missing')), { code: 'ENOENT' })
  })
})
