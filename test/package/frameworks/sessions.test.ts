import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installPacked } from '../../support/install.ts'

/** For each framework, two servers share one session store and a visitor alternates between them. */
const program = `
import assert from 'node:assert/strict'
import cookie from '@fastify/cookie'
import fastifySession from '@fastify/session'
import { joinEnsemble } from 'embedded-coord'
import { sessionStore } from 'embedded-coord/adapters/session-store'
import express from 'express'
import session from 'express-session'
import Fastify from 'fastify'

declare module 'express-session' { interface SessionData { user: string } }
declare module 'fastify' { interface Session { user: string } }

const coord = await joinEnsemble()
const secret = 'a secret of this test, long enough'
const maxAge = 3_600_000

// express-session's maxAge shrinks if the clock ticks between two of its calls. Make that happen on every request.
const wallNow = Date.now
let ticks = 0
Date.now = () => wallNow() + (ticks += 1)

async function listenWithExpress(): Promise<string> {
  const app = express()
  const store = sessionStore(coord, { Store: session.Store, path: '/express' })
  app.use(session({ secret, resave: false, saveUninitialized: false, cookie: { maxAge }, store }))
  app.get('/login', (request, response) => {
    request.session.user = 'ann'
    response.send('welcome')
  })
  app.get('/logout', (request, response) => request.session.destroy(() => response.send('bye')))
  app.get('/', (request, response) => void response.send(request.session.user ?? 'nobody'))
  const server = app.listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  return 'http://127.0.0.1:' + (server.address() as { port: number }).port
}

async function listenWithFastify(): Promise<string> {
  const app = Fastify()
  app.register(cookie)
  const store = sessionStore(coord, { path: '/fastify' })
  app.register(fastifySession, { secret, saveUninitialized: false, cookie: { secure: false, maxAge }, store })
  app.get('/login', (request) => {
    request.session.user = 'ann'
    return Promise.resolve('welcome')
  })
  app.get('/logout', (request) => request.session.destroy().then(() => 'bye'))
  app.get('/', (request) => Promise.resolve(request.session.user ?? 'nobody'))
  return app.listen({ port: 0, host: '127.0.0.1' })
}

for (const [listen, path] of [[listenWithExpress, '/express'], [listenWithFastify, '/fastify']] as const) {
  const [a, b] = [await listen(), await listen()]
  let writtenAfter = performance.now()
  const login = await fetch(a + '/login')
  assert.equal(await login.text(), 'welcome')
  const [sent = ''] = (login.headers.get('set-cookie') ?? '').split(';')
  const ask = async (url: string): Promise<string> => (await fetch(url, { headers: { cookie: sent } })).text()
  const [node] = (await coord.getChildren(path)).children
  const readVersion = async (): Promise<bigint | undefined> => (await coord.exists(path + '/' + node))?.mzxid
  // Count only the requests that end within a second of the last write, so that a slow machine checks as many.
  for (let checked = 0, index = 0; checked < 20; index += 1) {
    const [version, sentAt] = [await readVersion(), performance.now()]
    assert.notEqual(version, undefined)
    assert.equal(await ask(index % 2 === 0 ? a : b), 'ann')
    const hasWritten = (await readVersion()) !== version
    if (performance.now() - writtenAfter < 1000) {
      assert.ok(!hasWritten, 'a request that changes nothing does not renew a session that was just written')
      checked += 1
    } else if (hasWritten) writtenAfter = sentAt
  }
  assert.equal(await ask(b + '/logout'), 'bye')
  assert.equal(await ask(a), 'nobody')
  console.log(listen.name, 'is done')
}
process.exit()
`

it('express-session and @fastify/session share HTTP sessions between servers', () => {
  const folder = installPacked(
    'express@5',
    'express-session@1',
    'fastify@5',
    '@fastify/cookie@11',
    '@fastify/session@11',
    '@types/express@5',
    '@types/express-session@1',
    '@types/node@20',
  )
  writeFileSync(join(folder, 'servers.ts'), program)
  const tsc = join(import.meta.dirname, '../../../node_modules/typescript/bin/tsc')
  const options = ['--module', 'nodenext', '--target', 'es2022', '--strict', '--skipLibCheck', '--types', 'node']
  const run = (...args: string[]): string => execFileSync(process.execPath, args, { cwd: folder, encoding: 'utf8' })
  try {
    run(tsc, ...options, 'servers.ts')
    assert.match(run('servers.js'), /listenWithExpress is done\nlistenWithFastify is done\n$/)
  } catch (error) {
    const { stdout = '' } = error as { readonly stdout?: string }
    throw new Error(`${String(error)}\n${stdout}`)
  }
  rmSync(folder, { recursive: true })
})
