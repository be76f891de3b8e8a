/** Runs the manual's lines for sessions, routes and the dashboard in real frameworks, with their defaults. */
import assert from 'node:assert/strict'
import { createServer, type RequestListener, type Server } from 'node:http'
import { operatorPage } from '../../../adapters/operator/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { relocate } from '../../repo/docs/page-project.ts'
import { snippetOf, textOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { listenOn } from '../../support/loopback.ts'
import { usePackages } from './libraries.ts'

// biome-ignore lint/suspicious/noExplicitAny: the libraries are installed at run time, so their types are unavailable
type Untyped = any

const versions = {
  express: 'express@5',
  expressSession: 'express-session@1',
  fastify: 'fastify@5',
  cookie: '@fastify/cookie@11',
  fastifySession: '@fastify/session@11',
  Koa: 'koa@3',
}
const reexports = Object.entries(versions).map(
  ([name, from]) => `export { default as ${name} } from '${from.replace(/@\d+$/, '')}'`,
)

describe('the manual’s examples for web frameworks', () => {
  const lib = usePackages<Untyped>(Object.values(versions), reexports.join('\n'))
  const servers: Server[] = []
  let coord: Coord<string>

  beforeEach(async () => {
    coord = await joinEnsemble({ valueEncoding: 'utf8' })
  })
  afterEach(() => {
    for (const server of servers.splice(0)) server.close().closeAllConnections()
    return coord.close()
  })

  async function serve(listener: RequestListener): Promise<string> {
    const server = createServer(listener)
    servers.push(server)
    return `http://127.0.0.1:${await listenOn(server)}`
  }

  for (const framework of ['Express', 'Fastify'])
    it(`share a session between two ${framework} applications behind a TLS proxy`, async () => {
      const [imports, forExpress, forFastify] = snippetOf('docs/guides/key-value.md', 'HTTP sessions').split('\n\n')
      const isExpress = framework === 'Express'
      const headers = { cookie: '', 'x-forwarded-proto': 'https' }
      for (const visits of [1, 2]) {
        const app = isExpress ? lib().express() : lib().fastify({ trustProxy: true }).register(lib().cookie)
        const session = isExpress ? lib().expressSession : lib().fastifySession
        await runSnippet(`${imports}\n${isExpress ? forExpress : forFastify}`, {
          app,
          session,
          coord,
          secret: 's'.repeat(32),
        })
        app.get('/', (request: Untyped, response: Untyped) => {
          request.session.visits = (request.session.visits ?? 0) + 1
          response.send(`${request.session.visits}`)
        })
        const response = await fetch(await serve(isExpress ? app : (await app.ready()).routing), { headers })
        assert.equal(await response.text(), `${visits}`)
        headers.cookie = response.headers.get('set-cookie')?.split(';')[0] ?? ''
      }
    })

  it('reject the request of a lock’s previous holder in Express', async () => {
    const [imports, send = '', receive] = snippetOf(
      'docs/guides/fencing-tokens.md',
      'Protecting an HTTP service',
    ).split('\n\n')
    const app = lib().express()
    const ledger = { isClosed: false }
    await runSnippet(`${imports}\n${receive}`, { app, ledger })
    const request = relocate(send, { 'http://ledger.internal': await serve(app) })
    const sendAsHolder = (fetch: (url: string, init: RequestInit) => unknown): Promise<unknown> =>
      coord.withLock('/ledger', (lock) => runSnippet(`${imports}\n${request}`, { lock, fetch }))
    const requests: Request[] = []
    for (let holder = 0; holder < 2; holder += 1)
      await sendAsHolder((url, init) => requests.push(new Request(url, init)))
    // The second holder's request overtakes the first holder's.
    const [older, newer] = requests as [Request, Request]
    assert.deepEqual([(await fetch(newer)).status, ledger.isClosed], [204, true])
    ledger.isClosed = false
    assert.deepEqual([(await fetch(older)).status, ledger.isClosed], [409, false])
  })

  it('serve a job’s state and progress in Express, but not its value', async () => {
    const app = lib().express()
    const mails = coord.jobs('mails')
    await runSnippet(snippetOf('docs/guides/jobs.md', 'Status and progress'), { app, mails })
    const url = `${await serve(app)}/mails/welcome`
    assert.equal((await fetch(url)).status, 404)
    await mails.work(async (_, run) => {
      await run.report('half')
      return (await fetch(url)).text()
    })
    const job = await mails.submit('private', { id: 'welcome' })
    assert.equal(await job.result(), '{"state":"running","report":"half"}')
  })

  const mounts: Record<string, (run: (scope: object) => Promise<unknown>) => Promise<RequestListener>> = {
    Fastify: async (run) => {
      const app = lib().fastify()
      await run({ app })
      return (await app.ready()).routing
    },
    Koa: async (run) => new (lib().Koa)().use((ctx: unknown) => run({ ctx })).callback(),
  }
  for (const [framework, mount] of Object.entries(mounts))
    it(`mount the dashboard in ${framework}`, async () => {
      const code = textOf('docs/operations/dashboard.md').split(`| ${framework} | `)[1]?.split('`')[1] ?? ''
      const page = operatorPage(coord, { authorize: () => 'change' })
      const url = await serve(await mount((scope) => runSnippet(code, { page, ...scope })))
      await coord.create('/colour', 'red')
      const { status } = await fetch(`${url}/admin/coord?do=set`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'x-embedded-coord': 'change', 'sec-fetch-site': 'same-origin' },
        body: JSON.stringify({ path: '/colour', version: 0, text: 'blue' }),
      })
      assert.deepEqual([status, (await coord.getData('/colour')).data], [200, 'blue'])
    })
})
