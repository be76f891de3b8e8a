/** Protected recipes during an upgrade from the last release, and after a return to it. */

import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import { type Client, type Coord, CREATOR_ALL_ACL, joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { codeOf } from '../../support/outcomes.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../sockets/fixture.ts'

const settings = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const

/** Uses recipes with and without an ACL of their own, below a protected node. */
async function work(client: Client<unknown>): Promise<void> {
  await client.sync()
  for (const [root, recipeAcl] of [
    ['/payroll/a', undefined],
    ['/payroll/b', CREATOR_ALL_ACL],
  ] as const) {
    const app = client.namespace(root, { recipeAcl })
    await app.withLock('/locks/a', () => app.counter('/count').add())
    await app.queue('/queue').put(1)
    await app.queue('/queue').put(2)
    await (await app.queue('/queue').take()).done()
    await app.topic('/news').publish(1)
    await app.keyValue('codes').add('a')
    await using cache = await app.treeCache('/settings')
    await cache.rollback((await cache.publish({ limit: 1 })) - 1)
    await using _ = await app.jobs('mails').work((value, run) => run.step('send', () => value))
    assert.equal(await (await app.jobs('mails').submit(1)).result(), 1)
  }
}

async function readableNodes(owner: Coord<unknown>, root: string): Promise<string[]> {
  await using guest = await owner.openSession()
  await guest.sync()
  const [paths, readable] = [[root], [] as string[]]
  for (const path of paths) {
    if ((await codeOf(guest.getData(path))) === 'done') readable.push(path)
    const found = await owner.getChildren(path).catch(() => ({ children: [] }))
    for (const name of found.children) paths.push(`${path}/${name}`)
  }
  return readable
}

/** Asserts that all members have the same nodes, with the same ACLs. */
async function assertEqualReplicas(coords: readonly Coord<unknown>[]): Promise<void> {
  const aclsOf = async (coord: Coord<unknown>): Promise<string> => {
    await coord.sync()
    const [paths, acls] = [['/payroll'], [] as unknown[]]
    for (const path of paths) {
      acls.push(path, (await coord.getAcl(path)).acl)
      for (const name of (await coord.getChildren(path)).children) paths.push(`${path}/${name}`)
    }
    return JSON.stringify(acls)
  }
  // The leader deletes empty containers meanwhile.
  await until('the replicas are equal', async () => {
    const trees = await Promise.all(coords.map(aclsOf)).catch(() => [])
    return new Set(trees).size === 1
  })
}

describe('protected recipes across releases', () => {
  const folder = folderFor('each')

  for (const secret of [undefined, 'a secret'])
    it(`work throughout a rolling upgrade ${secret ? 'with' : 'without'} a secret`, async () => {
      const old = await releasedWithClients(lastRelease)
      const ports = await freePorts(3)
      const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
      const start = async (
        release: Pick<typeof old, 'joinEnsemble' | 'FileStorage'>,
        at: number,
      ): Promise<Coord<unknown>> => {
        const storage = new release.FileStorage(folder.at(`m${at}`))
        const coord = await release.joinEnsemble({
          ...settings,
          name: `m${at}`,
          listen: { port: ports[at] as number },
          peers,
          secret,
          storage,
        })
        await coord.addAuth('digest', 'payroll:a password')
        return coord
      }
      const coords = await Promise.all(ports.map((_, at) => start(old, at)))
      const first = (): Coord<unknown> => coords[0] as Coord<unknown>
      try {
        await first().create('/payroll', undefined, { acl: CREATOR_ALL_ACL })
        for (const at of ports.keys()) {
          for (const coord of coords) await work(coord)
          await assertEqualReplicas(coords)
          await coords[at]?.close()
          coords[at] = await start({ joinEnsemble, FileStorage }, at)
        }
        await until('the level rises', () => coords.every(({ session }) => session.level === featureLevel))
        for (const coord of coords) await work(coord)
        assert.deepEqual(await readableNodes(first(), '/payroll'), [])
        await assertEqualReplicas(coords)

        await using client = await old.connect((await serveClients(first(), { port: 0 })).address, settings)
        await client.addAuth('digest', 'payroll:a password')
        await work(client)
        assert.equal(await first().counter('/payroll/a/count').get(), 13)
      } finally {
        await Promise.all(coords.map((coord) => coord.close()))
      }
    })

  it('stay protected after a restore at the level of the last release', async () => {
    await using current = await joinEnsemble(settings)
    await current.addAuth('digest', 'payroll:a password')
    await current.create('/payroll', undefined, { acl: CREATOR_ALL_ACL })
    await current.queue('/payroll/gate').put(1)
    const first = await (await current.treeCache('/payroll/db')).publish({ password: 1 })
    await current.exportSnapshot(folder.at('backup'))
    await using held = await joinEnsemble({
      ...settings,
      restoreFrom: folder.at('backup'),
      compatibleWith: lastRelease,
    })
    await held.addAuth('digest', 'payroll:a password')
    const tree = await held.treeCache('/payroll/db')
    await tree.publish({ password: undefined })
    await tree.rollback(first)
    await held.barrier('/payroll/gate').set()
    assert.deepEqual((await held.getAcl('/payroll/gate')).acl, (await held.getAcl('/payroll')).acl)
    assert.deepEqual(await readableNodes(held, '/payroll'), [])
  })

  it('stay protected and usable if the last release restores a snapshot, for old and new clients', async () => {
    const old = await releasedWithClients(lastRelease)
    await using current = await joinEnsemble(settings)
    await current.addAuth('digest', 'payroll:a password')
    await current.create('/payroll', undefined, { acl: CREATOR_ALL_ACL })
    await work(current)
    // The snapshot has the session's last result, which is now that of a claim.
    await current.queue('/payroll/held').put(1)
    await using _item = await current.queue('/payroll/held').take()
    await current.exportSnapshot(folder.at('backup'))
    await using restored = await old.joinEnsemble({ ...settings, restoreFrom: folder.at('backup') })
    await restored.addAuth('digest', 'payroll:a password')
    assert.deepEqual(await readableNodes(restored, '/payroll'), [])
    await work(restored)
    await using client = await connect((await old.serveClients(restored, { port: 0 })).address, settings)
    await client.addAuth('digest', 'payroll:a password')
    await work(client)
  })
})
