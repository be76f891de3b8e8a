/** Tests file discovery with the kinds of edits that people and orchestrators make. */
import assert from 'node:assert/strict'
import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { fileDiscovery } from '../../../adapters/discovery-file/index.ts'
import { discoverySuite } from '../../../lib/suites/index.ts'
import { folderFor } from '../../support/temp-folder.ts'

const { signal } = new AbortController()

describe('file discovery', () => {
  const folder = folderFor('each')
  let file = ''
  beforeEach(async () => {
    file = folder.at('peers')
  })

  discoverySuite({
    test: it,
    factory: () => ({
      discovery: fileDiscovery(file),
      set: (addresses) => writeFile(file, addresses.join('\n')),
      fail: () => rm(file, { force: true }),
    }),
  })

  it('ignores blank lines, surrounding whitespace and comments', async () => {
    await writeFile(file, '# founders\r\n\r\n  ws://a:7400  \nws://b:7400 # the new one\n\n')
    assert.deepEqual(await fileDiscovery(file).find(signal), ['ws://a:7400', 'ws://b:7400'])
    await writeFile(file, '# nobody yet\n')
    assert.deepEqual(await fileDiscovery(file).find(signal), [])
  })

  it('accepts UTF-8 with byte order marks and CR or CRLF line endings, and rejects other encodings', async () => {
    const text = 'ws://a:7400\r\nws://b:7400 # größer\r\n'
    // U+FFFD is valid UTF-8. An editor leaves it when it converts a file whose encoding it has mistaken.
    const converted = text.replace('öß', '\ufffd\ufffd')
    for (const saved of [`\ufeff${text}`, converted, text.replaceAll('\n', ''), text.replace(/^ws/gm, '\ufeffws')]) {
      await writeFile(file, saved)
      assert.deepEqual(await fileDiscovery(file).find(signal), ['ws://a:7400', 'ws://b:7400'])
    }
    const marked = Buffer.from(`\ufeff${text}`, 'utf16le')
    const unmarked = Buffer.from('ws://a:7400', 'utf16le')
    for (const bytes of [marked, Buffer.from(marked).swap16(), unmarked, Buffer.from(text, 'latin1')]) {
      await writeFile(file, bytes)
      await assert.rejects(fileDiscovery(file).find(signal), /not UTF-8 text: save it as UTF-8/)
    }
  })

  it('reads the new addresses after the file is replaced by a rename or a Kubernetes-style symlink swap', async () => {
    for (const [version, address] of [
      ['one', 'ws://a:1'],
      ['two', 'ws://b:2'],
    ] as const) {
      await mkdir(folder.at(version))
      await writeFile(folder.at(version, 'peers'), address)
    }
    await symlink(folder.at('one'), folder.at('data'))
    const discovery = fileDiscovery(folder.at('data', 'peers'))
    assert.deepEqual(await discovery.find(signal), ['ws://a:1'])
    await symlink(folder.at('two'), folder.at('next'))
    await rename(folder.at('next'), folder.at('data'))
    assert.deepEqual(await discovery.find(signal), ['ws://b:2'])
    await writeFile(folder.at('draft'), 'ws://c:3')
    await rename(folder.at('draft'), folder.at('two', 'peers'))
    assert.deepEqual(await discovery.find(signal), ['ws://c:3'])
  })

  it('rejects an invalid path', () => {
    for (const path of ['', undefined, 7]) assert.throws(() => fileDiscovery(path as string), TypeError)
  })
})
