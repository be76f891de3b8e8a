/**
 * Pins the flags and sync calls that reach `node:fs`. The crash tests prove their order on a simulated disk, and
 * `kill -9` keeps the page cache, so neither would notice that a real call is missing.
 */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import promises, { type FileHandle } from 'node:fs/promises'
import { relative } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { joinEnsemble } from 'embedded-coord'
import { build } from 'esbuild'
import { FileStore } from '../../../adapters/storage-file/file-store.ts'
import { rewriteSegment } from '../../../adapters/storage-file/segment.ts'
import { lock } from '../../../adapters/storage-shared/lock.ts'
import { failing, replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

type FilesModule = typeof import('../../../adapters/storage-file/files.ts')

const MiB = 2 ** 20
let imports = 0

/** Imports a new copy, because the module reads the platform when it loads. */
async function importFiles(platform: string = process.platform): Promise<FilesModule> {
  const contents = `export * from './files.ts'; export const copy = ${++imports}`
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: 'adapters/storage-file' },
    define: { 'process.platform': JSON.stringify(platform) },
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    write: false,
  })
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0]?.text ?? '')}`)
}

/** Records each completed write, sync and rename below `root`. The real calls still run. */
function traceCalls(root: string, calls: string[]): Disposable[] {
  const opened = new Map<unknown, { readonly path: unknown; readonly flags: number }>()
  const note = (call: string, path: unknown): void => {
    const name = relative(fs.realpathSync(root), String(path))
      .replace(/-0+/, '-')
      .replace(/\.\w+\.part$/, '.part')
    if (!name.startsWith('..')) calls.push(`${call} ${name || '.'}`)
  }
  const after = (name: keyof typeof fs, listener: (args: unknown[], result: unknown) => void): Disposable =>
    replaced(fs, name, (original) => (...args) => {
      const callback = args.pop() as (...results: unknown[]) => void
      return original(...args, (error: unknown, ...results: unknown[]) => {
        if (!error) listener(args, results[0])
        callback(error, ...results)
      })
    })
  const onWrite = ([fd]: unknown[]): void => {
    const { path, flags = 0 } = opened.get(fd) ?? {}
    note(flags & fs.constants.O_DSYNC ? 'dsync' : 'write', path)
  }
  return [
    // Disable the probe of the thread pool, because the trace cannot see the calls of a disk thread.
    failing(fs, 'openSync', 'ENOENT', '/dev/zero'),
    after('open', ([path, flags], fd) => opened.set(fd, { path, flags: Number(flags) })),
    after('write', onWrite),
    after('writev', onWrite),
    after('fdatasync', ([fd]) => note('sync', opened.get(fd)?.path)),
    after('fsync', ([fd]) => note('sync', opened.get(fd)?.path)),
    replaced(promises, 'rename', (original) => async (from, to) => {
      await original(from, to)
      note('rename', from)
    }),
    replaced(promises, 'open', (original) => async (...args) => {
      const handle = (await original(...args)) as FileHandle
      const sync = handle.sync.bind(handle)
      handle.sync = () => sync().then(() => note('sync', args[0]))
      return handle
    }),
  ]
}

describe('the real sync calls', () => {
  const folder = folderFor('each')
  let calls: string[]
  let patches: Disposable[] = []

  before(function () {
    if (process.platform !== 'linux') this.skip()
  })

  beforeEach(() => {
    calls = []
    patches = traceCalls(folder.path, calls)
  })

  afterEach(() => {
    for (const patch of patches) patch[Symbol.dispose]()
  })

  /** Takes the calls so far by file, because background work leaves the order between files open. */
  function takeByFile(): Record<string, string> {
    const byFile: Record<string, string> = {}
    for (const [call, name = ''] of calls.splice(0).map((line) => line.split(' ')))
      byFile[name] = `${byFile[name] ?? ''} ${call}`.trim()
    return byFile
  }

  it('make a new FileStorage, its log and its checkpoint durable', async () => {
    const files = new (await importFiles()).NodeFiles(folder.at('a', 'b'))
    const store = new FileStore(files, 0x1_0000, () => lock(files.directory))
    try {
      await store.open(false)
      await store.reclaimSpace()
      assert.deepEqual(takeByFile(), {
        '.': 'sync',
        a: 'sync',
        'a/b': 'sync sync sync sync',
        'a/b/spare-1': 'write write sync sync rename',
        'a/b/spare-2': 'write write sync sync rename',
        'a/b/owner-new': 'write sync rename',
        'a/b/owner': 'write',
        'a/b/journal-1': 'dsync dsync',
      })
      await store.write({ append: [{ first: 1n, last: 1n, bytes: new Uint8Array(1) }] })
      assert.deepEqual(calls.splice(0), ['dsync a/b/journal-1'])
      await store.write({
        stage: { zxid: 1n, from: 0, chunks: [new Uint8Array(MiB)] },
        checkpoint: { zxid: 1n, chunks: 1 },
      })
      const staging = ['write', 'write', 'sync', 'sync', 'rename'].map((call) => `${call} a/b/staging-1`)
      assert.deepEqual(calls, [...staging, 'sync a/b', 'dsync a/b/journal-1'])
    } finally {
      await store.close()
    }
  })

  it('follow the recycling, copying and shrinking of a file', async () => {
    const { NodeFiles, replaceByCopy, removeByPieces } = await importFiles()
    const files = new NodeFiles(folder.path)
    fs.writeFileSync(folder.at('log'), new Uint8Array(5 * MiB))
    await rewriteSegment(files, 'log', { number: 1, store: '00'.repeat(8), bytes: 5 * MiB })
    assert.deepEqual(calls.splice(0), ['write log', 'sync log'])
    await replaceByCopy(files, 'log', 'copy')
    assert.deepEqual(calls.splice(0), ['write copy', 'write copy', 'sync copy', 'rename copy', 'sync .'])
    await removeByPieces(files, 'log')
    assert.deepEqual(calls, ['sync log'])
  })

  it('follow each write to the log on macOS, where O_DSYNC is not enough', async () => {
    fs.writeFileSync(folder.at('log'), '')
    const file = await new (await importFiles('darwin')).NodeFiles(folder.path).open('log', 'durable')
    await file.write([new Uint8Array(1)], 0)
    assert.deepEqual(calls, ['write log', 'sync log'])
    await file.close()
  })

  it('make an exported backup durable before and after it gets its name', async () => {
    await using coord = await joinEnsemble()
    await coord.exportSnapshot(folder.at('backup'))
    assert.deepEqual(calls, ['sync .backup.part', 'rename .backup.part', 'sync .'])
  })

  it('are requested for every batch of LevelDB', async () => {
    const db = new ClassicLevel(folder.at('level'))
    const syncs = new Set<unknown>()
    using _ = replaced(db, 'batch', (original) => (operations, options) => {
      syncs.add((options as { sync?: unknown }).sync)
      return original.call(db, operations, options)
    })
    await using coord = await joinEnsemble({ storage: db })
    await coord.create('/a')
    assert.deepEqual([...syncs], [true])
  })
})
