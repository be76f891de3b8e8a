/** Changes a log file at each point of a durable write, and checks that a lost write is never acknowledged. */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { NodeFiles, type OpenFile } from '../../../../adapters/storage-file/files.ts'
import { mayCacheAttributes } from '../../../../adapters/storage-shared/attribute-cache.ts'
import { isLinux, isWindows } from '../../../../lib/system/platform.ts'
import { failing, replaced } from '../../../support/system-faults.ts'
import { folderFor } from '../../../support/temp-folder.ts'

const fileBytes = 0x2_0000
/** The offset of the write under test. Two earlier writes of 64 bytes precede it. */
const offset = 128

function replaceWith(path: string, bytes: Uint8Array): void {
  fs.renameSync(path, `${path}-old`)
  fs.writeFileSync(path, bytes)
}

/** Returns the contents of the file with zeros from `start` to `end`. */
const erased = (path: string, start: number, end: number = fileBytes): Buffer =>
  fs.readFileSync(path).fill(0, start, end)

const faults: Readonly<Record<string, (path: string) => void>> = {
  'the file is deleted': (path) => fs.rmSync(path),
  'the file is renamed': (path) => fs.renameSync(path, `${path}-old`),
  'the file is replaced by an older copy': (path) => replaceWith(path, erased(path, 64)),
  'the file is replaced by a copy without the write': (path) => replaceWith(path, erased(path, offset)),
  'the file is replaced by a copy with only the start of the write': (path) =>
    replaceWith(path, erased(path, offset + 64)),
  'the file is overwritten with an older copy': (path) => fs.writeFileSync(path, erased(path, 64)),
  'the file is emptied': (path) => fs.truncateSync(path, 0),
  'the file loses its last byte': (path) => fs.truncateSync(path, fileBytes - 1),
  'the directory is deleted': (path) => fs.rmSync(dirname(path), { recursive: true }),
  'the directory is renamed': (path) => fs.renameSync(dirname(path), `${dirname(path)}-old`),
  'the directory is replaced by a backup': (path) => {
    const backup = erased(path, offset)
    fs.renameSync(dirname(path), `${dirname(path)}-old`)
    fs.mkdirSync(dirname(path))
    fs.writeFileSync(path, backup)
  },
}

/** Calls `before` and `after` around the system call of each asynchronous write. */
const aroundWrite = (before: () => void, after: () => void): Disposable =>
  replaced(fs, 'write', () => (fd, bytes, start, length, position, callback) => {
    before()
    const written = fs.writeSync(
      fd as number,
      bytes as Uint8Array,
      start as number,
      length as number,
      position as number,
    )
    after()
    queueMicrotask(() => (callback as (error: null, written: number) => void)(null, written))
  })

const nothing = (): void => {}

describe('FileStorage log write verification', () => {
  let file: OpenFile
  let path: string
  afterEach(() => file.close())
  const folder = folderFor('each')

  before(function () {
    // Windows does not allow renaming a directory that contains an open file.
    if (isWindows()) this.skip()
  })

  beforeEach(async () => {
    const files = new NodeFiles(folder.at('store'))
    await files.makeDirectory()
    path = join(files.directory, 'log')
    fs.writeFileSync(path, Buffer.alloc(fileBytes))
    file = await files.open('log', 'durable')
    using _ = aroundWrite(nothing, nothing)
    await file.write([Buffer.alloc(64, 1)], 0)
    await file.write([Buffer.alloc(64, 2)], 64)
  })

  for (const bytes of [1000, 50_000]) {
    const write = (): Promise<void> => file.write([Buffer.alloc(bytes, 3)], offset)

    for (const [name, fault] of Object.entries(faults)) {
      it(`rejects a write of ${bytes} bytes if ${name} between two writes`, async () => {
        fault(path)
        await assert.rejects(write(), /while it was in use/)
      })

      it(`rejects a write of ${bytes} bytes if ${name} just before the system call`, async () => {
        using _ = aroundWrite(() => fault(path), nothing)
        await assert.rejects(write(), /while it was in use/)
      })

      it(`rejects a write of ${bytes} bytes if ${name} just after the system call`, async () => {
        using _ = aroundWrite(nothing, () => fault(path))
        await assert.rejects(write(), /while it was in use/)
      })
    }

    it(`rejects a write of ${bytes} bytes if the file is erased in place just after the system call`, async () => {
      using _ = aroundWrite(nothing, () => fs.writeFileSync(path, erased(path, offset)))
      await assert.rejects(write(), /was overwritten/)
    })
  }

  it('rejects a write without modifying the log file if the file was overwritten with a backup', async () => {
    const backup = erased(path, 64)
    fs.writeFileSync(path, backup)
    await assert.rejects(file.write([Buffer.alloc(64, 3)], offset), /was overwritten/)
    assert.ok(fs.readFileSync(path).equals(backup))
  })

  it('keeps verifying writes when the process has no file descriptors left', async () => {
    using _ = failing(fs, 'openSync', 'EMFILE', path)
    await file.write([Buffer.alloc(64, 3)], offset)
    using _write = aroundWrite(nothing, () => fs.rmSync(path))
    await assert.rejects(file.write([Buffer.alloc(64, 4)], offset + 64), /was deleted/)
  })

  it('does not call stat for a small write on a local Linux file system', async function () {
    if (!isLinux() || (await mayCacheAttributes(folder.path))) this.skip()
    using _ = failing(fs, 'statSync', 'EIO', path)
    await file.write([Buffer.alloc(64, 3)], offset)
    assert.equal(fs.readFileSync(path)[offset], 3)
  })
})
