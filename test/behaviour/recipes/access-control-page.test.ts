/** Checks what docs/guides/access-control.md says about recipes with an ACL of their own. */
import assert from 'node:assert/strict'
import { CREATOR_ALL_ACL } from '../../../lib/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const acl = CREATOR_ALL_ACL

describe('a recipe whose node has an ACL @slow', () => {
  it('can be deleted by anyone if its parent is open', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const outcomes = async (): Promise<unknown[]> => {
      await coord.addAuth('digest', 'payroll:a password')
      await coord.barrier('/barrier', { acl }).set()
      await coord.counter('/counter', { acl }).add()
      const guest = await coord.openSession()
      const calls = ['/barrier', '/counter'].flatMap((path) => [guest.getData(path), guest.delete(path)])
      return Promise.all(calls.map((call) => codeOf(call)))
    }
    assert.deepEqual(await ensemble.until(outcomes()), ['COORD_NO_AUTH', 'done', 'COORD_NO_AUTH', 'done'])
  })
})
