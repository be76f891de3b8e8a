/** Tests host files on macOS and Windows, or under the emulation of `npm run test:package -- platforms`. */
import assert from 'node:assert/strict'
import { hasEnded, readHostFile, writeHostFile } from '../../../../lib/modes/share/host-file.ts'
import { localAddress } from '../../../../lib/system/local-socket.ts'
import { folderFor } from '../../../support/temp-folder.ts'

describe('locating the process that runs a shared member', () => {
  const directory = folderFor('all')

  before(function () {
    if (process.platform === 'linux') this.skip()
  })

  it('does not mistake a transient connection error for a process exit', async () => {
    const path = directory.at('note')
    const release = writeHostFile(path, 'address')
    assert.equal(await readHostFile(path), 'address')
    assert.throws(() => writeHostFile(path, 'other'), { code: 'EEXIST' })
    for (const code of ['EAGAIN', 'EBUSY', 'EACCES', 'ETIMEDOUT']) assert.equal(hasEnded(path, code), false)
    // On macOS, a full backlog also causes a refused connection.
    if (process.platform === 'darwin') assert.equal(hasEnded(path, 'ECONNREFUSED'), false)
    release()
    assert.equal(hasEnded(path, process.platform === 'darwin' ? 'ECONNREFUSED' : 'ENOENT'), true)
    assert.equal(hasEnded(directory.at('none'), 'ENOENT'), false)
  })

  it('uses a socket address that is valid on the platform', () => {
    const address = localAddress('0'.repeat(24))
    if (process.platform === 'win32') assert.match(address, /^\\\\\.\\pipe\\/)
    else assert.ok(Buffer.byteLength(address) <= 103, address)
  })
})
