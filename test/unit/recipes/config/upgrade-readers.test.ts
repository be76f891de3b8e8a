/** A configuration with a protected key, while the ensemble still has a member of release 0.8.0. */

import assert from 'node:assert/strict'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { type Coord, CREATOR_ALL_ACL, digestId, joinEnsemble, READ_ACL } from '../../../../lib/index.ts'
import { World } from '../../../integration/sockets/fixture.ts'
import { released } from '../../../released/build.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { codeOf } from '../../../support/outcomes.ts'

describe('the copies of a protected key during a rolling upgrade @slow', () => {
  let old: Coord<unknown>
  let coord: Coord<unknown>
  const codes: unknown[] = []
  const note = (warning: Error & { code?: string }): number => codes.push(warning.code)

  beforeEach(async () => {
    const [first = 0, second = 0] = await freePorts(2)
    const peers = [first, second].map((port) => `ws://127.0.0.1:${port}`)
    const at = (port: number) =>
      ({ name: `m${port}`, listen: { port }, peers, valueEncoding: 'json', sessionTimeoutMs: 60_000 }) as const
    const api = await released('0.8.0')
    ;[old, coord] = await Promise.all([api.joinEnsemble(at(first)), joinEnsemble(at(second))])
    await coord.addAuth('digest', 'owner:pw')
    await coord.create('/c', 1)
    await coord.create('/c/key', 1, { acl: CREATOR_ALL_ACL })
    codes.length = 0
    process.on('warning', note)
  })

  afterEach(async () => {
    process.off('warning', note)
    await Promise.all([old.close(), coord.close()])
  })

  async function makeCopies(options = {}) {
    const tree = await coord.treeCache('/c', options)
    await tree.publish({ key: 2 })
    await tree.rollOut({ '': 2, key: 3 }, { percent: 100 })
    await old.sync()
    return tree
  }

  it('let the earlier member use the root, with a warning', async () => {
    await makeCopies()
    const cache = await old.cache('/c')
    assert.equal(cache.value, 2)
    assert.equal(await cache.set(3), 2)
    assert.ok(codes.includes('COORD_WARN_OPEN_COPY'))
  })

  it('let the earlier member publish if the acl option admits it', async () => {
    await makeCopies({
      acl: [...CREATOR_ALL_ACL, { scheme: 'digest', id: digestId('team', 'pw'), permissions: 'cdrwa' }],
    })
    assert.equal(await codeOf(old.getData('/c/.rollout')), 'COORD_NO_AUTH')
    await old.addAuth('digest', 'team:pw')
    assert.equal(await (await old.cache('/c')).set(3), 2)
  })

  it("let the earlier member publish if the root's ACL is masked", async () => {
    await coord.setAcl(
      '/c',
      ['owner', 'team'].map((user) => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions: 'cdrw' })),
    )
    await makeCopies()
    await old.addAuth('digest', 'team:pw')
    assert.equal(await (await old.cache('/c')).set(3), 2)
  })

  it('let the earlier member follow a rollout beside a protected history', async () => {
    await coord.create('/c/.history', undefined, { acl: CREATOR_ALL_ACL })
    await makeCopies()
    assert.equal((await old.cache('/c')).value, 2)
    assert.equal(await codeOf(old.getData('/c/.history/r-0000000000')), 'COORD_NO_AUTH')
  })

  it("restore the key's own ACL", async () => {
    const [tree, { acl }] = [await makeCopies(), await coord.getAcl('/c/key')]
    await tree.publish({ key: undefined })
    await tree.rollback(0)
    assert.deepEqual((await coord.getAcl('/c/key')).acl, acl)
  })

  for (const way of ["the root's ACL", 'the acl option'])
    it(`are protected by ${way}`, async () => {
      if (way === "the root's ACL") await coord.setAcl('/c', CREATOR_ALL_ACL)
      await makeCopies(way === 'the acl option' ? { acl: CREATOR_ALL_ACL } : {})
      for (const name of ['.rollout', '.history/r-0000000000'])
        assert.equal(await codeOf(old.getData(`/c/${name}`)), 'COORD_NO_AUTH')
      assert.ok(!codes.includes('COORD_WARN_OPEN_COPY'))
    })
})

describe('a revision that is published as soon as an upgraded member has joined @slow', () => {
  for (const compatibleWith of [undefined, '0.8.0'] as const)
    for (const thread of [false, true])
      it(`is ${compatibleWith ? 'readable with compatibleWith' : 'protected'} (thread: ${thread})`, async () => {
        await using world = new World()
        const [folder, api] = [world.folder(), await released('0.8.0')]
        const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const
        const old = await api.joinEnsemble({ ...options, storage: new api.FileStorage(folder) })
        await old.addAuth('digest', 'owner:pw')
        await (await old.cache('/c')).set(1)
        await old.create('/c/key', 1, { acl: CREATOR_ALL_ACL })
        await old.close()
        await using coord = await joinEnsemble({ ...options, compatibleWith, thread, storage: new FileStorage(folder) })
        await coord.addAuth('digest', 'owner:pw')
        await (await coord.treeCache('/c')).publish({ key: 2 })
        assert.deepEqual((await coord.getAcl('/c/.history/r-0000000001')).acl, [
          ...(await coord.getAcl('/c/key')).acl,
          ...(compatibleWith ? READ_ACL : []),
        ])
      })
})

describe('a revision in a new ensemble of shared members @slow', () => {
  for (const hasEarlier of [false, true])
    it(hasEarlier ? 'is readable while an earlier member restarts' : 'is protected from the start', async () => {
      await using world = new World()
      const [ports, api] = [await freePorts(3), hasEarlier ? await released('0.8.0') : { joinEnsemble }]
      const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
      const coords = await Promise.all(
        ports.map((port, index) =>
          (index === 0 ? api.joinEnsemble : joinEnsemble)({
            name: `m${port}`,
            share: world.folder(),
            listen: { port },
            peers,
            valueEncoding: 'json',
            sessionTimeoutMs: 60_000,
          }),
        ),
      )
      try {
        const [first, coord] = coords as [Coord<unknown>, Coord<unknown>]
        await coord.addAuth('digest', 'owner:pw')
        await coord.create('/c')
        await coord.create('/c/key', 1, { acl: CREATOR_ALL_ACL })
        if (hasEarlier) await first.close()
        await (await coord.treeCache('/c')).publish({ key: 2 })
        assert.deepEqual((await coord.getAcl('/c/.history/r-0000000000')).acl.slice(1), hasEarlier ? READ_ACL : [])
      } finally {
        await Promise.all(coords.map((coord) => coord.close()))
      }
    })
})
