/** Handshake proofs with one or several secrets. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import type { MemberId } from '../../../../lib/core/zab/configuration.ts'
import { Secret, Secrets } from '../../../../lib/runtime/links/handshake.ts'
import { decodeHandshake, encodeHandshake, type Introduction, protocolVersion } from '../../../../lib/wire/handshake.ts'

function introduce(id: string): Introduction {
  const common = { version: protocolVersion, name: id, address: `ws://${id}:1`, cluster: '', features: 4 }
  return { ...common, id: id as MemberId, incarnation: new Uint8Array(16), nonce: new Uint8Array(16) }
}

const dialer = introduce('a')
const acceptor = introduce('b')

/** Whether a dialer and an acceptor with these secrets accept each other. */
function meet(dialing: string | string[] | undefined, accepting: string | string[] | undefined): boolean {
  const [ofDialer, ofAcceptor] = [new Secrets(dialing), new Secrets(accepting)]
  const sent = encodeHandshake({ type: 'welcome', ...acceptor, proof: ofAcceptor.welcome(dialer, acceptor) })
  const welcome = decodeHandshake(sent)
  assert.equal(welcome.type, 'welcome')
  const common = ofDialer.common((welcome as { proof: Uint8Array }).proof, 'acceptor', dialer, acceptor)
  if (common === undefined) return false
  const proof = common.prove('dialer', dialer, acceptor)
  return ofAcceptor.common(proof, 'dialer', dialer, acceptor) !== undefined
}

describe('shared-secret handshake', () => {
  it('succeeds if the two sides have any secret in common, in any order, with up to four secrets each', () => {
    assert.ok(meet('x', 'x'))
    assert.ok(meet(['x', 'y'], 'y'))
    assert.ok(meet('x', ['y', 'x']))
    assert.ok(meet(['a', 'b', 'c', 'd'], ['e', 'f', 'g', 'd']))
    assert.ok(meet(undefined, undefined))
  })

  it('fails if the two sides have no secret in common', () => {
    assert.ok(!meet('x', 'y'))
    assert.ok(!meet(['x', 'y'], ['z', 'xy']))
    assert.ok(!meet(undefined, ['x', 'y']))
    assert.ok(!meet(['x', 'y'], undefined))
  })

  it('ignores a trailing newline in a secret', () => {
    for (const text of ['x\n', 'x\r\n', '\uFEFFx\n\n']) {
      assert.ok(meet('x', text) && meet(text, 'x') && meet(text, 'x\n'), JSON.stringify(text))
      // Release 0.13.0 proves both the untrimmed and the trimmed secret.
      const proofs = [text, 'x'].map((spelling) => new Secret(spelling).prove('acceptor', dialer, acceptor))
      assert.ok(new Secrets(text).common(Buffer.concat(proofs), 'acceptor', dialer, acceptor), JSON.stringify(text))
    }
    assert.ok(meet(['a\n', 'b\n', 'c\n', 'd\n'], 'd'))
    assert.ok(!meet('x', ' x') && !meet('\n', undefined))
  })

  it('rejects reflected, truncated and empty HMAC proofs', () => {
    const secrets = new Secrets(['x', 'y'])
    const proofs = secrets.welcome(dialer, acceptor)
    for (const proof of [proofs, proofs.subarray(0, 32), new Uint8Array(), new Uint8Array(64)])
      assert.equal(secrets.common(proof, 'dialer', dialer, acceptor), undefined)
    assert.equal(secrets.common(proofs.subarray(0, 31), 'acceptor', dialer, acceptor), undefined)
  })

  it('never exposes secrets in inspect or JSON output', () => {
    const secrets = new Secrets(['sesame', 'sesame 2'])
    assert.doesNotMatch(inspect(secrets, { depth: 9, showHidden: true }) + JSON.stringify({ secrets }), /sesame/)
  })
})
