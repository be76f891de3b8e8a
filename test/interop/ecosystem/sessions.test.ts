/**
 * Runs express-session and @fastify/session with `sessionStore` and with connect-redis. It checks the store contract
 * listed in README.md and the claims in docs/guides/from-redis.md.
 */
import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { type SessionStore, sessionStore } from '../../../adapters/session-store/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { listenOn } from '../../support/loopback.ts'
import { retryAfterStall } from '../../support/stalls.ts'
import { type CreateClient, lostClient, usePackages, useRedisClient } from './libraries.ts'

type Tell = (error: unknown, value?: unknown) => void
interface Session {
  readonly cookie: { maxAge?: number | undefined; expires?: Date | undefined }
  user?: string
  seen?: boolean
  destroy(tell: Tell): void
  regenerate(tell: Tell): void
  reload(tell: Tell): void
  save(tell: Tell): void
}
interface Request {
  readonly url: string
  session: Session
}
type Page = (request: Request) => unknown
interface FastifyApp {
  register(plugin: unknown, options?: object): void
  get(path: string, page: (request: Request) => Promise<unknown>): void
  listen(options: object): Promise<string>
  close(): Promise<void>
}
type StoreClass = abstract new () => EventEmitter
interface Packages {
  readonly session: {
    (
      options: object,
    ): (request: IncomingMessage, response: ServerResponse, next: (error?: Error) => Promise<void>) => void
    readonly Store: StoreClass
  }
  readonly Fastify: () => FastifyApp
  readonly cookie: unknown
  readonly fastifySession: unknown
  readonly RedisStore: new (options: object) => SessionStore & { length(): Promise<number> }
  readonly createClient: CreateClient
}
const hour = 3_600_000
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
const ask = <T>(call: (tell: Tell) => void): Promise<T> =>
  new Promise((resolve, reject) => call((error, value) => (error ? reject(error as Error) : resolve(value as T))))

let onSuspended: (resume: () => void) => void = () => {}
const suspendRequest = (): Promise<void> => new Promise((resolve) => onSuspended(resolve))

/** Requests `slowPage`, and completes a request for `otherPage` while the first handler is suspended. */
async function overlap({ visit }: Site, slowPage: string, otherPage: string): Promise<string> {
  const suspended = new Promise<() => void>((resolve) => {
    onSuspended = resolve
  })
  const slow = visit(slowPage)
  const resume = await suspended
  await visit(otherPage)
  resume()
  await slow
  return visit('/')
}

/** The application's route handlers, each of which operates on the request's session. */
const pages: Readonly<Record<string, Page>> = {
  '/': ({ session }) => session.user ?? 'nobody',
  '/login': ({ session }) => {
    session.user = 'ann'
  },
  '/rename': async ({ session }) => {
    await suspendRequest()
    session.user = 'anna'
  },
  '/slow': async ({ session }) => {
    await suspendRequest()
    session.seen = true
  },
  '/save': ({ session }) => {
    session.user = 'saved'
    return ask((tell) => session.save(tell))
  },
  '/remember': ({ session }) => {
    session.cookie.maxAge = hour
  },
  '/forget': ({ session }) => {
    session.cookie.maxAge = 300
  },
  '/regenerate': ({ session }) => ask((tell) => session.regenerate(tell)),
  '/reload': ({ session }) => {
    session.user = 'unsaved'
    return ask((tell) => session.reload(tell))
  },
  '/unset': (request) => {
    Object.assign(request, { session: null })
  },
  '/logout': ({ session }) => ask((tell) => session.destroy(tell)),
}

/** An application with a session store and one logged-in visitor. */
interface Site {
  readonly store: SessionStore
  /** Requests a page as the named visitor. Each visitor has a separate cookie. */
  readonly visit: (page: string, visitor?: string) => Promise<string>
}

/** Returns the installed packages. The suite assigns it. */
let packages: () => Packages

