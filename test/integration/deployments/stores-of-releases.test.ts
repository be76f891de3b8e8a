/**
 * Data stored by earlier releases opens completely. Each store and snapshot fixture was written by the release itself.
 */

import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { mock } from 'node:test'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { ClassicLevel } from 'classic-level'
import { sessionStore } from '../../../adapters/session-store/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { zxidFrom } from '../../../lib/base/zxid.ts'
import type { Coord } from '../../../lib/index.ts'
import type { Storage } from '../../../lib/ports/storage.ts'
import { doubtIn, doubtName, encodeDoubt } from '../../../lib/runtime/store/doubt-note.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { released, releases, releasesSince, storesOf } from '../../released/build.ts'
import { replicaOptions } from '../../released/file-archive.ts'
import { fileLease } from '../../released/file-lease.ts'
import { laterRecipesGoOn, moments } from '../../released/later-recipes.ts'
import { checkOrderedJobs } from '../../released/ordered-jobs.ts'
import { checkStepAttempts } from '../../released/step-attempts.ts'
import { readTree } from '../../released/tree.ts'
import { checkWorkflows } from '../../released/workflows.ts'
import { until, World } from '../sockets/fixture.ts'

const folderOf = (release: string): string => fileURLToPath(new URL(`../../released/${release}`, import.meta.url))
const unpacked = (file: string): Buffer => gunzipSync(readFileSync(file))
const text = (data: Uint8Array | undefined): string => new TextDecoder().decode(data)

