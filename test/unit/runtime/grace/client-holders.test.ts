/** A member's holder file lists the sessions that may hold locks, for the next process at the same endpoint. */
import assert from 'node:assert/strict'
import { ClientHolders } from '../../../../lib/runtime/grace/client-holders.ts'
import type { HolderFile } from '../../../../lib/runtime/grace/holder-files.ts'

function begin() {
  const written: HolderFile[] = []
  const known = { owner: { id: 'first' }, timeoutMs: 1000, earlier: undefined }
  const peer = {
    state: {
      lastZxid: 1n,
      sessions: { get: () => known, passwordHashOf: () => new Uint8Array(4) },
      tree: { ephemeralCount: () => 1 },
    },
    zab: { self: { name: 'member' }, membershipState: { cluster: 'ensemble', founders: [] }, machine: {} },
  }
  const holderFile = { write: (record: HolderFile) => written.push(record), remove: () => {} }
  const holders = new ClientHolders({ holderFile, isDurable: false, peer: () => peer, places: () => [] } as never)
  const append = (token: number, request: object) =>
    holders.onPersist(token, { first: BigInt(token + 1), requests: [request] } as never)
  const confirm = (token: number) => holders.onPersisted([token], { now: () => 0 })
  return { written, holders, state: peer.state, append, confirm }
}

const lock = { type: 'write', session: 5n, operation: { type: 'create', mode: 'ephemeral' } }

describe('the on-disk record of sessions that hold locks', () => {
  it('keeps a session but clears its owner field while another client takes the session over', () => {
    const { written, append, confirm } = begin()
    append(1, lock)
    confirm(1)
    append(2, { type: 'attachSession', session: 5n, timeoutMs: 2000, owner: { id: 'second' } })
    confirm(2)
    const owners = written.map((record) => record.holders.map(({ owner }) => typeof owner))
    assert.deepEqual(owners, [['string'], ['undefined']])
  })

  it('stops tracking a new session once its createSession entry is applied, if the session has no ephemeral nodes', () => {
    const { holders, state, append } = begin()
    state.tree.ephemeralCount = () => 0
    for (const token of [1, 2, 3]) append(token, { type: 'createSession', session: BigInt(token), timeoutMs: 1000 })
    state.lastZxid = 3n
    holders.onStep(0)
    assert.equal(holders.size, 1)
  })

  it("stops tracking a session that has released its locks, even while another session's write is pending", () => {
    const { holders, state, append } = begin()
    append(1, lock)
    append(2, { ...lock, session: 6n })
    state.lastZxid = 2n
    state.tree.ephemeralCount = () => 0
    holders.onStep(0)
    assert.equal(holders.size, 1)
  })

  it("clears a session's owner after a takeover, even if the session timeout is unchanged", () => {
    const { written, append, confirm } = begin()
    append(1, lock)
    confirm(1)
    append(2, { type: 'attachSession', session: 5n, timeoutMs: 1000, owner: { id: 'second' } })
    confirm(2)
    assert.equal(written.at(-1)?.holders[0]?.owner, undefined)
  })

  it('does not record the zxid of a log entry that was never persisted', () => {
    const { written, holders, append, confirm } = begin()
    append(1, lock)
    holders.onPersist(1, undefined)
    confirm(1)
    assert.deepEqual(
      written.map(({ zxid }) => zxid),
      [0n],
    )
  })
})