const secret = 'a secret of this test, long enough'
const servers: { close(): unknown }[] = []
/** The default options. No session expires during a test, however slow the machine is. */
const longLived = { cookie: { maxAge: hour } }
/** The options of tests in which a session expires 2 s after its last request. */
const shortLived = { cookie: { maxAge: 2000 } }

/** Asserts that repeated requests keep a short-lived session alive for longer than its `maxAge`. */
const keepAlive = ({ visit }: Site): Promise<string[]> =>
  retryAfterStall(300, async () => {
    await visit('/login')
    const found: string[] = []
    for (const ms of [900, 900, 900]) {
      await pause(ms)
      found.push(await visit('/'))
    }
    assert.deepEqual(found, ['ann', 'ann', 'ann'])
    return found
  })

/** Logs in, requests `page`, and asserts that the session is gone soon after `lifeMs`. A longer pause cannot fail. */
const visitAfterExpiry = ({ visit }: Site, lifeMs: number, page = '/'): Promise<string> =>
  retryAfterStall(300, async () => {
    await visit('/login')
    await visit(page)
    await pause(lifeMs + 1500)
    const user = await visit('/')
    assert.equal(user, 'nobody')
    return user
  })

type Listen = (packages: Packages, store: SessionStore, options: { readonly cookie?: object }) => Promise<string>

const listenWithExpress: Listen = async ({ session }, store, options) => {
  const middleware = session({ secret, resave: false, saveUninitialized: false, store, ...options })
  const server = createServer((request, response) => {
    middleware(request, response, async (error) => {
      if (error) response.writeHead(500).end(error.message)
      else response.end((await pages[request.url ?? '']?.(request as unknown as Request)) ?? 'done')
    })
  })
  servers.push(server)
  return `http://127.0.0.1:${await listenOn(server)}`
}

const listenWithFastify: Listen = async ({ Fastify, cookie, fastifySession }, store, options) => {
  const app = Fastify()
  servers.push(app)
  app.register(cookie)
  const settings = { secret, saveUninitialized: false, store, ...options }
  app.register(fastifySession, { ...settings, cookie: { secure: false, ...options.cookie } })
  for (const [path, page] of Object.entries(pages)) app.get(path, async (request) => (await page(request)) ?? 'done')
  return app.listen({ port: 0, host: '127.0.0.1' })
}

async function openSite(listen: Listen, store: SessionStore, options: object = longLived): Promise<Site> {
  const url = await listen(packages(), store, options)
  const cookies = new Map<string, string>()
  const visit = async (page: string, visitor = 'ann'): Promise<string> => {
    const response: Response = await fetch(url + page, { headers: { cookie: cookies.get(visitor) ?? '' } })
    const [sent] = response.headers.getSetCookie()
    if (sent !== undefined) cookies.set(visitor, sent.split(';', 1)[0] as string)
    return response.text()
  }
  await visit('/login')
  return { store, visit }
}

type Rows = Readonly<
  Record<string, readonly [steps: (site: Site) => Promise<unknown>, value: unknown, options?: object]>
>

