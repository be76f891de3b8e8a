import assert from 'node:assert/strict'
import { contactsOf } from '../../../../../lib/core/zab/membership/contacts.ts'

describe('the addresses that a member dials', () => {
  it('omit that of a member which ran without a transport, so that no message calls it invalid', () => {
    const members = ['local:8468c68e', 'local:b', 'ws://c:7400/embedded-coord'].map((address) => ({ address }))
    const zab = {
      isVoter: true,
      self: { address: 'ws://a:7400/embedded-coord' },
      configurations: { members: () => members },
      ensembleLinks: () => [],
    }
    assert.deepEqual([...contactsOf(zab as never)], ['local:b', 'ws://c:7400/embedded-coord'])
  })
})
