/** Views under sustained writes, lost sessions, stalled reads and ACL changes. */
import assert from 'node:assert/strict'
import { type Client, digestId, OPEN_ACL } from '../../../lib/index.ts'
import { followerOf } from '../../support/coords.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { viewCases } from '../recipes/cases/views.ts'
import { observed } from '../recipes/fixture.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'
import { withoutCarriedData } from './reading-views.ts'

viewCases(openVirtualStage)

const open = () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: 1 })
const onlyOperators = [{ scheme: 'digest', id: digestId('ops', 'password'), permissions: 'cdrwa' }]

/** Delays the reads of a client's views until the returned function is called. Later reads are not delayed. */
function stallReads(client: Client<unknown>): () => void {
  const { session } = client.recipeContext()
  const getData = session.getData.bind(session)
  let resume = (): void => {}
  const resumed = new Promise<void>((resolve) => {
    resume = resolve
  })
  session.getData = ((path: string) => resumed.then(() => getData(path))) as typeof getData
  return () => {
    session.getData = getData
    resume()
  }
}

describe('a local cache that is kept up to date by watches', () => {
  const keysOf: Readonly<Record<string, (count: number) => string>> = {
    'new keys': (count) => `${count}`,
    'new nested keys': (count) => `${count}/nested`,
    'a few hot keys': (count) => `${(count * count) % 11}`,
  }
  for (const [title, keyOf] of Object.entries(keysOf)) {
    it(`keeps up with sustained writes to ${title} @slow`, async () => {
      await using ensemble = await open()
      const client = followerOf(ensemble.coords)
      const tree = await ensemble.until(client.treeCache<number>('/config'))
      const created = new Set<string>()
      const write = async (count: number): Promise<void> => {
        const [key, start] = [keyOf(count), ensemble.now]
        const isNew = !created.has(key)
        created.add(key)
        await (isNew
          ? client.create(`/config/${key}`, count, { parents: true })
          : client.setData(`/config/${key}`, count))
        assert.ok((tree.get(key) ?? -1) >= count, `${key} is ${tree.get(key)} after the write of ${count}`)
        assert.ok(ensemble.now - start < 100, `write ${count} took ${ensemble.now - start} ms`)
      }
      const writes: Promise<unknown>[] = []
      for (let count = 0; count < 200; count += 1) {
        writes.push(write(count).catch((error: unknown) => error))
        await ensemble.advance(1)
      }
      assert.equal((await ensemble.until(Promise.all(writes))).find(Boolean), undefined)
    })
  }

  it('applies a transaction atomically even if the transaction commits during a refresh', async () => {
    using _ = withoutCarriedData()
    await using ensemble = await open()
    const [a, b] = ensemble.coords
    const tree = await ensemble.until(a.treeCache<number>('/config'))
    await ensemble.until(tree.publish({ x: 0, y: 0 }))
    const states: unknown[] = []
    tree.on('update', () => states.push([tree.get('x'), tree.get('y')]))
    const resume = stallReads(a)
    await ensemble.until(b.setData('/config/x', 1))
    await ensemble.advance(10)
    await ensemble.until(b.multi(['/config/x', '/config/y'].map((path) => ({ type: 'setData', path, data: 2 }))))
    await ensemble.advance(10)
    resume()
    await ensemble.advance(10)
    assert.deepEqual(states, [[2, 2]])
  })

  it("is marked stale instead of blocking the client's writes indefinitely when a refresh stalls", async () => {
    using _ = withoutCarriedData()
    await using ensemble = await open()
    const [a] = ensemble.coords
    await ensemble.until(a.create('/limit', 1))
    const limit = await ensemble.until(a.cache('/limit'))
    ensemble.expireSession(a)
    await ensemble.advance(15_000)
    const resume = stallReads(a)
    const first = observed(a.setData('/limit', 2))
    await ensemble.advance(1900)
    assert.equal(first.isDone, false)
    await ensemble.advance(200)
    assert.deepEqual([first.isDone, limit.value, limit.stale], [true, 1, true])
    const second = observed(a.setData('/limit', 3))
    await ensemble.advance(50)
    assert.equal(second.isDone, true)
    resume()
    await ensemble.advance(50)
    assert.deepEqual([limit.value, limit.stale], [3, false])
  })

  for (const trouble of ['is closed', 'loses its session'] as const) {
    it(`unblocks writes that are waiting for its refresh when it ${trouble}`, async () => {
      using _ = withoutCarriedData()
      await using ensemble = await open()
      const [a] = ensemble.coords
      await ensemble.until(a.create('/app/limit', 1, { parents: true }))
      const limit = await ensemble.until(a.cache('/app/limit'))
      stallReads(a)
      const deleted = observed(a.delete('/app', { recursive: true }))
      await ensemble.advance(100)
      assert.equal(deleted.isDone, false)
      if (trouble === 'is closed') await limit.close()
      else ensemble.expireSession(a)
      await ensemble.advance(100)
      assert.equal(deleted.isDone, true)
    })
  }

  it('is stale after a long freeze, before any timer of its process has run', async () => {
    await using ensemble = await open()
    const coord = followerOf(ensemble.coords)
    const other = ensemble.coords.find((item) => item !== coord) ?? assert.fail()
    const limit = await ensemble.until(coord.cache('/limit'))
    await ensemble.until(limit.set(1))
    ensemble.pause(coord, 60_000)
    await ensemble.until(other.setData('/limit', 2))
    await ensemble.advance(59_900)
    assert.deepEqual([limit.value, limit.stale], [1, true])
    for (let ms = 0; limit.stale && ms < 10_000; ms++) await ensemble.advance(1)
    assert.deepEqual([limit.value, limit.stale], [2, false])
  })

  it('is marked stale when it loses read permission, and catches up when the permission is restored', async () => {
    await using ensemble = await open()
    const [a] = ensemble.coords
    await ensemble.until(a.create('/limit', 1))
    const limit = await ensemble.until(a.cache('/limit'))
    const warnings = await warningsDuring(async () => {
      const start = ensemble.now
      await ensemble.until(a.setAcl('/limit', [{ scheme: 'world', id: 'anyone', permissions: 'wa' }]))
      await ensemble.until(a.setData('/limit', 2))
      assert.deepEqual([limit.value, limit.stale], [1, true])
      await ensemble.until(a.setAcl('/limit', OPEN_ACL))
      assert.deepEqual([limit.value, limit.stale], [2, false])
      assert.ok(ensemble.now - start < 200)
    })
    assert.equal(warnings.length, 1)
  })

  it('catches up on missed updates, creations and deletions once another client restores its read permission @slow', async () => {
    await using ensemble = await open()
    const [admin, reader] = ensemble.coords
    await ensemble.until(admin.addAuth('digest', 'ops:password'))
    const tree = await ensemble.until(reader.treeCache<number>('/db'))
    const host = await ensemble.until(reader.cache<number>('/db/host'))
    await ensemble.until(tree.publish({ host: 1, port: 1, user: 1 }))
    const warnings = await warningsDuring(async () => {
      for (const path of ['/db/host', '/db/port']) await ensemble.until(admin.setAcl(path, onlyOperators))
      await ensemble.until(admin.setData('/db/host', 2))
      await ensemble.until(admin.delete('/db/port'))
      await ensemble.until(admin.create('/db/pool', 2, { acl: onlyOperators }))
      await ensemble.advance(31_000)
    })
    assert.deepEqual([host.value, host.stale, tree.stale, warnings.length], [1, true, true, 2])
    await ensemble.until(reader.setData('/db/user', 2))
    assert.equal(tree.get('user'), 2)
    for (const path of ['/db/host', '/db/pool']) await ensemble.until(admin.setAcl(path, OPEN_ACL))
    await ensemble.advance(31_000)
    assert.deepEqual([host.value, host.stale, tree.stale], [2, false, false])
    assert.deepEqual(Object.fromEntries(tree.entries()), { host: 2, pool: 2, user: 2 })
  })
})