/** The store contract that both frameworks document, as a visitor's steps and their expected result. */
const contract: Rows = {
  '`get` finds a session that was `set`, for its visitor only': [
    async ({ visit }) => [await visit('/'), await visit('/', 'bob')],
    ['ann', 'nobody'],
  ],
  '`get` of an unknown id gives neither an error nor a session': [
    ({ store }) => ask((tell) => store.get('unknown', tell)).then((found) => found ?? 'none'),
    'none',
  ],
  '`set` answers when the next request finds the session, also in the middle of one': [
    async ({ visit }) => [await visit('/save'), await visit('/')],
    ['done', 'saved'],
  ],
  '`destroy` answers when the session is gone': [
    async ({ visit }) => [await visit('/logout'), await visit('/')],
    ['done', 'nobody'],
  ],
  '`regenerate` gives a new session without the old data': [
    async ({ visit }) => [await visit('/regenerate'), await visit('/')],
    ['done', 'nobody'],
  ],
  '`reload` gives what is stored': [async ({ visit }) => [await visit('/reload'), await visit('/')], ['done', 'ann']],
  'a session lives on while its visitor comes back, and ends when he does not': [
    async (site) => [...(await keepAlive(site)), await visitAfterExpiry(site, 2000)],
    ['ann', 'ann', 'ann', 'nobody'],
    shortLived,
  ],
  '`cookie.maxAge` makes the life of one session longer': [
    ({ visit }) =>
      retryAfterStall(500, async () => {
        await visit('/login')
        await visit('/remember')
        await pause(2500)
        const user = await visit('/')
        assert.equal(user, 'ann')
        return user
      }),
    'ann',
    shortLived,
  ],
  '`cookie.maxAge` makes it shorter': [(site) => visitAfterExpiry(site, 300, '/forget'), 'nobody'],
  '`cookie.expires` may be any date': [
    ({ visit }) => visit('/'),
    'ann',
    { cookie: { expires: new Date('9999-12-31') } },
  ],
}

const ofExpress: Rows = {
  'a store is an EventEmitter, and a `session.Store`': [
    async ({ store }) => [store instanceof EventEmitter, store instanceof packages().session.Store],
    [true, true],
  ],
  '`all` gives an array of all sessions, `length` their number, and `clear` deletes them': [
    async ({ store, visit }) => [
      (await ask<Session[]>((tell) => store.all(tell))).map(({ user }) => user),
      await ask((tell) => store.length(tell)),
      await ask((tell) => store.clear(tell)),
      await visit('/'),
    ],
    [['ann'], 1, undefined, 'nobody'],
  ],
  '`unset` destroys a session that a request has deleted': [
    async ({ visit }) => [await visit('/unset'), await visit('/')],
    ['done', 'nobody'],
    { unset: 'destroy' },
  ],
}

/**
 * The claims of the manual about sessions: the steps, their result with connect-redis, and their result with
 * `sessionStore` if it differs.
 */
const lines: Readonly<
  Record<string, readonly [steps: (site: Site) => Promise<unknown>, theirs: unknown, here?: unknown, options?: object]>
> = {
  'each request sees what the previous request stored, in any process': [
    async ({ visit }) => [await visit('/'), await visit('/', 'bob')],
    ['ann', 'nobody'],
  ],
  'each request resets the expiry of its session': [keepAlive, ['ann', 'ann', 'ann'], undefined, shortLived],
  'if two requests change a session concurrently, the last write wins': [
    (site) => overlap(site, '/rename', '/save'),
    'anna',
  ],
  'an in-flight request can recreate a destroyed session': [
    (site) => overlap(site, '/slow', '/logout'),
    'ann',
    'nobody',
  ],
  '`all` returns each session with its `id`': [
    ({ store }) => ask<{ id?: string }[]>((tell) => store.all(tell)).then(([one]) => typeof one?.id),
    'string',
    'undefined',
  ],
  'there is no method to destroy all sessions of a user': [
    async ({ store, visit }) => {
      if (!('destroyAll' in store)) return 'none'
      await ask((tell) => store.destroyAll(({ user }: Session) => user === 'ann', tell))
      return visit('/')
    },
    'none',
    'nobody',
  ],
}

