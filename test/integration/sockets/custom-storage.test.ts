/** A member keeps its side of the `Storage` contract. */

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import { CoordError } from '../../../lib/index.ts'
import type { Storage, StoredState } from '../../../lib/ports/index.ts'
import { warningsOf } from '../../support/coords.ts'
import { Database } from '../adapters/custom-adapters.ts'
import { test, until, type World } from './fixture.ts'

const patient = { requestTimeoutMs: 50_000, sessionTimeoutMs: 120_000 }

/** A store in a database server. Only `open` connects. */
class ServerStorage implements Storage {
  readonly durable = true
  readonly database = new Database()
  isConnected = false
  lostError: Error = new Error('the connection was terminated')

  async open(): Promise<StoredState> {
    this.isConnected = true
    return this.database.read()
  }

  async readBack(): Promise<StoredState> {
    if (!this.isConnected) throw this.lostError
    return this.database.read()
  }

  commit: Storage['commit'] = async (change) => {
    if (!this.isConnected) throw this.lostError
    this.database.write(change)
  }

  async close(): Promise<void> {}
}

async function assertRecovers(world: World, storage: Storage, fail: () => void): Promise<void> {
  const coord = await world.join({ storage, ...patient })
  warningsOf(coord)
  await coord.create('/before')
  fail()
  await coord.create('/after')
  assert.ok(await coord.exists('/before'))
}

describe('a member with a custom store', () => {
  test('commits only the declared fields, which can be cloned', async (world) => {
    const inner = new Database().storage()
    const fields = new Set<string>()
    const commit: Storage['commit'] = (change) => {
      for (const field of Object.keys(change)) fields.add(field)
      return inner.commit(change)
    }
    await (await world.join({ storage: { ...inner, commit } })).create('/a')
    assert.deepEqual([...fields].sort(), ['append', 'checkpoint', 'purgeThrough', 'stage', 'truncateAfter', 'values'])
  })

  for (const error of [new Error('the connection was terminated'), new CoordError('COORD_CLOSED')])
    test(`calls open if readBack rejects with "${error.message}"`, async (world) => {
      const storage = new ServerStorage()
      storage.lostError = error
      await assertRecovers(world, storage, () => (storage.isConnected = false))
    })

  test('calls open if only the commits with contents keep failing after readBack', async (world) => {
    const storage = new ServerStorage()
    const { commit } = storage
    storage.readBack = async () => storage.database.read()
    storage.commit = async (change) => (Object.keys(change).length === 0 ? undefined : commit(change))
    await assertRecovers(world, storage, () => (storage.isConnected = false))
  })

  test('keeps trying readBack if the store refuses a second open', async (world) => {
    const database = new Database()
    let [opens, failures] = [0, 0]
    const mayFail = (): Database => (failures-- > 0 ? assert.fail('the statement timed out') : database)
    const storage: Storage = {
      durable: true,
      open: async () => (opens++ === 0 ? database.read() : Promise.reject(new CoordError('COORD_STORE_LOCKED'))),
      readBack: async () => mayFail().read(),
      commit: async (change) => mayFail().write(change),
      close: async () => {},
    }
    await assertRecovers(world, storage, () => (failures = 2))
  })

  test('calls open after a commit of a repair has failed', async (world) => {
    const network = new MemoryNetwork()
    const peers = ['a']
    const first = await world.join({ name: 'a', peers, transport: network.transport('a'), ...patient })
    await first.create('/data')
    const storage = new ServerStorage()
    let opens = 0
    storage.open = async () => {
      // The first connection is lost before the repair.
      storage.isConnected = opens++ > 0
      throw new CoordError('COORD_STORE_DAMAGED')
    }
    const options = { name: 'b', peers, transport: network.transport('b'), storage, waitFor: 'start' } as const
    warningsOf(await world.join(options))
    await until('the store is repaired', () => storage.database.read().values.size > 0)
  })
})

describe('the error of a store that cannot be reopened', () => {
  async function failing(world: World, lostError: Error, openError: Error) {
    const storage = new ServerStorage()
    const coord = await world.join({ storage, ...patient })
    const warnings: string[] = []
    coord.member.on('warning', (message, code) => code === 'COORD_WARN_STORE' && warnings.push(message))
    const open = mock.fn(() => Promise.reject(openError))
    Object.assign(storage, { lostError, open, isConnected: false })
    coord.create('/a').catch(() => {})
    await until('it has retried or stopped', () => open.mock.callCount() > 2 || coord.state === 'closed')
    return { ...coord.explain(), warnings }
  }

  const refused = new Error('ECONNREFUSED')
  for (const [what, error, shown] of [
    ['its message', new Error('wrong password'), 'wrong password'],
    ['a lock', new CoordError('COORD_STORE_LOCKED', 'held by 4711'), 'held by 4711'],
    ['the reason of a failed fetch', new TypeError('fetch failed', { cause: refused }), 'fetch failed: ECONNREFUSED'],
    ['the first of several errors', new AggregateError([refused]), 'ECONNREFUSED'],
    ['no other cause', new Error('no connection', { cause: new Error('postgres://ann:hunter2@db') }), 'no connection'],
  ] as const)
    test(`shows ${what} after the first error, without a further warning`, async (world) => {
      const { reason, warnings } = await failing(world, new Error('disk full'), error)
      assert.match(reason, new RegExp(`^the store failed: disk full; .*${shown}$`))
      assert.equal(warnings.length, 1)
    })

  test('is that of open if the member stops, and readBack only lacks a connection', async (world) => {
    const locked = new CoordError('COORD_STORE_LOCKED', 'held by 4711')
    assert.equal((await failing(world, new CoordError('COORD_CLOSED'), locked)).failure, 'held by 4711')
  })
})
