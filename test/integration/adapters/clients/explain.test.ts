/** Tests how the Node.js client explains connection failures. */
import assert from 'node:assert/strict'
import { explain } from '../../../../adapters/clients/explain.ts'

describe("a client's connection error message", () => {
  const cases: readonly (readonly [address: string, code: string, message: string, said: RegExp])[] = [
    ['ws://a/coord', 'ECONNREFUSED', 'connect ECONNREFUSED', /^nothing listens at ws:\/\/a\/coord$/],
    ['ws://a/coord', '', 'Unexpected server response: 404', /status 404\): .*path option of serveClients/],
    ['ws://a/coord', '', 'Unexpected server response: 403', /status 403\): .*authenticate option/],
    ['ws://a/coord', '', 'Unexpected server response: 401', /status 401\): .*headers option/],
    ['wss://a/coord', '', 'Unexpected server response: 400', /status 400\): .*client certificate$/],
    [
      'wss://a/coord',
      'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED',
      'tlsv13 alert',
      /requires a valid client certificate/,
    ],
    ['ws://a/coord', '', 'Unexpected server response: 502', /status 502\)$/],
    ['ws://a/coord', 'ECONNRESET', 'socket hang up', /use a wss: URL/],
    ['wss://a/coord', 'ECONNRESET', 'socket hang up', /^cannot connect to .*: socket hang up$/],
    ['wss://a/coord', 'EPROTO', 'ssl3_get_record:wrong version number', /does not speak TLS/],
    ['wss://a/coord', 'DEPTH_ZERO_SELF_SIGNED_CERT', 'self-signed certificate', /NODE_EXTRA_CA_CERTS/],
    ['wss://a/coord', 'CERT_HAS_EXPIRED', 'certificate has expired', /certificate has expired$/],
  ]
  for (const [address, code, message, said] of cases)
    it(`explains the cause of the error "${message}"`, () =>
      assert.match(explain(address, Object.assign(new Error(message), code === '' ? {} : { code })), said))
})
