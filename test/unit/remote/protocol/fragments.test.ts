import assert from 'node:assert/strict'
import type { SessionItem } from '../../../../lib/ports/session-link.ts'
import { fragmentsOf } from '../../../../lib/remote/protocol/fragments.ts'

describe('the fragments of a reply', () => {
  it('hold only the bytes that count towards the memory limit', () => {
    const reply = { kind: 'reply', id: 1, result: { data: new Uint8Array(200_000) } } as unknown as SessionItem
    const fragments = fragmentsOf(reply)
    assert.ok(fragments.length > 1)
    for (const { bytes } of fragments) assert.equal(bytes.buffer.byteLength, bytes.length)
  })
})
