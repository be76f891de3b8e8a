/** The dashboard's HTTP handler: authorization, CSRF protection, changes, responses and framework integration. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, request as send } from 'node:http'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { deserialize, serialize } from 'node:v8'
import type { Coord } from 'embedded-coord'
import { digestId, joinEnsemble } from 'embedded-coord'
import {
  type OperatorAccess,
  type OperatorPage,
  type OperatorPageOptions,
  operatorPage,
  serveOperatorPage,
} from 'embedded-coord/adapters/operator'
import { closeServer } from '../../../../adapters/http-shared/port-servers.ts'
import type { History, JobsView, WorkList } from '../../../../adapters/operator/answers.ts'
import { Operator } from '../../../../lib/operator/index.ts'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'
import { createTestEnsemble } from '../../../../lib/testing/index.ts'
import { giveUp } from '../../../behaviour/operator/many-jobs.ts'
import { listenOn } from '../../../support/loopback.ts'
import { rejectsWith, until } from '../../sockets/fixture.ts'

interface Answer {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly text: string
}

interface Asked {
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

/** Sends a raw HTTP request, because `fetch` adds some headers and forbids others. */
async function ask(url: string, { method = 'GET', headers = {}, body = '' }: Asked = {}): Promise<Answer> {
  const [response] = (await once(send(url, { method, headers }).end(body), 'response')) as [IncomingMessage]
  const text = (await buffer(response)).toString('latin1')
  return { status: response.statusCode ?? 0, headers: response.headers, text }
}

const fromPage = { 'x-embedded-coord': 'change', 'sec-fetch-site': 'same-origin', 'content-type': 'application/json' }

const change = (body: object, headers: Asked['headers'] = fromPage): Asked => ({
  method: 'POST',
  headers: headers as Readonly<Record<string, string>>,
  body: JSON.stringify(body),
})

const messageOf = ({ text }: Answer): string => (JSON.parse(text) as { readonly message: string }).message

