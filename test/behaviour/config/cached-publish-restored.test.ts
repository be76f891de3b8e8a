/** A publish without reads depends on zxids, which a backup and an archive keep, and a new ensemble uses again. */
import assert from 'node:assert/strict'
import { CREATOR_ALL_ACL, joinEnsemble } from '../../../lib/index.ts'
import { readBootstrapSnapshot } from '../../../lib/runtime/store/snapshot-file.ts'
import { ArchivedReplicas, confirm } from '../../support/archived-replicas.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { collectWarnings } from '../../support/warnings.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const join = { valueEncoding: 'utf8', sessionTimeoutMs: 2000 } as const

/** Returns a source of the same backup for two ensembles. */
async function backup() {
  using folder = new TempFolder()
  await using source = await joinEnsemble(join)
  const cache = await source.treeCache('/c')
  for (const b of ['1', '2', '3']) await cache.publish({ b })
  await source.exportSnapshot(folder.at('backup'))
  const copies = await Promise.all([1, 2].map(() => readBootstrapSnapshot(folder.at('backup'), {})))
  return async () => copies.pop() ?? assert.fail('a third ensemble')
}

describe('a publish from a cache of an earlier ensemble', () => {
  for (const origin of ['nothing', 'a backup'])
    for (const obstacle of ['is closed', 'may not read a key'])
      it(`records the value in an ensemble that has started from ${origin}, if the cache ${obstacle}`, async () => {
        using _ = collectWarnings()
        const restoration = origin === 'nothing' ? undefined : await backup()
        await using fleet = await VirtualFleet.start({ members: 1, join, restoration })
        const [{ client }, { client: other }] = [fleet.connect<string>(join), fleet.connect<string>(join)]
        /** Creates the key with the same zxid in both ensembles. */
        const seed = async (value: string): Promise<bigint> => {
          await other.create('/filler')
          while ((await other.setData('/filler', '')).mzxid % 32n !== 0n);
          await other.create('/c/a', value, { parents: true })
          return (await other.getData('/c/a')).stat.mzxid
        }
        const zxid = await fleet.until(seed('earlier'))
        const cache = await fleet.until(client.treeCache('/c'))
        if (obstacle === 'is closed') await fleet.until(Promise.resolve(cache.close()))
        fleet.isolate(fleet.processes[0] ?? assert.fail())
        fleet.replace(fleet.machine)
        await fleet.until(fleet.startMember(fleet.machine))
        await fleet.advance(5000)
        assert.equal(await fleet.until(seed('later')), zxid)
        await fleet.until(other.addAuth('digest', 'owner:password'))
        await fleet.until(other.create('/c/hidden', '', { acl: CREATOR_ALL_ACL }))
        fleet.world.network.heal()
        await fleet.advance(10_000)
        for (const b of ['4', '5']) await fleet.until(cache.publish({ b }))
        assert.equal(cache.get('a'), 'earlier')
        await fleet.until(cache.rollback((await fleet.until(cache.publish({ a: 'new' }))) - 1))
        assert.equal((await fleet.until(other.getData('/c/a'))).data, 'later')
      })
})

describe('an archive', () => {
  it('replays accepted and rejected publishes without reads', async () => {
    await using replicas = new ArchivedReplicas()
    const first = await replicas.join()
    await confirm(replicas, first, '/before')
    const cache = await replicas.until(first.coord.treeCache('/c'))
    for (const a of [1, 2, 3, 4]) await replicas.until(cache.publish({ a }))
    // Only the condition on the ACL rejects the first attempt of the next publish.
    await replicas.until(first.coord.setAcl('/c/a', [{ scheme: 'world', id: 'anyone', permissions: 'rwa' }]))
    await replicas.until(cache.publish({ a: 5 }))
    const revisions = await replicas.until(cache.revisions())
    await confirm(replicas, first, '/after')
    replicas.crash(first)
    const restored = await replicas.until((await replicas.join()).coord.treeCache('/c'))
    assert.deepEqual([restored.get('a'), await replicas.until(restored.revisions())], [5, revisions])
    await replicas.until(restored.rollback(3))
    assert.equal(restored.get('a'), 3)
  })
})
