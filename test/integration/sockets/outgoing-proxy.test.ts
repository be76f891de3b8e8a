/** The errors of a process whose HTTP requests are redirected to a proxy, as the package global-agent does. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { connect } from '../../../adapters/clients/client.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'

type Options = { readonly signal: AbortSignal; readonly onWaiting: (reason: string) => void }

const dials = {
  client: (url: string, options: Options) => connect(url, options),
  member: (url: string, options: Options) =>
    joinEnsemble({ listen: { port: 0 }, peers: [url], storage: 'memory', ...options }),
}

for (const [name, dial] of Object.entries(dials))
  it(`a ${name} names the outgoing proxy that has rejected it`, async () => {
    const proxy = http.createServer((_, response) => response.writeHead(403).end()).listen(0, '127.0.0.1')
    await once(proxy, 'listening')
    const { port } = proxy.address() as AddressInfo
    const { request } = http
    Object.assign(http, { request: (options: http.RequestOptions) => request({ ...options, port }) })
    try {
      const controller = new AbortController()
      const onWaiting = (reason: string): void => void (reason.includes('status 403') && controller.abort(reason))
      await assert.rejects(dial(`ws://127.0.0.1:${(await freePorts(1))[0]}`, { signal: controller.signal, onWaiting }))
      assert.match(controller.signal.reason, new RegExp(`outgoing proxy \\(127.0.0.1, port ${port}\\)`))
    } finally {
      Object.assign(http, { request })
      proxy.close().closeAllConnections()
    }
  })
