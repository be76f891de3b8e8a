/** After an offline upgrade, the old feature level stays in force for as long as a voter is missing. */
import assert from 'node:assert/strict'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { withReserve } from '../../../lib/api/reserve.ts'
import { featureLevels } from '../../../lib/core/zab/features.ts'
import { CREATOR_ALL_ACL as acl, type Coord, joinEnsemble } from '../../../lib/index.ts'
import { type Release, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('two of three voters on the stores of release 0.4.0', () => {
  let members: Coord<unknown>[]
  let coord: Coord<unknown>
  const closeAll = () => Promise.all(members.map((member) => member.close()))
  afterEach(closeAll)
  const folder = folderFor('each')
  beforeEach(async () => {
    const ports = await freePorts(3)
    const join = (release: Release, port: number) =>
      release.joinEnsemble({
        listen: { port },
        peers: ports.map((port) => `ws://127.0.0.1:${port}`),
        storage: new release.FileStorage(folder.at(String(port))),
        valueEncoding: 'json',
        sessionTimeoutMs: 60_000,
      })
    const old = await released('0.4.0')
    members = await Promise.all(ports.map((port) => join(old, port)))
    await closeAll()
    members = await Promise.all(ports.slice(1).map((port) => join({ joinEnsemble, FileStorage }, port)))
    coord = members[0] as Coord<unknown>
    assert.equal(coord.session.level, featureLevels['0.4.0'])
  })

  it('log no write that uses the reserve', async () => {
    await coord.multi([{ type: 'create', path: '/fenced' }], { ifHeld: await coord.lock('/lock') })
    await withReserve(() => coord.keyValue('store').set('key', 1))
    const add = [{ name: 'a', data: new Uint8Array(), replaces: false, keptMs: 0, usesReserve: true }]
    await assert.rejects(coord.decide('/fenced', { of: 'jobs', add, worker: '', end: [] }), {
      code: 'COORD_UNIMPLEMENTED',
    })
    assert.equal(await coord.keyValue('store').get('key'), 1)
  })

  it('apply the old permission rules to shared ancestors', async () => {
    await coord.addAuth('digest', 'payroll:1')
    await coord.lock('/locks/salaries', { acl })
    const other = await coord.openSession()
    await assert.rejects(other.delete(await other.create('/locks/node')), { code: 'COORD_NO_AUTH' })
  })

  it("log no mark of a recipe's parent, and will keep the values of its parents", async () => {
    await coord.addAuth('digest', 'payroll:1')
    for (const path of ['/outer/inner', '/outer']) await coord.lock(path, { acl })
    const operation = {
      type: 'create',
      path: '/marked',
      data: undefined,
      mode: 'container',
      isRecipeParent: true,
    } as const
    const result = await coord.session.perform({ kind: 'write', operation }, (reply) => reply, undefined)
    assert.equal(result.type === 'error' && result.code, 'COORD_UNIMPLEMENTED')
    await coord.lock('/account')
    await coord.setData('/account', 1)
    assert.equal((await coord.getMode('/account')).mode, 'persistent')
  })
})
