/** Members replicate over mutual TLS, and neither side accepts a certificate from another CA. */
import assert from 'node:assert/strict'
import { joinEnsemble } from 'embedded-coord'
import { memberTls, strangerTls } from '../../../integration/adapters/certificates.ts'

const options = { listen: { port: 0 }, storage: 'memory', tls: memberTls, valueEncoding: 'utf8' } as const
const first = await joinEnsemble({ ...options, name: 'first' })
const peers = [first.member.address as string]
assert.match(peers.join(), /^wss:/)
const second = await joinEnsemble({ ...options, name: 'second', peers })
const value = 'x'.repeat(500_000)
await second.create('/value', value)
await first.sync('/')
assert.equal((await first.getData('/value')).data, value)

// Both directions: the listener rejects a foreign client certificate, and the dialer rejects a foreign server
// certificate.
const stranger = { ...options, tls: strangerTls }
const foreign = await joinEnsemble({ ...stranger, name: 'foreign' })
await Promise.all([
  assert.rejects(joinEnsemble({ ...stranger, name: 'stranger', peers, joinTimeoutMs: 1000 }), {
    code: 'COORD_TIMEOUT',
  }),
  assert.rejects(
    joinEnsemble({ ...options, name: 'third', peers: [foreign.member.address as string], joinTimeoutMs: 1000 }),
    {
      code: 'COORD_TIMEOUT',
    },
  ),
])
await foreign.close()
await second.leave()
await first.close()
console.log('ok')
