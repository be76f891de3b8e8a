/** A repair keeps the damaged store until its new copy is complete, and does not run out of memory. */
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import { CoordError } from '../../../lib/base/errors.ts'
import { type Coord, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'
import type { Storage, StorageChange } from '../../../lib/ports/storage.ts'

const MiB = 2 ** 20
const timing = { syncLimitMs: 20_000 }
const stagedBy = ({ stage }: StorageChange) => (stage?.chunks ?? []).reduce((sum, { length }) => sum + length, 0)

describe('the repair of a store @slow', () => {
  let [directory, network, leader] = ['', new MemoryNetwork(), undefined as unknown as Coord]
  const start = (storage: Storage, signal?: AbortSignal) =>
    joinEnsemble({
      name: 'b',
      role: 'observer',
      peers: ['a'],
      transport: network.transport('b'),
      storage,
      timing,
      signal,
    })
  const wrap = (store: Storage, parts: Partial<Storage>): Storage => ({
    durable: true,
    open: (take) => store.open(take),
    commit: (change) => store.commit(change),
    close: () => store.close(),
    ...parts,
  })
  const contents = () =>
    readdirSync(directory)
      .filter((name) => /^(journal|checkpoint)/.test(name))
      .map((name) => [name, readFileSync(join(directory, name)).toString('base64')])

  beforeEach(async () => {
    setWarningHandler(() => {})
    directory = mkdtempSync(join(tmpdir(), 'repair-'))
    network = new MemoryNetwork()
    leader = await joinEnsemble({ name: 'a', peers: ['a'], transport: network.transport('a'), timing })
    for (let index = 0; index < 60; index += 1) await leader.create(`/${index}`, new Uint8Array(100_000))
    await (await start(new FileStorage(directory))).close()
    for (const name of readdirSync(directory)) if (name.startsWith('journal')) writeFileSync(join(directory, name), 'x')
  })
  afterEach(async () => {
    await leader.close()
    rmSync(directory, { recursive: true })
    setWarningHandler(undefined)
  })

  it('stages a FileStorage in slices, beside its damaged files', async () => {
    const [store, damaged, sizes] = [new FileStorage(directory), contents(), [] as number[]]
    let atReset: unknown
    const commit = (change: StorageChange) => {
      sizes.push(stagedBy(change))
      if (change.reset === true) atReset = contents()
      return store.commit(change)
    }
    await (await start(wrap(store, { commit }))).close()
    assert.ok(Math.max(...sizes) < 2.5 * MiB, `a commit has ${Math.max(...sizes)} bytes`)
    assert.deepEqual(atReset, damaged)
    const repaired = new FileStorage(directory)
    const { checkpoint } = await repaired.open()
    await repaired.close()
    assert.ok(Buffer.concat(checkpoint?.chunks ?? []).length > 6_000_000)
  })

  it('works through a wrapper that forwards only the documented fields of a change', async () => {
    const store = new FileStorage(directory)
    const failed = new AbortController()
    const commit = ({ reset, values, truncateAfter, stage, checkpoint, purgeThrough, append }: StorageChange) =>
      store
        .commit({ reset, values, truncateAfter, stage, checkpoint, purgeThrough, append })
        .catch((error: unknown) => {
          failed.abort(error)
          throw error
        })
    await using coord = await start(wrap(store, { commit }), failed.signal)
    assert.equal((await coord.getChildren('/', { consistency: 'linearizable' })).children.length, 61)
  })

  it('begins again after a failed slice', async () => {
    const store = new FileStorage(directory)
    let slices = 0
    const commit = (change: StorageChange) =>
      change.isRepair === true && ++slices === 2 ? Promise.reject(new Error('no space')) : store.commit(change)
    await using coord = await start(wrap(store, { commit }))
    assert.equal((await coord.getChildren('/', { consistency: 'linearizable' })).children.length, 61)
    assert.ok(slices > 2)
  })

  it('stops with the remedy if another store needs more memory than the process has', async () => {
    const [store, damaged] = [new FileStorage(directory), contents()]
    const open = () => store.open().catch(() => Promise.reject(new CoordError('COORD_STORE_DAMAGED', 'a bad row')))
    const constrainedMemory = Object.getOwnPropertyDescriptor(process, 'constrainedMemory') as PropertyDescriptor
    process.constrainedMemory = () => 64 * MiB
    try {
      const message = /lacks the memory to repair it.*move the store aside/
      await assert.rejects(start(wrap(store, { open })), { code: 'COORD_STORE_DAMAGED', message })
    } finally {
      Object.defineProperty(process, 'constrainedMemory', constrainedMemory)
    }
    assert.deepEqual(contents(), damaged)
  })
})