function unpackStore(release: string, kind: string, folder: string): string {
  const packed = join(folderOf(release), `${kind}-store`)
  const store = join(folder, 'store')
  for (const file of readdirSync(packed, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.gz')) continue
    const target = join(store, file.slice(0, -3))
    mkdirSync(dirname(target), { recursive: true, mode: 0o700 })
    writeFileSync(target, unpacked(join(packed, file)))
  }
  return store
}

/** The tree as the release read it. */
function expectedTree(release: string, kind: string): unknown {
  return JSON.parse(unpacked(join(folderOf(release), `${kind}-store.json.gz`)).toString())
}

/** Sets the wall clock to the time of an archive's last write, because the downtime counts towards its TTLs. */
function atTimeOfArchive(release: string): Disposable {
  const tree = expectedTree(release, 'archive') as { '/archived': { stat: { ctime: number } } }
  const ageMs = Date.now() - tree['/archived'].stat.ctime
  const wallNow = mock.method(SystemClock.prototype, 'wallNow', () => Date.now() - ageMs)
  return { [Symbol.dispose]: () => wallNow.mock.restore() }
}

async function recipesGoOn(coord: Coord, release: string): Promise<void> {
  if (releasesSince('0.2.0-alpha.2').includes(release))
    for (const moment of moments) await laterRecipesGoOn(coord, sessionStore, moment)
  if (releasesSince('0.3.0').includes(release)) for (const moment of moments) await checkWorkflows(coord, moment)
  if (releasesSince('0.4.0').includes(release)) for (const moment of moments) await checkStepAttempts(coord, moment)
  if (releasesSince('0.14.0').includes(release)) for (const moment of moments) await checkOrderedJobs(coord, moment)
  const item = await coord.queue('/mails').take()
  assert.equal(text(item.value), 'first')
  await item.done()
  assert.equal(text((await coord.priorityQueue('/urgent').take()).value), 'high')
  assert.equal(await coord.counter('/visits').add(1), 42)
  assert.equal(await coord.names('/names').resolve('orders'), 'ws://10.0.0.5:7400')
  assert.equal(await coord.claim('nightly 2026-12-20'), false)
  const task = await new Promise<string>((resolve, reject) => {
    coord
      .workers('/tasks')
      .work((value) => resolve(text(value)))
      .catch(reject)
  })
  assert.equal(task, 'resize')
  const next = await coord.create('/sequence/n-', undefined, { mode: 'persistent-sequential' })
  assert.equal(next, '/sequence/n-0000000012')
}

for (const release of releases) {
  describe(`data written by release ${release}`, () => {
    // TTLs keep running until the machine that wrote a store reboots, and that may be this machine.
    beforeEach(
      () => void mock.method(SystemClock.prototype, 'sinceBoot', () => ({ id: 'a later boot', ms: performance.now() })),
    )
    afterEach(() => mock.reset())

    for (const kind of storesOf(release))
      it(`is intact and usable after the ${kind} store is opened and reopened`, async function () {
        if (kind === 'share' && process.platform !== 'linux') this.skip()
        using _clock = kind === 'archive' ? atTimeOfArchive(release) : undefined
        await using world = new World()
        const folder = unpackStore(release, kind, world.folder())
        const open = (): Promise<Coord> => {
          if (kind === 'share') return world.join({ share: folder })
          if (kind === 'archive') return world.join(replicaOptions(folder))
          const storage = kind === 'file' ? new FileStorage(folder) : new ClassicLevel(folder)
          return world.join({ name: 'one', storage })
        }
        const first = await open()
        assert.deepEqual(await readTree(first), expectedTree(release, kind))
        await first.close()
        const second = await open()
        assert.deepEqual(await readTree(second), expectedTree(release, kind))
        await recipesGoOn(second, release)
        await until('the killed process has lost its session', async () => !(await second.exists('/owners/one')))
      })

    // Later releases support the doubt record natively.
    for (const kind of release === '0.1.0' ? ['file', 'level'] : [])
      it(`is readable by both the old and the current release after a replica mismatch is recorded in the ${kind} store`, async () => {
        await using world = new World()
        const folder = unpackStore(release, kind, world.folder())
        const open = (): Storage => (kind === 'file' ? new FileStorage(folder) : levelStorage(new ClassicLevel(folder)))
        const storage = open()
        await storage.open()
        await storage.commit({ values: new Map([[doubtName, encodeDoubt(zxidFrom(1n))]]) })
        await storage.close()
        const earlier = await released(release)
        const before = await earlier.joinEnsemble({
          name: 'one',
          storage: kind === 'file' ? new earlier.FileStorage(folder) : new ClassicLevel(folder),
        })
        assert.deepEqual(await readTree(before), expectedTree(release, kind))
        await before.close()
        const again = open()
        assert.equal(doubtIn(await again.open()), 1n)
        await again.close()
        // A sole voter resolves the doubt by itself. The next checkpoint removes the record from the store.
        const stored = new Set<unknown>()
        const note = (event: unknown): unknown => stored.add((event as { type: string }).type)
        subscribe('embedded-coord:storage', note)
        const coord = await world.join({ name: 'one', storage: open() })
        assert.deepEqual(await readTree(coord), expectedTree(release, kind))
        await until('the state is in a checkpoint', () => stored.has('checkpointed'))
        unsubscribe('embedded-coord:storage', note)
        await coord.close()
        const last = open()
        assert.equal(doubtIn(await last.open()), undefined)
        await last.close()
      })

    if (releasesSince('0.3.0').includes(release))
      it('lets a replica replace the lost ensemble that a bootstrap lease record names', async () => {
        await using world = new World()
        const record = readFileSync(join(folderOf(release), 'lease-record.txt'), 'utf8')
        const { cluster, epoch } = JSON.parse(record) as { cluster: string; epoch: number }
        const bootstrap = fileLease(world.folder())
        await bootstrap.replace(undefined, record, new AbortController().signal)
        const coord = await world.join({ bootstrap, listen: { port: 0 }, replaceAfterMs: 3000 })
        const { clusterId, ending } = coord.member.predecessor ?? {}
        assert.deepEqual([clusterId, ending, coord.member.epoch > epoch], [cluster, 'lost', true])
      })

    it('can be restored from a snapshot file into a new ensemble', async () => {
      await using world = new World()
      const file = join(world.folder(), 'ensemble.snapshot')
      writeFileSync(file, unpacked(join(folderOf(release), 'ensemble.snapshot.gz')))
      const coord = await world.join({ restoreFrom: file })
      const withoutZxids = (tree: unknown): unknown =>
        JSON.parse(JSON.stringify(tree, (key, value) => (key.endsWith('zxid') ? undefined : (value as unknown))))
      assert.deepEqual(withoutZxids(await readTree(coord)), withoutZxids(expectedTree(release, 'file')))
      await recipesGoOn(coord, release)
    })
  })
}
