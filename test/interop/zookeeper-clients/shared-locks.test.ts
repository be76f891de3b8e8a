/**
 * Shares a lock with real Curator and kazoo, which are set up as the manual says. It needs Debian's
 * default-jdk-headless, libcurator-recipes-java and python3-kazoo.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Client, type Coord, joinEnsemble } from '../../../lib/index.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { until } from '../../support/until.ts'
import { type LockPeer, startCurator, startKazoo } from './lock-peers.ts'

const path = '/locks/ledger'

describe('a lock that is shared with another library', () => {
  let root: Coord<string>
  let coord: Client<string>
  let port: number

  beforeEach(async () => {
    root = await joinEnsemble({ valueEncoding: 'utf8' })
    await root.create('/app/sum', '0', { parents: true })
    coord = root.namespace('/app')
    ;({ port } = await serveZooKeeper(root, { port: 0 }))
  })
  afterEach(() => root.close())

  /** Returns whether the peer gets the lock while we hold it, and whether we get it while the peer holds it. */
  async function overlaps(peer: LockPeer, shared = false): Promise<[boolean, boolean]> {
    const theirs = await coord.withLock(path, () => peer.send('try'), { shared })
    if (!theirs) await peer.send('acquire')
    const ours = await coord.tryLock(path, { shared })
    await ours?.release()
    await peer.send('release')
    return [theirs, ours !== undefined]
  }

  for (const [name, start] of Object.entries({ Curator: startCurator, kazoo: startKazoo })) {
    it(`excludes ${name} in both directions`, async () => {
      await using peer = start(port)
      for (const shared of [false, true]) assert.deepEqual(await overlaps(peer, shared), [false, false])
    })

    it(`excludes ${name} on a new path`, async () => {
      await using peer = start(port)
      for (const isOursFirst of [true, false]) {
        await coord.create(path, undefined, { parents: true })
        if (!isOursFirst) await peer.send('acquire')
        const ours = await coord.tryLock(path)
        assert.equal(ours !== undefined, isOursFirst)
        if (isOursFirst) assert.equal(await peer.send('try'), false)
        await (ours?.release() ?? peer.send('release'))
        await coord.delete(path)
      }
    })

    it(`grants no lease of a semaphore while ${name} holds a lock on its path`, async () => {
      await using peer = start(port)
      await peer.send('acquire')
      await assert.rejects(coord.semaphore(path, 2).acquire(), { code: 'COORD_BAD_ARGUMENTS' })
      await peer.send('release')
      await (await coord.semaphore(path, 2).acquire()).release()
    })

    it(`loses none of 200 increments with ${name}`, async () => {
      await using peer = start(port)
      const add = async (): Promise<void> => {
        const { data } = await coord.getData('/sum')
        await sleep(5)
        await coord.setData('/sum', `${Number(data) + 1}`)
      }
      for (let round = 0; round < 100; round += 1) await Promise.all([peer.send('add'), coord.withLock(path, add)])
      assert.equal((await coord.getData('/sum')).data, '200')
    })
  }

  it('keeps Curator in its chroot and behind its proxy after a lost session', async () => {
    await using proxy = await FaultyProxy.to(port)
    await using peer = startCurator(proxy.port)
    await overlaps(peer)
    await peer.send('expire')
    assert.deepEqual(await overlaps(peer), [false, false])
    assert.deepEqual([await root.exists('/locks'), proxy.isUsed], [undefined, true])
  })

  it('admits kazoo’s ReadLock only beside a shared lock', async () => {
    await using peer = startKazoo(port, 'ReadLock')
    assert.deepEqual(await overlaps(peer), [false, false])
    assert.deepEqual(await overlaps(peer, true), [true, true])
  })

  it('excludes kazoo’s plain Lock from an exclusive lock', async () => {
    await using peer = startKazoo(port, 'Lock')
    assert.deepEqual(await overlaps(peer), [false, false])
  })

  it('stays usable for kazoo after idle locks have been deleted', async () => {
    await runSnippet(snippetOf('docs/guides/zookeeper.md', 'Sharing a lock with kazoo', 1), { coord })
    await coord.withLock(path, () => {})
    await using peer = startKazoo(port)
    await overlaps(peer)
    await coord.withLock('/locks/other', () => {})
    await until(
      'the other lock is deleted',
      async () => (await coord.exists('/locks/other')) === undefined,
      300_000,
      500,
    )
    assert.deepEqual(await overlaps(peer), [false, false])
  })
})
