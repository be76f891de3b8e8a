/**
 * Runs the adapters in examples/key-value with the real libraries. Two clients of a test ensemble stand for two
 * processes, and the ensemble's virtual clock controls expiry.
 */
import assert from 'node:assert/strict'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { textOf } from '../../repo/docs/pages.ts'
import { installAlone } from '../../support/install.ts'
import { retryAfterStall } from '../../support/stalls.ts'

// biome-ignore lint/suspicious/noExplicitAny: the libraries are installed at run time, so their types are unavailable
type Untyped = any

const packages = [
  ...['keyv@5.6.0', 'keyv6@npm:keyv@6.2.0', '@keyv/test-suite@2.1.2', 'unstorage@1.17.6', 'better-auth@1.7.30'],
  ...['fastify@5.12.10', '@fastify/rate-limit@11.3.0', '@nestjs/throttler@6.8.0', 'reflect-metadata@0.2', 'rxjs@7'],
  ...['@nestjs/core@11', '@nestjs/common@11', '@nestjs/platform-fastify@11'],
]

const imports = `
  import 'reflect-metadata'
  export { default as keyvSuite } from '@keyv/test-suite'
  export { default as Keyv } from 'keyv'
  export { default as Keyv6 } from 'keyv6'
  export { expect } from 'vitest'
  export { betterAuth } from 'better-auth'
  export { memoryAdapter } from 'better-auth/adapters/memory'
  export { default as fastify } from 'fastify'
  export { default as rateLimit } from '@fastify/rate-limit'
  export { Controller, Get } from '@nestjs/common'
  export { APP_GUARD, NestFactory } from '@nestjs/core'
  export { FastifyAdapter } from '@nestjs/platform-fastify'
  export { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler'
`

const snippets = (): string =>
  readdirSync('examples/key-value')
    .filter((name) => name.endsWith('.mjs'))
    .map((name) => textOf(`examples/key-value/${name}`))
    .join('\n')

interface Stage {
  readonly a: Coord<unknown>
  readonly b: Coord<unknown>
  readonly sleep: (ms: number) => Promise<void>
}

/**
 * Runs a test while driving the virtual clock, which advances only in `sleep`. The libraries also wait for real I/O, so
 * a pending promise does not mean that virtual time must pass.
 */
async function onStage(run: (stage: Stage) => Promise<void>): Promise<void> {
  await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', networkDelayMs: 0, syncMs: 0 })
  const [a, b] = ensemble.coords
  const clock = { isDone: false, wantedMs: 0 }
  const sleep = (ms: number): Promise<void> => {
    clock.wantedMs += ms
    return ensemble.sleep(ms)
  }
  const running = run({ a, b, sleep }).finally(() => Object.assign(clock, { isDone: true }))
  running.catch(() => {})
  while (!clock.isDone) {
    const ms = clock.wantedMs
    clock.wantedMs = 0
    await ensemble.advance(ms)
    await new Promise((resolve) => setImmediate(resolve))
  }
  await running
}