describe('the dashboard handler', () => {
  let coord: Coord<string>
  const servers: Server[] = []

  before(async () => {
    coord = await joinEnsemble({ name: 'orders-1', valueEncoding: 'utf8' })
    await coord.create('/config', 'red')
  })
  after(async () => {
    await Promise.all(servers.map(closeServer))
    await coord.close()
  })

  /** Starts an application server that mounts the dashboard at an arbitrary path. */
  async function serve(handle: (...args: Parameters<OperatorPage>) => unknown): Promise<string> {
    const server = createServer((request, response) => void handle(request, response))
    servers.push(server)
    return `http://127.0.0.1:${await listenOn(server)}/admin/coord`
  }

  const served = (access: OperatorAccess, options: OperatorPageOptions = {}): Promise<string> =>
    serve(operatorPage(coord, { authorize: () => access, ...options }))

  describe('dashboard authorization', () => {
    it('rejects every request if authorize is not set', async () => {
      const url = await serve(operatorPage(coord))
      for (const query of ['', '?file=page.js', '?ask=overview', '?ask=node&path=/config'])
        assert.equal((await ask(url + query)).status, 403, query)
      const refused = await ask(`${url}?do=set`, change({ path: '/config', version: 0, text: 'blue' }))
      assert.equal(refused.status, 403)
      assert.match(messageOf(refused), /'authorize'/)
    })

    it('calls an asynchronous authorize for each request', async () => {
      const authorize = async ({ headers }: IncomingMessage): Promise<OperatorAccess | undefined> =>
        headers['x-user'] === 'ann' ? 'look' : undefined
      const url = await serve(operatorPage(coord, { authorize }))
      assert.equal((await ask(url)).status, 403)
      const answer = await ask(`${url}?ask=overview`, { headers: { 'x-user': 'ann' } })
      assert.equal(answer.status, 200)
      const { name, access, serving } = JSON.parse(answer.text) as Readonly<Record<string, unknown>>
      assert.deepEqual({ name, access, serving }, { name: 'orders-1', access: 'look', serving: true })
    })

    it('rejects the request if authorize throws or returns an invalid value', async () => {
      const failing = await serve(
        operatorPage(coord, {
          authorize: () => {
            throw new Error('the session store is down')
          },
        }),
      )
      const wrong = await serve(operatorPage(coord, { authorize: () => true as unknown as OperatorAccess }))
      const warned = once(process, 'warning') as Promise<Error[]>
      const answer = await ask(`${failing}?ask=overview`)
      assert.equal(answer.status, 500)
      // The error's outline goes to the application's log, and must not leak to visitors.
      assert.doesNotMatch(answer.text, /session store/)
      assert.match((await warned)[0]?.message ?? '', /callback failed: Error, at authorize/)
      assert.equal((await ask(wrong)).status, 500)
      assert.match(messageOf(await ask(wrong)), /authorize must return 'look', 'change', /)
    })

    it('rejects invalid options when the handler is created', () => {
      assert.throws(() => operatorPage(coord, { authorise: () => 'look' } as object), /unknown option 'authorise'/)
      assert.throws(() => operatorPage(coord, { authorize: 'look' as never }), /authorize must be a function/)
      assert.throws(() => operatorPage({} as never), /must be the result of joinEnsemble/)
    })
  })

  describe("the dashboard's write API", () => {
    const value = { path: '/config', text: 'blue' }
    const current = async (): Promise<string | undefined> => (await coord.getData('/config')).data
    const version = async (): Promise<number> => (await coord.getData('/config')).stat.version

    it("requires a same-origin request and 'change' access", async () => {
      const [looking, changing] = [await served('look'), await served('change')]
      const body = { ...value, version: await version() }
      const { 'sec-fetch-site': _, ...unproven } = fromPage
      const { 'x-embedded-coord': __, ...unmarked } = fromPage
      const refused: readonly (readonly [string, Asked, number])[] = [
        [looking, change(body), 403],
        [changing, change(body, unproven), 403],
        [changing, change(body, unmarked), 403],
        [changing, change(body, { ...fromPage, 'sec-fetch-site': 'cross-site' }), 403],
        [changing, change(body, { ...fromPage, 'sec-fetch-site': 'same-site' }), 403],
        [changing, { headers: fromPage }, 405],
      ]
      for (const [url, asked, status] of refused)
        assert.equal((await ask(`${url}?do=set`, asked)).status, status, JSON.stringify(asked))
      assert.equal(await current(), 'red')
      assert.equal((await ask(`${changing}?do=set`, change(body))).status, 200)
      assert.equal(await current(), 'blue')
    })

    it("rejects an update if the node's version has changed since it was read", async () => {
      const url = await served('change')
      const read = await version()
      await coord.setData('/config', 'green')
      const answer = await ask(`${url}?do=set`, change({ ...value, version: read }))
      assert.equal(answer.status, 409)
      assert.equal((JSON.parse(answer.text) as { readonly code: string }).code, 'COORD_BAD_VERSION')
      assert.equal(await current(), 'green')
      assert.equal((await ask(`${url}?do=set`, change(value))).status, 400)
    })

    it('accepts a request whose body was already consumed by a body parser, as in Express', async () => {
      const page = operatorPage(coord, { authorize: () => 'change' })
      const parsing = (leave: boolean): Promise<string> =>
        serve(async (request, response) => {
          const bytes = await buffer(request)
          const body: unknown = bytes.length === 0 ? undefined : JSON.parse(bytes.toString())
          await page(leave ? Object.assign(request, { body }) : request, response)
        })
      const body = { path: '/config', version: await version(), hex: '70696e6b' }
      const lost = await ask(`${await parsing(false)}?do=set`, change(body))
      assert.equal(lost.status, 500)
      assert.match(messageOf(lost), /leave its result in request\.body/)
      assert.equal((await ask(`${await parsing(true)}?do=set`, change(body))).status, 200)
      assert.equal(await current(), 'pink')
    })

    it('force-releases a lock after notifying its holder', async () => {
      const url = await served('change')
      const lock = await coord.lock('/locks/ledger')
      const answer = await ask(`${url}?do=free`, change({ path: '/locks/ledger' }))
      const { freed, silent } = JSON.parse(answer.text) as Readonly<Record<string, readonly { member: string }[]>>
      assert.deepEqual([freed?.map(({ member }) => member), silent], [['orders-1'], []])
      assert.equal(lock.held, false)
    })

    it('records the user’s name with each change, and can revert the change', async () => {
      const url = await serve(operatorPage(coord, { authorize: () => ({ access: 'change', name: 'ann' }) }))
      const before = await current()
      const set = change({ ...value, text: 'gold', version: await version(), reason: 'a sale' })
      assert.equal((await ask(`${url}?do=set`, set)).status, 200)
      const { changes } = JSON.parse((await ask(`${url}?ask=history&path=/config`)).text) as History
      const [last] = changes
      assert.deepEqual([last?.by, last?.reason, atob(last?.before ?? '')], ['operator ann', 'a sale', before])
      assert.equal((await ask(`${url}?do=revert`, change({ path: '/config', number: last?.number }))).status, 200)
      assert.equal(await current(), before)
    })

    it('records each change under the name of its visitor while another visitor makes changes', async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 5, valueEncoding: 'utf8' })
      const [host, holder] = ensemble.coords
      const page = operatorPage(host, {
        authorize: ({ headers }) => ({ access: 'change', name: `${headers['from']}` }),
      })
      const post = (from: string, name: string, body: object): Promise<void> => {
        const request = {
          method: 'POST',
          url: `/?do=${name}`,
          headers: { ...fromPage, from },
          body,
          readableEnded: true,
        }
        const response = Object.assign(new PassThrough().resume(), { writeHead: () => {} })
        return page(request as never, response as never)
      }
      await ensemble.until(Promise.all([holder.lock('/ledger'), host.create('/ann', 'a'), host.create('/bob', 'b')]))
      await ensemble.until(post('ann', 'set', { path: '/ann', version: 0, text: 'changed' }))
      const successor = ensemble.coords.find(({ member }) => member.role === 'follower')?.member.name
      const changes = { free: { path: '/ledger' }, revert: { path: '/ann', number: 1 }, transfer: { name: successor } }
      for (const [version, [name, body]] of Object.entries(changes).entries())
        await ensemble.until(
          Promise.all([post('ann', name, body), post('bob', 'set', { path: '/bob', version, text: name })]),
        )
      const operator = new Operator(host)
      const recorded = await ensemble.until(operator.recentChanges())
      assert.deepEqual(
        ['ann', 'bob'].map((name) =>
          recorded.flatMap(({ by, path }) => (by === `operator ${name}` ? path : [])).sort(),
        ),
        [
          ['/ann', '/ann', '/ledger', successor],
          ['/bob', '/bob', '/bob'],
        ],
      )
      assert.match(`${(await ensemble.until(operator.node('/bob'))).changedBy?.address}`, /bob/)
    })

    it("shows a lock's holders, but not the data of other ephemeral nodes", async () => {
      await coord.create('/online/1', '{"name":"Erika"}', { mode: 'ephemeral', parents: true })
      await using lock = await coord.lock('/online')
      const { text } = await ask(`${await served('look', { values: false })}?ask=lock&path=/online`)
      assert.deepEqual([text.includes(lock.path), text.includes('Erika')], [true, false])
    })

    it('reuses one session for all changes', async () => {
      const url = await served('change')
      const sessions = async (): Promise<number> =>
        (JSON.parse((await ask(`${url}?ask=sessions`)).text) as { readonly total: number }).total
      const before = await sessions()
      for (let turn = 0; turn < 5; turn += 1)
        await ask(`${url}?do=set`, change({ ...value, text: `${turn}`, version: await version() }))
      assert.equal(await current(), '4')
      assert.ok((await sessions()) <= before + 1)
    })

    it('pauses a job queue and records the reason', async () => {
      const url = await served('change')
      await coord.jobs('mails').submit('ann')
      const asked = change({ name: 'mails', action: 'pause', reason: 'a wrong text' })
      assert.equal((await ask(`${url}?do=jobs`, asked)).status, 200)
      const { jobs } = JSON.parse((await ask(`${url}?ask=work`)).text) as WorkList
      assert.deepEqual(
        jobs.map(({ name, waiting, paused }) => [name, waiting, paused?.reason]),
        [['mails', 1, 'a wrong text']],
      )
      assert.equal((await ask(`${url}?do=jobs`, change({ name: 'mails', action: 'explode' }))).status, 400)
    })

    it('retries the failed jobs that match a search, and excludes payloads from the search when the values option is false', async () => {
      await giveUp(coord, 'letters', 'no stamp', ['to ann', 'to bob'])
      const hiding = await serve(operatorPage(coord, { authorize: () => 'change', values: false }))
      const url = await served('change')
      const found = async (page: string): Promise<readonly (string | undefined)[]> => {
        const { failures } = JSON.parse((await ask(`${page}?ask=jobs&name=letters&search=bob`)).text) as JobsView
        return failures.map(({ value }) => value)
      }
      assert.deepEqual([await found(url), await found(hiding)], [['to bob'], []])
      const list = (await ask(`${hiding}?ask=jobs&name=letters`)).text
      const [{ id } = { id: '' }] = (JSON.parse(list) as JobsView).failures
      const job = (await ask(`${hiding}?ask=job&name=letters&id=${id}`)).text
      assert.match(list + job, /no stamp[\s\S]*no stamp/)
      assert.doesNotMatch(list + job, /to ann|to bob/)
      const retry = async (page: string): Promise<string> =>
        (await ask(`${page}?do=retry`, change({ name: 'letters', search: 'bob' }))).text
      assert.deepEqual([await retry(hiding), await retry(url)], ['{"changed":0}', '{"changed":1}'])
    })

    it('redacts the configured job fields from both display and search', async () => {
      const secret = { to: 'ann', card: '4711', items: [{ card: ['4711'], name: 'tea' }] }
      for (const encoding of ['json', 'cbor'] as const) {
        const jobs = coord.namespace('/', { valueEncoding: encoding }).jobs<unknown>(`paid-${encoding}`)
        const { id } = await jobs.submit(secret)
        const url = await served('look', { values: { without: ['card'] } })
        const list = `${url}?ask=jobs&name=paid-${encoding}`
        const told = [await ask(list), await ask(`${url}?ask=job&name=paid-${encoding}&id=${id}`)]
        for (const { text } of told) {
          assert.match(text, /ann.+hidden.+hidden.+tea/)
          assert.doesNotMatch(text, /4711/)
        }
        const { waits } = JSON.parse((await ask(`${list}&search=4711`)).text) as JobsView
        assert.deepEqual(waits, [])
        assert.equal((await ask(`${url}?ask=data&path=/config`)).status, 403)
      }
      assert.throws(() => operatorPage(coord, { values: { without: 'card' } as never }), /a list of names/)
    })

    it("hides the credentials in a service's URL together with the values", async () => {
      await using _ = await coord.services.register('cache', { url: 'https://app:hunter2@cache.invalid:6380' })
      const { text } = await ask(`${await served('look', { values: false })}?ask=work`)
      assert.match(text, /https:\/\/cache\.invalid:6380/)
      assert.doesNotMatch(text, /hunter2/)
    })

    it('hides a binary job value only if it has fields to redact', async () => {
      const valueEncoding = { name: 'v8', encode: serialize, decode: deserialize }
      const { id } = await coord.namespace('/', { valueEncoding }).jobs('paid-v8').submit({ card: '4711' })
      const hex = Buffer.from('4711').toString('hex')
      for (const [without, isShown] of [
        [['card'], false],
        [[], true],
      ] as const) {
        const url = await served('look', { values: { without } })
        for (const query of ['ask=jobs', `ask=job&id=${id}`, `ask=jobs&search=${hex}`])
          assert.equal((await ask(`${url}?name=paid-v8&${query}`)).text.includes(hex), isShown, query)
      }
    })

    it('serves a complete snapshot for download', async () => {
      const { status, headers, text } = await ask(`${await served('change')}?do=snapshot`, change({}))
      assert.equal(status, 200)
      assert.equal(Number(headers['content-length']), text.length)
      assert.ok(text.includes('/config'))
    })

    it('rejects an invalid request with a descriptive error', async () => {
      const url = await served('change')
      const wrong: readonly (readonly [string, Asked, number, RegExp])[] = [
        ['explode', change({}), 404, /unknown change "explode"/],
        ['constructor', change({}), 404, /unknown change/],
        ['set', { ...change({}), body: '{' }, 400, /not JSON/],
        ['set', { ...change({}), body: '3' }, 400, /must be a JSON object/],
        ['set', change({ version: 0, text: '' }), 400, /path in the request body must be a non-empty string/],
        ['set', change({ path: '/config', version: 0, hex: 'xyz' }), 400, /pairs of hexadecimal digits/],
        ['set', change({ path: 'config', version: 0, text: '' }), 400, /must start with a slash/],
        ['transfer', change({ name: 'orders-9' }), 400, /orders-9/],
      ]
      for (const [name, asked, status, text] of wrong) {
        const answer = await ask(`${url}?do=${name}`, asked)
        assert.deepEqual([name, answer.status], [name, status], answer.text)
        assert.match(messageOf(answer), text)
      }
    })
  })

  describe("the dashboard's read API", () => {
    it('uses only relative URLs, and sets a CSP that blocks other origins', async () => {
      const { status, headers, text } = await ask(await served('look'))
      assert.equal(status, 200)
      assert.match(String(headers['content-security-policy']), /^default-src 'self';/)
      assert.equal(headers['x-content-type-options'], 'nosniff')
      const addresses = [...text.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, address]) => address)
      assert.deepEqual(addresses, ['?file=icon.svg', '?file=page.css', '?file=page.js'])
    })

    it('serves node data as an attachment, with its version in a header', async () => {
      await coord.create('/script', '<script>alert(1)</script>')
      const { headers, text } = await ask(`${await served('look')}?ask=data&path=/script`)
      assert.equal(text, '<script>alert(1)</script>')
      assert.equal(headers['content-type'], 'application/octet-stream')
      assert.equal(headers['content-disposition'], 'attachment')
      assert.equal(headers['x-version'], '0')
    })

    it('omits node data when the values option is false', async () => {
      const url = await served('change', { values: false })
      const { text } = await ask(`${url}?ask=node&path=/config`)
      assert.equal('data' in (JSON.parse(text) as object), false)
      await coord.services.register('api', { url: 'http://10.0.0.5:80', meta: { key: 'a secret' } })
      const { services } = JSON.parse((await ask(`${url}?ask=work`)).text) as WorkList
      assert.deepEqual(
        services[0]?.instances.map((one) => [one.url, one.meta]),
        [['http://10.0.0.5:80', undefined]],
      )
      for (const question of ['data', 'history'])
        assert.equal((await ask(`${url}?ask=${question}&path=/config`)).status, 403, question)
      for (const [name, body] of [
        ['set', { path: '/config', version: 0, text: 'x' }],
        ['revert', { path: '/config', number: 1 }],
        ['work', { path: '/config', action: 'rollBack', id: '1' }],
        ['snapshot', {}],
      ] as const)
        assert.equal((await ask(`${url}?do=${name}`, change(body))).status, 403, name)
    })

    it('responds with an error status to an invalid query', async () => {
      const url = await served('look')
      const wrong: readonly (readonly [string, number])[] = [
        ['?ask=everything', 404],
        ['?ask=toString', 404],
        ['?file=constructor', 404],
        ['?ask=node', 400],
        ['?ask=children&path=/&limit=many', 400],
        ['?ask=node&path=/none', 404],
      ]
      for (const [query, status] of wrong) assert.equal((await ask(url + query)).status, status, query)
      assert.equal((await ask(url, { method: 'PUT' })).status, 405)
    })
  })

  it('shares a tree traversal among concurrent requests, but never returns node data from a handler with values: false', async () => {
    const asked: string[] = []
    let [visitors, end] = [0, (_work: object): void => {}]
    const walk = new Promise<object>((resolve) => {
      end = resolve
    })
    const answer = (question: string): Promise<object> => {
      if (question === 'overview') return Promise.resolve({ lastZxid: '1' })
      asked.push(question)
      return walk
    }
    const watched = {
      exportSnapshot: () => {},
      operatorChannel: { request: answer, clock: new SystemClock() },
    } as unknown as Coord
    const authorize = (): OperatorAccess => {
      visitors += 1
      return visitors % 2 === 0 ? 'look' : 'change'
    }
    const urls = await Promise.all([true, false].map((values) => serve(operatorPage(watched, { values, authorize }))))
    const answers = Promise.all(urls.flatMap((url) => Array.from({ length: 10 }, () => ask(`${url}?ask=work`))))
    await until('all have asked', () => visitors === 20)
    end({ services: [{ instances: [{ id: 'a', meta: 'a secret' }] }] })
    const texts = (await answers).map(({ text }) => text)
    assert.deepEqual(asked, ['work', 'work'])
    assert.deepEqual(
      texts.map((text) => text.includes('a secret')),
      Array.from({ length: 20 }, (_, index) => index < 10),
    )
  })

  it('masks the password hashes in ACLs at every access level', async () => {
    const id = digestId('ann', 'password')
    await coord.create('/of-ann', undefined, { acl: [{ scheme: 'digest', id, permissions: 'cdrwa' }] })
    for (const access of ['look', 'change'] as const) {
      await using page = await serveOperatorPage(coord, { port: 0, authorize: () => access })
      const { text } = await ask(`${page.url}?ask=node&path=/of-ann`)
      assert.match(text, /"id":"ann:x"/)
      assert.ok(!text.includes(id))
    }
  })

  describe('serveOperatorPage on a dedicated port', () => {
    it('grants read-only access to local users by default', async () => {
      await using page = await serveOperatorPage(coord, { port: 0 })
      const overview = `${page.url}?ask=overview`
      assert.match((await ask(overview)).text, /"access":"look"/)
      const statuses = await Promise.all(
        [`localhost:${page.port}`, 'coord.localhost', '[::1]:80', 'coord.example', '10.0.0.5', '127.0.0.1.example'].map(
          async (host) => (await ask(overview, { headers: { host } })).status,
        ),
      )
      assert.deepEqual(statuses, [200, 200, 200, 421, 421, 421])
      assert.equal((await ask(`${page.url}favicon.ico`)).status, 404)
      assert.equal((await ask(`${page.url}?do=snapshot`, change({}))).status, 403)
    })

    it('requires authorize on a non-loopback address', async () => {
      await assert.rejects(serveOperatorPage(coord, { port: 0, host: '0.0.0.0' }), /requires the authorize option/)
    })

    it('fails with COORD_ADDRESS_IN_USE if the port is taken', async () => {
      await using page = await serveOperatorPage(coord, { port: 0 })
      await rejectsWith('COORD_ADDRESS_IN_USE', serveOperatorPage(coord, { port: page.port }))
    })

    it('closes when the coord instance closes', async () => {
      const other = await joinEnsemble()
      const { url } = await serveOperatorPage(other, { port: 0 })
      await other.close()
      await assert.rejects(ask(url), /ECONNREFUSED|ECONNRESET|socket hang up/)
    })
  })
})
