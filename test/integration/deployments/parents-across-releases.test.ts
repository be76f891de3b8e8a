/** A member of release 0.5.0 cannot decode a write with `isRecipeParent`. */
import assert from 'node:assert/strict'
import { CREATOR_ALL_ACL, joinEnsemble } from '../../../lib/index.ts'
import { released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'

describe('an ensemble with a member of release 0.5.0', () => {
  it("logs no mark of a recipe's parent, and will keep the values of its parents", async () => {
    const releases = [await released('0.5.0'), { joinEnsemble }] as const
    const ports = await freePorts(2)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const options = { peers, valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const
    const join = (index: 0 | 1) =>
      releases[index].joinEnsemble({ ...options, listen: { port: ports[index] as number } })
    const members = await Promise.all([join(0), join(1)])
    await using old = members[0]
    await using coord = members[1]
    await coord.addAuth('digest', 'payroll:1')
    for (const path of ['/outer/inner', '/outer']) await coord.lock(path, { acl: CREATOR_ALL_ACL })
    const operation = {
      type: 'create',
      path: '/marked',
      data: undefined,
      mode: 'container',
      isRecipeParent: true,
    } as const
    const result = await coord.session.perform({ kind: 'write', operation }, (reply) => reply, undefined)
    assert.equal(result.type === 'error' && result.code, 'COORD_UNIMPLEMENTED')
    await old.lock('/account')
    await coord.setData('/account', 1)
    assert.equal((await coord.getMode('/account')).mode, 'persistent')
  })
})