describe('the adapters in examples/key-value', () => {
  let folder: string
  let lib: Untyped

  before(async () => {
    // @keyv/test-suite depends on a native SQLite module, which these tests do not use and need not build.
    folder = installAlone('--ignore-scripts', ...packages)
    writeFileSync(join(folder, 'all.js'), imports + snippets())
    lib = await import(pathToFileURL(join(folder, 'all.js')).href)
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  it('pass @keyv/test-suite with the Keyv store', () =>
    onStage(async ({ a, b }) => {
      type Case = (context: object) => unknown
      const [cases, setUps, tearDowns] = [[] as [string, Case][], [] as Case[], [] as Case[]]
      const runner = {
        it: (title: string, run: Case) => cases.push([title, run]),
        beforeEach: (run: Case) => setUps.push(run),
        afterEach: (run: Case) => tearDowns.push(run),
      }
      lib.keyvSuite(runner, lib.Keyv, () => lib.keyvStore(a))
      assert.ok(cases.length >= 35, `${cases.length} cases`)
      for (const [title, run] of cases) {
        const attempt = async (): Promise<void> => {
          for (const step of [...setUps, run, ...tearDowns])
            await assert.doesNotReject(async () => await step({ expect: lib.expect }), title)
        }
        // These cases read a key that Keyv expires by the real clock, after as little as 100 ms.
        await (/ttl|expire/i.test(`${title} ${String(run)}`) ? retryAfterStall(40, attempt) : attempt())
      }
      await lib.createCache(a).set('shared', { n: 1 })
      assert.deepEqual(await lib.createCache(b).get('shared'), { n: 1 })
    }))

  it('separate namespaces and expire keys with Keyv 6', () =>
    onStage(async ({ a, b, sleep }) => {
      const open = (coord: Coord<unknown>, namespace: string) =>
        new lib.Keyv6({ store: lib.keyvStore(coord), namespace })
      const [users, orders] = [open(a, 'users'), open(b, 'orders')]
      await users.setMany(['1', '2', '3'].map((key) => ({ key, value: key })))
      await orders.set('1', 'order', 600_000)
      assert.deepEqual(await open(b, 'users').getMany(['1', '4']), ['1', undefined])
      await users.deleteMany(['2'])
      assert.deepEqual(await users.hasMany(['1', '2']), [true, false])
      await users.clear()
      assert.deepEqual([await users.get('1'), await orders.get('1')], [undefined, 'order'])
      await sleep(600_200)
      assert.deepEqual(await a.keyValue('keyv-orders').keys(), [])
    }))

  it('share items and expire them with the unstorage driver', () =>
    onStage(async ({ a, b, sleep }) => {
      const [one, two] = [lib.createSharedStorage(a), lib.createSharedStorage(b)]
      await one.setItem('users:ann', { age: 30 })
      await one.setItem('users:bob', 'brief', { ttl: 5 })
      await one.setItemRaw('raw', Uint8Array.of(1, 255))
      assert.deepEqual([await two.getItem('users:ann'), await two.getItem('missing')], [{ age: 30 }, null])
      assert.deepEqual([...(await two.getItemRaw('raw'))], [1, 255])
      assert.deepEqual(await two.getKeys('users'), ['users:ann', 'users:bob'])
      await sleep(5_200)
      assert.deepEqual([await two.hasItem('users:ann'), await two.hasItem('users:bob')], [true, false])
      await two.removeItem('raw')
      assert.deepEqual(await one.getKeys(), ['users:ann'])
      await two.clear()
      assert.deepEqual(await one.getKeys(), [])
    }))

  it('share sessions, one-time tokens and rate limits with Better Auth', () =>
    onStage(async ({ a, b, sleep }) => {
      const tables = { user: [], account: [], session: [], verification: [] }
      let token = ''
      const sendResetPassword = (mail: { token: string }): void => {
        token = mail.token
      }
      const [one, two] = [a, b].map((coord) =>
        lib.betterAuth({
          baseURL: 'http://localhost',
          secret: 'a secret for tests that has more than 32 characters',
          database: lib.memoryAdapter(tables),
          secondaryStorage: lib.secondaryStorage(coord),
          emailAndPassword: { enabled: true, sendResetPassword },
          rateLimit: { enabled: true, window: 10, max: 2, storage: 'secondary-storage' },
          logger: { disabled: true },
          telemetry: { enabled: false },
        }),
      )
      const ann = { name: 'Ann', email: 'ann@example.org', password: 'correct horse' }
      const signedUp = await one.api.signUpEmail({ body: ann, returnHeaders: true })
      const headers = new Headers({ cookie: signedUp.headers.get('set-cookie').split(';')[0] })
      assert.equal((await two.api.getSession({ headers })).user.email, ann.email)
      await two.api.signOut({ headers })
      assert.deepEqual([await one.api.getSession({ headers }), tables.session], [null, []])

      const sessionKeys = (await a.keyValue('auth').keys()).sort()
      await one.api.requestPasswordReset({ body: { email: ann.email } })
      const body = { token, newPassword: 'battery staple' }
      const resets = await Promise.allSettled([one.api.resetPassword({ body }), two.api.resetPassword({ body })])
      assert.equal(resets.filter(({ status }) => status === 'fulfilled').length, 1)

      const statusAt = async (auth: Untyped): Promise<number> => {
        const request = new Request('http://localhost/api/auth/ok', { headers: { 'x-forwarded-for': '192.0.2.1' } })
        return (await auth.handler(request)).status
      }
      assert.deepEqual([await statusAt(one), await statusAt(two), await statusAt(one)], [200, 200, 429])
      assert.deepEqual((await a.keyValue('auth').keys()).sort(), sessionKeys, 'anonymous requests use other stores')
      await sleep(10_200)
      assert.equal(await statusAt(two), 200)
    }))

  /** Sends one request to each application in turn, and returns the status codes. */
  async function statuses(url: string, ...apps: Untyped[]): Promise<number[]> {
    const codes: number[] = []
    for (const app of apps) codes.push((await app.inject({ url })).statusCode)
    return codes
  }

  it('share global and per-route limits with @fastify/rate-limit', () =>
    onStage(async ({ a, b, sleep }) => {
      const start = async (coord: Coord<unknown>): Promise<Untyped> => {
        const app = lib.fastify()
        await app.register(lib.rateLimit, { max: 2, timeWindow: 10_000, store: lib.rateLimitStore(coord) })
        app.get('/', () => 'ok')
        app.get('/login', { config: { rateLimit: { max: 1, continueExceeding: true } } }, () => 'ok')
        return app
      }
      const [one, two] = [await start(a), await start(b)]
      assert.deepEqual(await statuses('/', one, two, one), [200, 200, 429])
      assert.deepEqual(await statuses('/login', one), [200])
      await sleep(6_500)
      assert.equal((await two.inject({ url: '/' })).headers['retry-after'], '4')
      assert.deepEqual(await statuses('/login', two), [429])
      await sleep(6_500)
      assert.deepEqual([await statuses('/', two), await statuses('/login', one)], [[200], [429]])
      await Promise.all([one.close(), two.close()])
    }))

  it('keep the limiters of app.rateLimit() apart, as the default store does', () =>
    onStage(async ({ a, b }) => {
      const limits = { '/search': 100, '/login': 2, '/signup': 2, '/reset': () => 2 }
      const start = async (options: object): Promise<Untyped> => {
        const app = lib.fastify()
        await app.register(lib.rateLimit, { global: false, ...options })
        for (const [url, max] of Object.entries(limits))
          app.get(url, { preHandler: app.rateLimit({ max, timeWindow: 600_000 }) }, () => 'ok')
        return app
      }
      const [one, two] = [await start({ store: lib.rateLimitStore(a) }), await start({ store: lib.rateLimitStore(b) })]
      const plain = await start({})
      for (const url of Object.keys(limits))
        assert.deepEqual(await statuses(url, one, two, one), await statuses(url, plain, plain, plain), url)
      await Promise.all([one.close(), two.close(), plain.close()])
    }))

  it("keep Fastify's scopes and versions apart, and count a limiter that each request creates", () =>
    onStage(async ({ a }) => {
      const app = lib.fastify()
      for (const [prefix, max, name] of [
        ['/api', 100],
        ['/login', 2],
        ['/signup', 2, 'signup'],
      ])
        await app.register(
          async (scope: Untyped) => {
            await scope.register(lib.rateLimit, { max, store: lib.rateLimitStore(a, name) })
            scope.get('/', () => 'ok')
            scope.get('/own', async (request: Untyped, reply: Untyped) => {
              const { isExceeded } = await scope.createRateLimit({ max: 2 })(request)
              return reply.code(isExceeded ? 429 : 200).send()
            })
            for (const version of ['1.0.0', '2.0.0'])
              scope.get('/v', { constraints: { version }, config: { rateLimit: { max: 1 } } }, () => 'ok')
          },
          { prefix },
        )
      for (const url of ['/api/own', '/login', '/signup'])
        assert.deepEqual(await statuses(url, app, app, app), [200, 200, 429], url)
      for (const version of ['1.0.0', '2.0.0'])
        assert.equal((await app.inject({ url: '/api/v', headers: { 'accept-version': version } })).statusCode, 200)
      await app.close()
    }))

  it('share a limit and its block with the NestJS throttler', () =>
    onStage(async ({ a, b, sleep }) => {
      class Home {
        index(): string {
          return 'ok'
        }
      }
      lib.Get()(Home.prototype, 'index', Object.getOwnPropertyDescriptor(Home.prototype, 'index'))
      lib.Controller()(Home)
      const start = async (coord: Coord<unknown>): Promise<Untyped> => {
        const throttlers = [{ limit: 2, ttl: 10_000, blockDuration: 30_000 }]
        const app = await lib.NestFactory.create(
          {
            module: class {},
            imports: [lib.ThrottlerModule.forRoot({ throttlers, storage: lib.throttlerStorage(coord) })],
            controllers: [Home],
            providers: [{ provide: lib.APP_GUARD, useClass: lib.ThrottlerGuard }],
          },
          new lib.FastifyAdapter(),
          { logger: false, abortOnError: false },
        )
        return app.init()
      }
      const [one, two] = [await start(a), await start(b)]
      assert.deepEqual(await statuses('/', one, two), [200, 200])
      await sleep(10_200)
      assert.deepEqual(await statuses('/', one, two, one), [200, 200, 429])
      await sleep(20_500)
      assert.equal((await two.inject({ url: '/' })).headers['retry-after'], '10')
      await sleep(10_000)
      assert.deepEqual(await statuses('/', two), [200])
      await Promise.all([one.close(), two.close()])
    }))
})
