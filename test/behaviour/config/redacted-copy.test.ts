/** Clients of this and the last release use the root of a configuration beside a key that they may not read. */

import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { redactedKeysMax } from '../../../lib/core/config/redacted-copy.ts'
import { type Client, type Coord, digestId, joinEnsemble, type TreeCache } from '../../../lib/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { codeOf } from '../../support/outcomes.ts'
import { until } from '../../support/until.ts'

const entry = (user: string, permissions = 'cdrwa') => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions })
const owner = entry('owner')
const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const
const [revision, rollOut] = ['/c/.history/r-0000000000', '/c/.rollout']
const [everyone, canary] = [{ percent: 100 }, { member: 'canary' }]

for (const release of [lastRelease, 'current'])
  describe(`a ${release} client that may not read one key of a configuration @slow`, () => {
    let coord: Coord<unknown>
    let server: Awaited<ReturnType<typeof serveClients>>
    let tree: TreeCache<unknown>
    let guest: Client<unknown>
    const clients: Client<unknown>[] = []

    async function clientOf(version: string, user: string): Promise<Client<unknown>> {
      const api = version === 'current' ? { connect } : await releasedWithClients(version)
      const client = await api.connect([server.address], options)
      clients.push(client)
      await client.addAuth('digest', `${user}:pw`)
      return client
    }

    beforeEach(async () => {
      coord = await joinEnsemble(options)
      server = await serveClients(coord, { host: '127.0.0.1', port: 0 })
      await coord.addAuth('digest', 'owner:pw')
      await coord.create('/c', 1)
      await coord.create('/c/key', 'secret', { acl: [owner] })
      tree = await coord.treeCache('/c')
      guest = await clientOf(release, 'guest')
    })

    afterEach(async () => {
      await Promise.all(clients.splice(0).map((client) => client.close()))
      await server.close()
      await coord.close()
    })

    /** The values of the root and the key. An open cache may not have seen another client's write yet. */
    async function values(): Promise<unknown[]> {
      await using fresh = await coord.treeCache('/c')
      return [fresh.get(''), fresh.get('key')]
    }

    /** Returns all that the guest can learn of a node, or the error's code. */
    function textAt(path: string): Promise<string> {
      return guest.getRedacted(path).then(
        ({ data }) => JSON.stringify(data),
        ({ code }) => code,
      )
    }

    for (const count of [0, 1000])
      it(`publishes, lists and rolls back beside copies of that key and ${count} others`, async () => {
        const others = Object.fromEntries(Array.from({ length: count }, (_, index) => [`k${index}`, 1]))
        await tree.publish({ key: 2, ...others })
        await tree.rollOut({ key: 3, ...others }, everyone)
        const cache = await guest.cache('/c', canary)
        await cache.set(2)
        assert.deepEqual(await values(), [2, 3])
        assert.deepEqual(
          (await cache.revisions()).map(({ keys }) => keys[0]),
          ['key', ''],
        )
        await cache.rollback(1)
        assert.deepEqual(await values(), [1, 2])
      })

    it('publishes if the acl option admits it, which still keeps others out', async () => {
      const acl = [owner, entry('guest')]
      const own = await coord.treeCache('/c', { acl })
      await own.publish({ key: 2 })
      await own.rollOut({ key: 3 }, everyone)
      await (await guest.cache('/c')).set(2)
      assert.deepEqual(await values(), [2, 3])
      guest = await clientOf(release, 'other')
      assert.deepEqual([await textAt(revision), await textAt(rollOut)], ['COORD_NO_AUTH', 'COORD_NO_AUTH'])
    })

    it('follows a rollout of the root and that key, and cancels it by publishing', async () => {
      const cache = await guest.cache('/c', canary)
      await tree.rollOut({ '': 2, key: 2 }, { percent: 0 })
      await (await (await clientOf(lastRelease, 'owner')).treeCache('/c')).widenRollOut(everyone)
      await until('the cache has the candidate', () => cache.value === 2)
      await cache.set(3)
      await until('the cache has the published value', () => cache.value === 3)
      assert.equal((await values())[1], 'secret')
    })

    for (const permissions of ['cdrwa', 'rw'])
      it(`keeps an unrelated rollout that began before it was granted ${permissions} on the root`, async () => {
        await coord.setAcl('/c', [owner])
        await tree.rollOut({ key: 2 }, everyone)
        await coord.setAcl('/c', [owner, entry('guest', permissions)])
        await (await guest.cache('/c')).set(2)
        assert.deepEqual(await values(), [2, 2])
      })

    for (const call of ['publish', 'rollOut'])
      it(`keeps an unrelated rollout after a ${call} by the last release`, async () => {
        await tree.rollOut({ key: 2 }, everyone)
        const old = await (await clientOf(lastRelease, 'owner')).treeCache('/c')
        await (call === 'publish' ? old.publish({ other: 1 }) : old.rollOut({ key: 2 }, everyone))
        await (await guest.cache('/c')).set(2)
        assert.deepEqual(await values(), [2, 2])
      })

    it("learns neither the key's values nor its ACL, nor the value of a new key", async () => {
      await tree.publish({ '': 2, key: 'secret' }, { reason: 'rotation' })
      await tree.rollOut({ '': 3, key: 'secret', 'new "key"': 'secret' }, everyone)
      assert.deepEqual(JSON.parse(await textAt(rollOut)).values, {
        '': btoa('3'),
        key: null,
        'new "key"': null,
        '/protected': null,
      })
      assert.deepEqual(new Set(Object.values(JSON.parse(await textAt(revision)))), new Set([null]))
      assert.match(await textAt(revision), /rotation%22%7D"/)
      assert.doesNotMatch(await textAt(revision), /owner/)
    })

    it('cannot store a redacted value, even if it may write a namesake of the key', async () => {
      await tree.publish({ key: 2 })
      await tree.rollOut({ '': 2, key: 3 }, everyone)
      await coord.delete('/c/key')
      await coord.create('/c/key', 'namesake')
      const own = await guest.treeCache('/c', canary)
      await assert.rejects(own.completeRollOut())
      await assert.rejects(own.rollback(0))
      await assert.rejects(own.widenRollOut(everyone))
      assert.deepEqual([own.get(''), own.get('key'), (await values())[1]], [1, 'namesake', 3])
    })

    it('cannot store a redacted rollout with write permission alone', async () => {
      await coord.setAcl('/c/key', [owner, entry('guest', 'w')])
      const cache = await guest.cache('/c')
      await tree.rollOut({ key: 2 }, everyone)
      await cache.set(2)
      await assert.rejects(cache.widenRollOut(everyone))
      assert.equal((await values())[1], 2)
    })

    for (const way of ["the root's ACL", 'the acl option', 'setAcl'])
      it(`learns nothing of copies that ${way} protects`, async () => {
        const own = await coord.treeCache('/c', way === 'the acl option' ? { acl: [owner] } : {})
        await own.publish({ key: 2 })
        await own.rollOut({ key: 3 }, everyone)
        await own.widenRollOut(everyone)
        if (way === 'setAcl') for (const path of [revision, rollOut]) await coord.setAcl(path, [owner])
        if (way === "the root's ACL") await coord.setAcl('/c', [owner])
        assert.deepEqual([await textAt(revision), await textAt(rollOut)], ['COORD_NO_AUTH', 'COORD_NO_AUTH'])
      })

    if (release !== 'current') return

    it('gets no reason that the acl option protects in an open history', async () => {
      await tree.publish({ key: 2 }, { reason: 'public' })
      await (await coord.treeCache('/c', { acl: [owner, entry('ops')] })).publish({ key: 3 }, { reason: 'private' })
      assert.deepEqual(
        (await (await guest.cache('/c')).revisions()).map(({ reason }) => reason),
        ['public', undefined],
      )
    })

    it('gets no redacted copy from getData', async () => {
      await tree.rollOut({ key: 2 }, everyone)
      assert.equal(await codeOf(guest.getData(rollOut)), 'COORD_NO_AUTH')
    })

    for (const excess of [0, 1])
      it(`gets ${excess ? 'no rollout above' : 'a rollout at'} the limit of keys`, async () => {
        const values = Object.fromEntries(
          Array.from({ length: redactedKeysMax + excess }, (_, key) => [key, btoa('1')]),
        )
        await coord.create('/c/.history')
        await coord.create(rollOut, { salt: 'a.keys=', audience: everyone, values }, { acl: [owner] })
        assert.match(await textAt(rollOut), excess ? /^COORD_NO_AUTH$/ : /"19999":null/)
      })
  })
