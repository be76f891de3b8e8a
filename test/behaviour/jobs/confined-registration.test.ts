/** A client that created its own root could choose the root's ACL. */
import assert from 'node:assert/strict'
import { featureLevel, oldestCompatibleLevel } from '../../../lib/core/features.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { belowRoot } from '../../../lib/runtime/sessions/client-root.ts'
import { joinEnsemble } from '../modes/mode.ts'

describe("a confined client's registration as a worker", () => {
  const commands = [{ action: 'register', name: 'w', czxid: 0n, key: '', data: new Uint8Array() }]
  const operation = { type: 'decide', path: '/tenant/mails', request: { of: 'jobCommands', commands } } as const
  const confinedAt = (level: number) => belowRoot('/tenant', operation, { find: () => undefined }, level)

  it("creates its queue, but not the client's root", async () => {
    await using coord = await joinEnsemble()
    const { path, request } = confinedAt(featureLevel) as typeof operation
    await assert.rejects(contextOf(coord).session.decide(path, request), { code: 'COORD_NO_NODE' })
    assert.equal(await coord.exists('/tenant'), undefined)
    await coord.create('/tenant')
    assert.equal((await contextOf(coord).session.decide(path, request)).results[0]?.outcome, 'applied')
  })

  it('is sent unchanged while members of the last release may have to read it', () => {
    assert.deepEqual(confinedAt(oldestCompatibleLevel), operation)
  })
})