describe('web sessions', () => {
  packages = usePackages<Packages>(
    ['express-session@1', 'fastify@5', '@fastify/cookie@11', '@fastify/session@11', 'connect-redis@11', 'redis@6'],
    `export { default as session } from 'express-session'
    export { default as Fastify } from 'fastify'
    export { default as cookie } from '@fastify/cookie'
    export { default as fastifySession } from '@fastify/session'
    export { RedisStore } from 'connect-redis'
    export { createClient } from 'redis'`,
  )
  let coord: Coord<Uint8Array>
  before(async () => {
    coord = await joinEnsemble()
  })
  after(() => coord?.close())
  afterEach(async () => {
    for (const server of servers.splice(0)) await server.close()
  })
  const ourStore = (options: object = {}): SessionStore =>
    sessionStore(coord, { Store: packages().session.Store, path: `/sessions-${Math.random()}`, ...options })

  const other = { resave: true, rolling: true, saveUninitialized: true }
  for (const [framework, listen, rows] of [
    ['express-session', listenWithExpress, { ...contract, ...ofExpress }],
    ['@fastify/session', listenWithFastify, contract],
  ] as const)
    describe(`with ${framework}`, () => {
      for (const [title, [steps, value, options]] of Object.entries(rows))
        it(title, async () => {
          const openWith = (more: object): Promise<Site> =>
            openSite(listen, ourStore(), { ...longLived, ...options, ...more })
          const values = await Promise.all([{}, other].map(async (more) => steps(await openWith(more))))
          assert.deepEqual(values, [value, value])
        })
    })

  it('`compareAndSet` replaces only an existing session of the expected generation', async () => {
    const store = ourStore()
    const replace = (expected: string, generation: string): Promise<unknown> =>
      ask((tell) => store.compareAndSet('id', expected, { __fastifySessionMetadata: { generation } }, tell))
    await assert.rejects(replace('id', 'first'), { code: 'ENOENT' })
    await ask((tell) => store.set('id', {}, tell))
    const outcomes = await Promise.allSettled([replace('id', 'first'), replace('id', 'second')])
    assert.deepEqual(
      outcomes.map(({ status }) => status),
      ['fulfilled', 'rejected'],
    )
    await replace('first', 'third')
    await ask((tell) => store.destroy('id', tell))
    await assert.rejects(replace('third', 'fourth'), { code: 'ENOENT' })
  })

  describe('compared with connect-redis', () => {
    const client = useRedisClient(() => packages().createClient)
    const theirStore = (options: object = {}): InstanceType<Packages['RedisStore']> =>
      new (packages().RedisStore)({ client: client(), prefix: `${Math.random()}`, ...options })

    for (const [title, [steps, theirs, here = theirs, options]] of Object.entries(lines))
      it(title, async () => {
        // @fastify/session rejects connect-redis, which has no `compareAndSet`.
        assert.deepEqual(await steps(await openSite(listenWithExpress, theirStore(), options)), theirs)
        for (const listen of [listenWithExpress, listenWithFastify])
          assert.deepEqual(await steps(await openSite(listen, ourStore(), options)), here)
      })

    it('`await store.length()`', async () => {
      assert.equal(await theirStore().length(), 0)
      assert.equal(await ask((tell) => ourStore().length(tell)), 0)
    })

    it('`prefix` separates the sessions of applications', async () => {
      for (const [one, other] of [
        [theirStore({ prefix: 'one:' }), theirStore({ prefix: 'other:' })],
        [ourStore({ path: '/one' }), ourStore({ path: '/other' })],
      ] as const) {
        await openSite(listenWithExpress, one)
        assert.equal(await ask((tell) => one.length(tell)), 1)
        assert.equal(await ask((tell) => other.length(tell)), 0)
      }
    })

    it('`ttl` is the lifetime of sessions whose cookie has no `maxAge`', async () => {
      for (const store of [theirStore({ ttl: 1 }), ourStore({ idleMs: 1000 })]) {
        assert.equal(await visitAfterExpiry(await openSite(listenWithExpress, store, {}), 1000), 'nobody')
      }
    })

    it('`serializer`, `disableTouch` and `disableTTL`', () => {
      for (const option of ['serializer', 'disableTouch', 'disableTTL']) {
        assert.ok(option in theirStore())
        assert.throws(() => ourStore({ [option]: true }), new RegExp(option))
      }
    })
  })

  it('requests wait while Redis is unavailable', async () => {
    const client = await lostClient(packages().createClient)
    let isAnswered = false
    ;new (packages().RedisStore)({ client }).get('ann', () => {
      isAnswered = true
    })
    await pause(2000)
    assert.equal(isAnswered, false)
    client.destroy()
  })
})
