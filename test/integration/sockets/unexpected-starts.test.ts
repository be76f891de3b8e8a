/** Joins with a path that no shell has expanded, and beside a member that is still closing. */
import assert from 'node:assert/strict'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'

const stores: Record<string, (path: string, port?: number) => JoinOptions> = {
  FileStorage: (path) => ({ storage: new FileStorage(path) }),
  LevelDB: (path) => ({ storage: new ClassicLevel(path) }),
}

describe('a path that starts with a tilde', () => {
  const home = process.cwd()
  afterEach(() => process.chdir(home))
  const folder = folderFor('each')
  beforeEach(() => process.chdir(folder.path))

  const places = {
    ...stores,
    storage: (path: string) => ({ storage: path }),
    share: (path: string) => ({ share: path }),
  }
  for (const [place, optionsAt] of Object.entries(places))
    it(`is rejected with ${place}, and the error says where any data is`, async () => {
      const message = new RegExp(`os\\.homedir\\(\\).* data is in ${process.cwd()}/~/orders$`)
      const options: { readonly storage?: unknown } = {}
      await assert.rejects(async () => joinEnsemble(Object.assign(options, optionsAt('~/orders')) as JoinOptions), {
        name: 'TypeError',
        message,
      })
      // LevelDB opens itself.
      if (options.storage instanceof ClassicLevel) await options.storage.close()
    })

  it('is named as the cause if share cannot create its directory', () =>
    assert.rejects(joinEnsemble({ share: folder.at('~/orders') }), /does not exist; a leading ~ is not/))
})

describe('a join beside a member that is still closing', () => {
  const folder = folderFor('each')
  const resources = {
    ...stores,
    'a port': (_: string, port = 0): JoinOptions => ({ listen: { port }, storage: 'memory' }),
  }

  for (const [resource, optionsAt] of Object.entries(resources))
    it(`says so if both use ${resource}`, async () => {
      const [port] = await freePorts(1)
      const join = () => joinEnsemble(optionsAt(folder.path, port))
      const first = await join()
      const finish = await new Promise<() => void>(
        (resolve) => void first.withLock('/a', () => new Promise<void>(resolve)),
      )
      const closed = first.close({ timeoutMs: 600_000 })
      await assert.rejects(join().finally(finish), /still closing: await its close\(\)/)
      await closed
      await using _second = await join()
      await assert.rejects(join(), { message: /^(another|this) process/ })
    })
})
