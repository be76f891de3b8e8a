import assert from 'node:assert/strict'
import { copyFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { NodeFiles } from '../../../../adapters/storage-file/files.ts'
import { skipBytes } from '../../../../lib/system/disk.ts'
import { folderFor } from '../../../support/temp-folder.ts'

describe('NodeFiles (the file system layer of FileStorage)', () => {
  const parent = folderFor('all')
  let files: NodeFiles

  before(async () => {
    files = new NodeFiles(parent.at('a', 'b'))
    await files.makeDirectory()
    await files.makeDirectory()
  })

  it('creates, writes, reads, renames and removes files', async () => {
    for (const mode of ['new', 'edit', 'durable'] as const) {
      const file = await files.open('one', mode)
      const many = Array.from({ length: 3000 }, (_, index) => Buffer.of(index & 0xff))
      await file.write([Buffer.from('abc'), new Uint8Array(), Buffer.from('def')], 2)
      await file.write([], 0)
      await file.write([new Uint8Array()], 0)
      await file.write(many, 8)
      await file.sync()
      assert.equal(await file.size(), 3008)
      const into = Buffer.alloc(4000)
      assert.equal(await file.read(into, 0), 3008)
      assert.equal(into.toString('latin1', 0, 8), '\0\0abcdef')
      assert.deepEqual(into.subarray(8, 3008), Buffer.concat(many))
      assert.equal(await file.read(into, 5000), 0)
      await file.close()
    }
    await (await files.open('two', 'new')).close()
    await files.rename('one', 'two')
    await files.syncDirectory()
    assert.deepEqual(await files.list(), ['two'])
    await (await files.open('two', 'new')).close()
    const emptied = await files.open('two', 'read')
    assert.equal(await emptied.size(), 0)
    await assert.rejects(emptied.write([Buffer.of(1)], 0), { code: 'EBADF' })
    await emptied.close()
    for (let attempt = 0; attempt < 2; attempt += 1) await files.remove('two')
    assert.deepEqual(await files.list(), [])
    for (const mode of ['read', 'edit', 'durable'] as const) {
      await assert.rejects(files.open('none', mode), { code: 'ENOENT' })
    }
  })

  it('rejects writes to an open file that was deleted, replaced or overwritten', async () => {
    const harms: Readonly<Record<string, (path: string) => void>> = {
      deleted: (path) => rmSync(path),
      replaced: (path) => {
        copyFileSync(path, `${path}-copy`)
        renameSync(`${path}-copy`, path)
      },
      overwritten: (path) => writeFileSync(path, 'xyz'),
    }
    for (const [name, harm] of Object.entries(harms)) {
      await (await files.open(name, 'new')).close()
      const file = await files.open(name, 'durable')
      await file.write([Buffer.from('abc')], 0)
      await file.write([Buffer.from('def')], 3)
      harm(join(files.directory, name))
      await assert.rejects(file.write([Buffer.from('ghi')], 6), /while it was in use/, name)
      await file.close()
    }
  })

  it('rejects writes to an open file that was moved, because another process may be using it', async () => {
    await (await files.open('moved', 'new')).close()
    const file = await files.open('moved', 'durable')
    await file.write([Buffer.from('abc')], 0)
    const path = join(files.directory, 'moved')
    renameSync(path, `${path}-away`)
    await assert.rejects(file.write([Buffer.from('def')], 3), /while it was in use/)
    await file.close()
    assert.equal(readFileSync(`${path}-away`, 'utf8'), 'abc')
  })

  it('resumes a partial write at the right byte', () => {
    const parts = [Buffer.from('ab'), new Uint8Array(), Buffer.from('cde')]
    const left = [0, 1, 2, 3, 4, 5].map((written) => Buffer.concat(skipBytes(parts, written)).toString())
    assert.deepEqual(left, ['abcde', 'bcde', 'cde', 'de', 'e', ''])
    assert.deepEqual(skipBytes(parts, 5), [])
    assert.deepEqual(skipBytes([new Uint8Array()], 0), [])
  })

  it('reports ENOSPC on a full disk', async () => {
    if (process.platform !== 'linux') return
    const file = await new NodeFiles('/dev').open('full', 'edit')
    await assert.rejects(file.write([Buffer.of(1)], 0), { code: 'ENOSPC' })
    await assert.rejects(file.write([Buffer.of(1), Buffer.of(2)], 0), { code: 'ENOSPC' })
    await file.close()
  })
})
