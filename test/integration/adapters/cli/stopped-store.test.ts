/** `snapshot --store`, and the error of a member that cannot apply an entry. */
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { mock } from 'node:test'
import { ClassicLevel } from 'classic-level'
import type { EvaluationContext } from '../../../../lib/core/tree/evaluate.ts'
import type { JoinOptions } from '../../../../lib/index.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { warningsDuring } from '../../../support/uncaught.ts'
import { runCli } from '../run-cli.ts'

/** Loads the library as the CLI does. Under mocha, a static import can yield a second copy. */
async function load() {
  return {
    ...(await import('../../../../lib/index.ts')),
    ...(await import('../../../../adapters/storage-file/index.ts')),
    ...(await import('../../../../lib/core/key-value/key-value-stores.ts')),
  }
}

/** The contents and modification times of a directory's files. */
const contentsOf = (directory: string) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => {
    const stat = statSync(`${directory}/${name}`)
    return [name, stat.mtimeMs, stat.isFile() && readFileSync(`${directory}/${name}`).toString('base64')]
  })

describe('snapshot --store', () => {
  const folder = folderFor('each')
  let library: Awaited<ReturnType<typeof load>>
  before(async () => {
    library = await load()
  })
  afterEach(() => mock.restoreAll())

  const join = (options: JoinOptions) =>
    library.joinEnsemble({ ...options, valueEncoding: 'json', sessionTimeoutMs: 60_000 })
  const inFiles = (): JoinOptions => ({ storage: new library.FileStorage(folder.at('data')) })
  const save = (...words: string[]) =>
    runCli(['snapshot', folder.at('backup'), '--store', folder.at('data'), ...words], {})

  async function restoredNames(): Promise<string[]> {
    await using coord = await join({ restoreFrom: folder.at('backup') })
    return (await coord.getChildren('/app')).children
  }

  async function fill(options: JoinOptions, name = 'first'): Promise<void> {
    await using coord = await join(options)
    await coord.create(`/app/${name}`, 1, { parents: true })
  }

  /** Plants a bug that runs before each command on the key-value store `name`. */
  function plantBug(name: string, bug: (context: EvaluationContext) => void): void {
    const decide = Reflect.get(library.KeyValueStores.prototype, 'decide')
    mock.method(library.KeyValueStores.prototype, 'decide', function (this: never, ...args: Parameters<typeof decide>) {
      if (args[1] === `/key-value/${name}`) bug(args[0])
      return decide.apply(this, args)
    })
  }

  const fail = (): never => {
    throw new RangeError('planted')
  }

  const stores: Record<string, (use: (options: JoinOptions) => Promise<void>) => Promise<void>> = {
    FileStorage: (use) => use(inFiles()),
    share: (use) => use({ share: folder.at('data') }),
    LevelDB: (use) => use({ storage: new ClassicLevel(folder.at('data')) }),
    'a sublevel': async (use) => {
      await using db = new ClassicLevel(folder.at('data'))
      await use({ storage: db.sublevel('service').sublevel('coord') })
    },
  }

  for (const [kind, withStore] of Object.entries(stores)) {
    it(`saves all data of ${kind}, without changing the directory`, async () => {
      await withStore(fill)
      const before = contentsOf(folder.at('data'))
      const { code, text } = await save()
      assert.equal(code, 0, text)
      assert.match(text, /ends at zxid [\d.]+, the last entry of the store's log/)
      assert.deepEqual(contentsOf(folder.at('data')), before)
      assert.deepEqual(await restoredNames(), ['first'])
    })

    it(`rejects ${kind} while its member runs`, () =>
      withStore(async (options) => {
        await using coord = await join(options)
        const { code, error } = await save()
        assert.equal(code, 1)
        assert.match(error, /another process uses the store/)
        await coord.create('/still-running')
      }))
  }

  it('leaves out an entry that cannot be applied, which the error of each start names', async () => {
    await fill(inFiles())
    plantBug('names', fail)
    const message =
      /log entry [\d.]+ \(keyValue \/key-value\/names\) could not be applied: planted.*snapshot FILE --store DIR/
    await warningsDuring(async () => {
      await using coord = await join(inFiles())
      await assert.rejects(coord.keyValue('names').set('key', 1), { message })
      await coord.close()
      await assert.rejects(join(inFiles()), { code: 'COORD_SYSTEM_ERROR', message })
    })
    const { code, error } = await save()
    assert.equal(code, 0, error)
    assert.match(
      error,
      /leaves out \d+ log entr.*acknowledged none of them:\n {2}[\d.]+ \(keyValue \/key-value\/names\)/,
    )
    assert.deepEqual(await restoredNames(), ['first'])
  })

  it('also leaves out an acknowledged entry that has damaged the state, and says so', async () => {
    await fill(inFiles())
    // A snapshot does not load if a node changed before its creation.
    plantBug('damaging', ({ tree, stamp }) => Object.assign(tree.existing('/app'), { czxid: stamp.zxid + 1000n }))
    await using coord = await join(inFiles())
    await coord.create('/app/kept')
    await coord.keyValue('damaging').set('key', 1)
    await coord.create('/app/lost')
    await coord.close()
    const { code, out, error } = await save('--json')
    assert.equal(code, 0, error)
    const { leftOut } = JSON.parse(out) as { leftOut: { entry: string; wasApplied: boolean }[] }
    assert.match(leftOut[0]?.entry ?? '', /keyValue \/key-value\/damaging/)
    assert.ok(leftOut.some(({ entry, wasApplied }) => entry.endsWith('(create /app/lost)') && wasApplied))
    assert.match(error, /may have been acknowledged/)
    assert.deepEqual(await restoredNames(), ['first', 'kept'])
  })

  it('needs --sublevel to choose between two stores in one database', async () => {
    await using db = new ClassicLevel(folder.at('data'))
    for (const name of ['one', 'two']) await fill({ storage: db.sublevel(name) }, name)
    await db.close()
    assert.match((await save()).error, /choose one of these with --sublevel: "one", "two"/)
    assert.equal((await save('--sublevel', 'two')).code, 0)
    assert.deepEqual(await restoredNames(), ['two'])
  })

  it('rejects --sublevel for a store that is in none', async () => {
    await using db = new ClassicLevel(folder.at('data'))
    await fill({ storage: db })
    await db.close()
    assert.match((await save('--sublevel', 'coord')).error, /omit --sublevel/)
  })

  it('rejects a directory without a store, a damaged store, and a member together with --store', async () => {
    assert.match((await save()).error, /which does not exist/)
    mkdirSync(folder.at('data'))
    assert.match((await save()).error, /holds no store/)
    assert.deepEqual(readdirSync(folder.at('data')), [])
    await fill(inFiles())
    assert.equal((await save('one')).code, 64)
    writeFileSync(folder.at('data/journal-0000000001'), 'text')
    assert.match((await save()).error, /is damaged/)
  })

  it('names the cause if the directory cannot be read', async () => {
    symlinkSync('data', folder.at('data'))
    assert.match((await save()).error, /ELOOP/)
  })
})
