/** The CLI's `--ca`, `--cert` and `--key` with `--url`. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { serveClients } from '../../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { memberTls, strangerTls } from '../certificates.ts'
import { runCli } from '../run-cli.ts'

describe('the CLI with --url', () => {
  it('trusts a private CA, presents a client certificate, and names the flags that are missing', async () => {
    using folder = new TempFolder()
    const flag = (name: string, contents: string | Buffer): string[] => {
      writeFileSync(folder.at(name), contents)
      return [`--${name}`, folder.at(name)]
    }
    const ca = flag('ca', memberTls.ca)
    const certificate = [...flag('cert', strangerTls.cert), ...flag('key', strangerTls.key)]
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    await coord.create('/config', 'on')
    const serve = async (more: object): Promise<string> => {
      const tls = { key: memberTls.key, cert: memberTls.cert, ...more }
      return (await serveClients(coord, { port: 0, tls, authenticate: () => ({ access: 'write' }) })).address
    }
    const [open, mutual] = [await serve({}), await serve({ ca: strangerTls.cert, requestCert: true })]
    const get = (url: string, ...flags: string[]) => runCli(['get', '/config', '--url', url, ...flags], {}, false)

    assert.equal((await get(open, ...ca)).text, 'on')
    assert.equal((await get(mutual, ...ca, ...certificate)).text, 'on')
    // `lock` connects from a second process.
    const lock = ['lock', '/lock', '--url', mutual, ...ca, ...certificate, '--', process.execPath, '-e', '0']
    assert.equal((await runCli(lock, process.env)).code, 0)

    const [untrusted, anonymous, unencrypted] = await Promise.all([
      get(mutual, ...certificate),
      get(mutual, ...ca),
      get(open.replace('wss:', 'ws:'), ...ca),
    ])
    assert.match(untrusted.error, /does not trust the certificate .* as --ca/)
    assert.match(anonymous.error, /requires a valid client certificate.*pass --cert and --key/)
    assert.deepEqual([unencrypted.code, /begins with wss:/.test(unencrypted.error)], [64, true])
    writeFileSync(folder.at('ca'), '')
    assert.match((await get(open, ...ca)).error, /--ca .* it is empty/)
  })
})
