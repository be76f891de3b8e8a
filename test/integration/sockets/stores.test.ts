/** Durable stores: acknowledged writes survive a restart, and damage is reported. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import { MemoryLevel } from 'memory-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import type { Coord } from '../../../lib/index.ts'
import type { Storage } from '../../../lib/ports/storage.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { rejectsWithCause } from '../../support/stalls.ts'
import { addressAt, followersOf, founders, rejectsWith, test, until, type World } from './fixture.ts'

const text = (value: string): Uint8Array => new TextEncoder().encode(value)

describe('a durable member', () => {
  test('says that it is loading its store when the join times out', async (world) => {
    const storage = new FileStorage(world.folder())
    const open = storage.open.bind(storage)
    storage.open = (...args) => sleep(1000).then(() => open(...args))
    await rejectsWith(
      'COORD_TIMEOUT',
      world.join({ name: 'one', storage, joinTimeoutMs: 200 }),
      /still loading its store/,
    )
  })

  test('keeps its data and its id across a restart', async (world) => {
    const folder = world.folder()
    const first = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    const { id, clusterId, epoch } = first.member
    await first.create('/a', text('x'))
    await first.create('/gone', undefined, { mode: 'ephemeral' })
    await first.close()
    const second = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    assert.deepEqual((await second.getData('/a')).data, text('x'))
    assert.equal(await second.exists('/gone'), undefined)
    assert.equal(second.member.id, id)
    assert.equal(second.member.clusterId, clusterId)
    assert.ok(second.member.epoch > epoch)
  })

  test('reports the number of entries and commits that it has written', async (world) => {
    const coord = await world.join({ name: 'one', storage: new ClassicLevel(world.folder()) })
    const before = coord.member.written
    await Promise.all(Array.from({ length: 100 }, (_, index) => coord.create(`/n-${index}`)))
    const { commits, entries } = coord.member.written
    assert.equal(entries - before.entries, 100)
    assert.ok(commits - before.commits >= 1 && commits - before.commits < 50, `${commits - before.commits} commits`)
    const inMemory = await world.join({ name: 'two' })
    await inMemory.create('/a')
    assert.deepEqual(inMemory.member.written, { commits: 0, entries: 0 })
  })

  test('can restart on a different port if it is the only member', async (world) => {
    const folder = world.folder()
    for (const port of await freePorts(2)) {
      const storage = new ClassicLevel(folder)
      const coord = await world.join({ name: 'one', listen: { port }, storage })
      await coord.create('/n-', undefined, { mode: 'persistent-sequential' })
      await coord.close()
    }
  })

  test('can restart on a different port after a crash at any write during bootstrap', async (world) => {
    for (let written = 0; written < 6; written += 1) {
      const folder = world.folder()
      const storage = new FileStorage(folder)
      const commit = storage.commit.bind(storage)
      let count = 0
      storage.commit = async (change) => {
        count += 1
        if (count > written) throw new Error('killed')
        await commit(change)
      }
      const [port, otherPort] = (await freePorts(2)) as [number, number]
      const killed = await world.join({ name: 'one', listen: { port }, storage, waitFor: 'start' })
      await until('the store fails', () => count > written)
      await killed.close({ timeoutMs: 10 })
      const next = { name: 'one', listen: { port: otherPort }, storage: new FileStorage(folder) }
      const coord = await world.join(next)
      await coord.create('/a')
      await coord.close()
    }
  })

  test('fails with COORD_STORE_DAMAGED if its store is damaged', async (world) => {
    const folder = world.folder()
    const coord = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    for (let index = 0; index < 10; index++) await coord.create(`/n-${index}`, text('x'.repeat(100)))
    await coord.close()
    await damage(folder)
    await rejectsWith('COORD_STORE_DAMAGED', world.join({ name: 'one', storage: new ClassicLevel(folder) }), /damaged/)
    // The rejected store has been closed, so an operator can inspect it.
    const store = new ClassicLevel(folder)
    await store.open()
    await store.close()
  })

  test('fails to start with COORD_STORE_DAMAGED if a log entry cannot be decoded', async (world) => {
    const storage = memoryStorage()
    const coord = await world.join({ name: 'one', storage })
    await coord.create('/a')
    await coord.close()
    const later: Storage = {
      ...storage,
      async open() {
        const stored = await storage.open()
        const records = stored.records.map((record) => {
          const bytes = Buffer.from(record.bytes)
          const path = bytes.indexOf('/a', 0, 'latin1')
          // The opcode precedes the operation's fields and the path length.
          if (path > 0) bytes[path - 3] = 23
          return { ...record, bytes }
        })
        return { ...stored, records }
      },
    }
    await rejectsWith('COORD_STORE_DAMAGED', world.join({ name: 'one', storage: later }), /damaged/)
  })

  test('reports a LevelDB database without its CURRENT file as damaged, and leaves the other files intact', async (world) => {
    const folder = world.folder()
    const coord = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    await coord.create('/a', text('x'))
    await coord.close()
    const saved = readFileSync(join(folder, 'CURRENT'))
    rmSync(join(folder, 'CURRENT'))
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const again = world.join({ name: 'one', storage: new ClassicLevel(folder) })
      await rejectsWith('COORD_STORE_DAMAGED', again, /CURRENT is missing/)
    }
    writeFileSync(join(folder, 'CURRENT'), saved)
    const back = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    assert.deepEqual((await back.getData('/a')).data, text('x'))
  })

  for (const lost of [/^CURRENT$/, /^MANIFEST-/, /^\d+\.(?:log|ldb)$/]) {
    test(`LG11: rejoins with a new id and resynchronizes from its peers if database files matching ${lost} are deleted`, async (world) => {
      const { folder, before, restart } = await oneOfThreeDown(world, 5, 'x')
      for (const file of readdirSync(folder)) if (lost.test(file)) rmSync(join(folder, file))
      const back = await restart()
      assert.notEqual(back.member.id, before)
      await back.sync()
      assert.equal((await back.getChildren('/')).children.length, 6)
      await until('its seat', () => back.member.members.some(({ id, voter }) => id === back.member.id && voter), 60_000)
      // The store is complete again, so the member restarts from it with the same id.
      const { id } = back.member
      await back.close()
      assert.equal((await restart()).member.id, id)
    })
  }

  test('LG9: learns from its peers that it has lost durable log entries, and resynchronizes from scratch', async (world) => {
    const { folder, before, restart } = await oneOfThreeDown(world, 30, 'x'.repeat(200))
    const [log] = readdirSync(folder).filter((file) => /^\d+\.log$/.test(file)) as [string]
    const file = join(folder, log)
    // The remaining half is a valid log of an earlier state.
    truncateSync(file, Math.floor(statSync(file).size / 2))
    const back = await restart()
    await until('a fresh id', () => back.member.id !== before && back.state === 'connected', 60_000)
    await until('its seat', () => back.member.members.some(({ id, voter }) => id === back.member.id && voter), 60_000)
    await back.sync()
    assert.equal((await back.getChildren('/')).children.length, 31)
  })

  test('LG13: rejects the store of a member with a different name', async (world) => {
    const folder = world.folder()
    const coord = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    await coord.close()
    await rejectsWith('COORD_STORE_FOREIGN', world.join({ name: 'two', storage: new ClassicLevel(folder) }), /'one'/)
    await (await world.join({ name: 'one', storage: new ClassicLevel(folder) })).close()
  })

  test('keeps the data that it wrote in standalone mode when a second member joins', async (world) => {
    const folder = world.folder()
    const alone = await world.join({ name: 'one', storage: new ClassicLevel(folder) })
    await alone.create('/before', text('x'))
    await alone.close()
    const [one, two] = (await freePorts(2)) as [number, number]
    const peers = [addressAt(one)]
    await world.join({ name: 'one', listen: { port: one }, peers, storage: new ClassicLevel(folder) })
    const other = await world.join({ name: 'two', listen: { port: two }, peers })
    assert.deepEqual((await other.getData('/before', { consistency: 'linearizable' })).data, text('x'))
  })

  test('lists the unreachable voters in its timeout error when it restarts without a quorum', async (world) => {
    const folder = world.folder()
    const alone = await world.join({ name: 'member-1', storage: new FileStorage(folder) })
    await alone.close()
    const three = founders(await freePorts(3)).map((options, index) =>
      world.join({ ...options, storage: new FileStorage(index === 0 ? folder : world.folder()) }),
    )
    const coords = await Promise.all(three)
    await until('all vote', () => followersOf(coords).length === 2)
    for (const coord of coords) await coord.close()
    // On a busy machine, the member may still be loading its store when the first timeout expires.
    const refusal = async (joinTimeoutMs: number): Promise<unknown> => {
      const again = world.join({ name: 'member-1', storage: new FileStorage(folder), joinTimeoutMs })
      const error: unknown = await again.catch((reason: unknown) => reason)
      return String(error).includes('is starting') && joinTimeoutMs < 10_000 ? refusal(4 * joinTimeoutMs) : error
    }
    const error = await refusal(300)
    await rejectsWith(
      'COORD_TIMEOUT',
      Promise.reject(error),
      /too few voters .*voter member-2 \(ws:.* same listen and peers/,
    )
  })
})

describe('a durable member whose store belongs to another ensemble', () => {
  test('LG13: fails to join, with an error that names both cluster ids', async (world) => {
    const [one, two, three] = await freePorts(3)
    const folder = world.folder()
    const peers = [one, two].map((port) => addressAt(port as number))
    const first = await Promise.all([
      world.join({ name: 'one', listen: { port: one as number }, peers, storage: new ClassicLevel(folder) }),
      world.join({ name: 'two', listen: { port: two as number }, peers }),
    ])
    const { clusterId } = first[0].member
    // Order matters: if the in-memory member closed first, it would vacate its seat and leave the other member as sole
    // voter.
    for (const coord of first) await coord.close()
    const other = await world.join({ name: 'three', listen: { port: three as number } })
    const astray = { name: 'one', listen: { port: one as number }, peers: [addressAt(three as number)] }
    const error = await rejectsWithCause(
      { code: 'COORD_CLUSTER_DIFFERS', message: new RegExp(clusterId) },
      (joinTimeoutMs) => world.join({ ...astray, storage: new ClassicLevel(folder), joinTimeoutMs }),
    )
    assert.ok(error.message.includes(other.member.clusterId))
    await other.create('/served')
  })
})

describe('a member on a non-persistent database', () => {
  test('opens and closes the database but never writes to it', async (world) => {
    const storage = new MemoryLevel<string, string>()
    let batches = 0
    const batch = storage.batch.bind(storage) as (...given: unknown[]) => never
    storage.batch = ((...given: unknown[]) => {
      batches += 1
      return batch(...given)
    }) as never
    const coord = await world.join({ storage })
    assert.equal(storage.status, 'open')
    await coord.create('/a', text('x'))
    assert.deepEqual((await coord.getData('/a')).data, text('x'))
    assert.equal(batches, 0)
    await coord.close()
    assert.equal(storage.status, 'closed')
  })
})

/**
 * Starts three durable members, writes `count` nodes, and closes the first member. `before` is the closed member's id.
 */
async function oneOfThreeDown(world: World, count: number, data: string) {
  const options = founders(await freePorts(3))
  const folders = options.map(() => world.folder())
  const start = (index: number): Promise<Coord> =>
    world.join({ ...options[index], storage: new ClassicLevel(folders[index] as string) })
  const [first] = await Promise.all([start(0), start(1), start(2)])
  for (let index = 0; index < count; index += 1) await first.create(`/n-${index}`, text(data))
  const before = first.member.id
  await first.close()
  return { folder: folders[0] as string, before, restart: () => start(0) }
}

/** Changes a byte in the middle of the largest entry. */
async function damage(folder: string): Promise<void> {
  const store = new ClassicLevel<Uint8Array, Uint8Array>(folder, { keyEncoding: 'view', valueEncoding: 'view' })
  let largest: [Uint8Array, Uint8Array] | undefined
  for await (const [key, value] of store.iterator()) {
    if (largest === undefined || value.length > largest[1].length) largest = [key, value]
  }
  const [key, value] = largest as [Uint8Array, Uint8Array]
  const changed = value.slice()
  changed[changed.length >> 1] = (changed[changed.length >> 1] ?? 0) ^ 1
  await store.put(key, changed)
  await store.close()
}
