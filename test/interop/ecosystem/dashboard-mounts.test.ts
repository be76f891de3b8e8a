/** Mounts the dashboard in real Express applications with the manual's code, behind each of Express's body parsers. */
import assert from 'node:assert/strict'
import { createServer, type RequestListener } from 'node:http'
import { joinEnsemble } from '../../../lib/index.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { listenOn } from '../../support/loopback.ts'
import { usePackages } from './libraries.ts'

const parsers = ['json', 'urlencoded', 'text', 'raw'] as const
type Middleware = (request: { user: object }, response: unknown, next: () => void) => void
type Express = (() => RequestListener & { use(...all: Middleware[]): void }) &
  Record<(typeof parsers)[number], () => Middleware>

const logIn: Middleware = (request, _response, next) => {
  request.user = { isAdmin: true }
  next()
}

describe('the dashboard in Express', () => {
  const packages = usePackages<Record<'express4' | 'express5', Express>>(
    ['express4@npm:express@4', 'express@5'],
    "export { default as express4 } from 'express4'\nexport { default as express5 } from 'express'",
  )

  for (const version of ['express4', 'express5'] as const)
    for (const parser of parsers)
      it(`accepts changes behind ${version}.${parser}()`, async () => {
        await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
        await coord.create('/colour', 'red')
        const express = packages()[version]
        const app = express()
        app.use(logIn, express[parser]())
        const code = snippetOf('docs/operations/dashboard.md', 'Mounting the dashboard').replace('7480', '0')
        await runSnippet(code, { app, coord, console: { log: () => {} } })
        await using server = createServer(app)
        const url = `http://127.0.0.1:${await listenOn(server)}/admin/coord`
        const post = async (action: string, body: string): Promise<number> => {
          const headers = {
            'content-type': 'application/json',
            'x-embedded-coord': 'change',
            'sec-fetch-site': 'same-origin',
          }
          const response = await fetch(`${url}?do=${action}`, { method: 'POST', headers, body })
          await response.arrayBuffer()
          return response.status
        }
        assert.equal(await post('set', JSON.stringify({ path: '/colour', version: 0, text: 'blue' })), 200)
        assert.equal((await coord.getData('/colour')).data, 'blue')
        assert.equal(await post('snapshot', '{}'), 200)
        if (version === 'express4') assert.equal(await post('snapshot', ''), 200)
      })
})
