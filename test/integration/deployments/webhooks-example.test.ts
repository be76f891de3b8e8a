/** Runs examples/webhooks with real processes, against endpoints that fail, throttle and hang. */
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { promisify } from 'node:util'
import { Children, isRunning, kill, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn } from '../../support/loopback.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

const program = 'examples/webhooks/service.ts'
const limitMs = 240_000
const secret = 'a-secret'

interface Arrival {
  readonly entity: string
  readonly number: number
  /** When the request arrived, and when its run started. */
  readonly at: number
  readonly startedAt: number
  readonly isSigned: boolean
  /** Undefined if the endpoint has not answered. */
  readonly status: number | undefined
}

/** Returns the status for an endpoint's request with this index, or undefined to hang. */
type Behaviour = (index: number, entity: string) => number | undefined

/** The service's processes, and the tenants' endpoints. */
class Scene implements AsyncDisposable {
  readonly behaviours: Record<string, Behaviour> = {}
  readonly processes: ChildProcess[] = []
  readonly #arrivals = new Map<string, Arrival[]>()
  readonly #folder = new TempFolder()
  readonly #children = new Children()
  readonly #outputs: (() => string)[] = []
  readonly #receiver = createServer((request, response) => {
    let body = ''
    request.setEncoding('utf8').on('data', (part: string) => (body += part))
    request.on('end', () => this.#receive((request.url as string).slice(1), request.headers, body, response))
  })
  #ports: readonly (readonly [http: number, member: number])[] = []
  #receiverPort = 0
  #env: NodeJS.ProcessEnv = {}
  #turn = 0

  async start(count: number, timeoutMs: number): Promise<void> {
    const [http, members] = [await freePorts(count), await freePorts(count)]
    this.#ports = http.map((port, index) => [port, members[index] as number])
    this.#env = { COORD_PEERS: members.map((port) => `ws://127.0.0.1:${port}`).join(), TIMEOUT_MS: `${timeoutMs}` }
    this.#receiverPort = await listenOn(this.#receiver)
    await Promise.all(http.map((_, index) => this.startProcess(index)))
  }

  async startProcess(index: number): Promise<void> {
    const [port, member] = this.#ports[index] ?? []
    const own = { PORT: `${port}`, COORD_PORT: `${member}` }
    const env = { ...process.env, ...this.#env, ...own }
    const child = this.#children.add(
      spawn(process.execPath, ['--import', 'tsx', program, this.#folder.at(`${index}`)], { env }),
    )
    const output = outputOf(child)
    this.processes[index] = child
    this.#outputs.push(output)
    await this.until(`process ${index} accepts events`, () => {
      assert.ok(isRunning(child), `process ${index} has exited`)
      return output().includes('accepting events')
    })
  }

  /** Asks the CLI which process leads the ensemble. */
  findLeader(): Promise<number> {
    return this.until('a leader', async () => {
      const peers = this.#env['COORD_PEERS'] as string
      const args = ['--import', 'tsx', 'adapters/cli/main.ts', 'status', '--peers', peers, '--json']
      const { stdout } = await promisify(execFile)(process.execPath, args).catch((error: { stdout: string }) => error)
      const { leader } = JSON.parse(stdout || '{}') as { leader?: string }
      const index = this.#ports.findIndex(([, member]) => leader === `webhooks-${member}`)
      return index >= 0 && index
    })
  }

  /** Sends a request to the processes in turn, until one of them answers with another status than 503. */
  request(method: string, path: string, fields?: unknown): Promise<{ status: number; body: unknown }> {
    return this.until(`an answer to ${method} ${path}`, async () => {
      const [port] = this.#ports[this.#turn++ % this.#ports.length] ?? []
      try {
        const body = fields === undefined ? null : JSON.stringify(fields)
        const response = await fetch(`http://127.0.0.1:${port}/endpoints/${path}`, { method, body })
        const answer = { status: response.status, body: await response.json() }
        return answer.status !== 503 && answer
      } catch {
        // The process was killed.
        return false
      }
    })
  }

  async ask(method: string, path: string, fields?: unknown): Promise<unknown> {
    const { status, body } = await this.request(method, path, fields)
    assert.equal(status, 200, JSON.stringify(body))
    return body
  }

  async register(endpoint: string, behaviour: Behaviour, perSecond = 1000): Promise<void> {
    this.behaviours[endpoint] = behaviour
    await this.ask('PUT', endpoint, { url: `http://127.0.0.1:${this.#receiverPort}/${endpoint}`, secret, perSecond })
  }

  /** Sends the events `from` to `to` of each entity. The entities' requests are concurrent. */
  async send(endpoint: string, entities: number, from: number, to: number): Promise<void> {
    const sendAll = async (entity: string): Promise<void> => {
      for (let number = from; number <= to; number += 1)
        await this.ask('POST', `${endpoint}/events`, { id: `${entity}-${number}`, entity, number })
    }
    await Promise.all(Array.from({ length: entities }, (_, index) => sendAll(`e${index}`)))
  }

  arrivalsAt(endpoint: string): readonly Arrival[] {
    return this.#arrivals.get(endpoint) ?? []
  }

  /** Counts the distinct events that an endpoint has accepted. Fails if one has arrived out of order. */
  countAccepted(endpoint: string): number {
    const last = new Map<string, number>()
    for (const { entity, number, status, isSigned } of this.arrivalsAt(endpoint)) {
      const previous = last.get(entity) ?? 0
      // An accepted event is sent again if its process dies before recording that.
      assert.ok(
        number === previous + 1 || number === previous,
        `${endpoint}: ${entity} has ${number} after ${previous}`,
      )
      assert.ok(isSigned)
      if (status === 200) last.set(entity, number)
    }
    return [...last.values()].reduce((sum, number) => sum + number, 0)
  }

  untilAccepted(endpoint: string, count: number): Promise<true> {
    return this.until(`${count} events at ${endpoint}`, () => this.countAccepted(endpoint) >= count)
  }

  async until<T>(what: string, look: () => T | false | Promise<T | false>): Promise<T> {
    try {
      return await until(what, look, limitMs, 20)
    } catch (error) {
      throw new Error([String(error), ...this.#outputs.map((output) => output().slice(-2000))].join('\n'), {
        cause: error,
      })
    }
  }

  #receive(endpoint: string, headers: NodeJS.Dict<unknown>, body: string, response: ServerResponse): void {
    const { entity, number } = JSON.parse(body) as Arrival
    const { 'event-id': id, timestamp, signature } = headers as NodeJS.Dict<string>
    const isSigned = signature === createHmac('sha256', secret).update(`${id}.${timestamp}.${body}`).digest('base64')
    const arrivals = this.#arrivals.get(endpoint) ?? []
    const status = this.behaviours[endpoint]?.(arrivals.length, entity)
    arrivals.push({ entity, number, at: Date.now(), startedAt: Number(timestamp), isSigned, status })
    this.#arrivals.set(endpoint, arrivals)
    if (status !== undefined) response.writeHead(status, { 'retry-after': '1' }).end()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#children[Symbol.asyncDispose]()
    this.#receiver.close().closeAllConnections()
    this.#folder[Symbol.dispose]()
  }
}

/** The number of starts that must be left out so that no second has more than `limit`. */
function countExcess(starts: readonly number[], limit: number): number {
  const kept: number[] = []
  // Both the timestamps and the ensemble's clock are rounded to milliseconds.
  for (const at of starts.toSorted((a, b) => a - b)) if (at - (kept.at(-limit) ?? 0) >= 998) kept.push(at)
  return starts.length - kept.length
}

describe('examples/webhooks', () => {
  it('has fewer than 200 lines', () => {
    assert.ok(readFileSync(program, 'utf8').split('\n').length < 200)
  })

  it('delivers every event in order and at its rate while the leader and other processes are killed', async () => {
    await using scene = new Scene()
    await scene.start(3, 3000)
    const [entities, perRound, perSecond] = [3, 10, 5]
    await scene.register('healthy', () => 200)
    await scene.register('failing', (index) => (index % 11 === 2 ? 500 : 200))
    await scene.register('throttling', (index) => (index % 20 === 5 ? 429 : 200))
    await scene.register('hanging', (index) => (index % 25 === 7 ? undefined : 200))
    await scene.register('limited', () => 200, perSecond)
    const living = Object.keys(scene.behaviours)
    await scene.register('dead', () => undefined)

    const began = Date.now()
    const victims = ['leader', 'follower', 'leader']
    for (const [round, victim] of victims.entries()) {
      const index = ((await scene.findLeader()) + (victim === 'leader' ? 0 : 1)) % 3
      const sent = [...living, 'dead'].map((endpoint) =>
        scene.send(endpoint, entities, round * perRound + 1, (round + 1) * perRound),
      )
      const crash = async (): Promise<void> => {
        await scene.untilAccepted('healthy', (round * perRound + 2) * entities)
        await kill(scene.processes[index] as ChildProcess)
      }
      await Promise.all([...sent, crash()])
      await scene.startProcess(index)
    }
    const total = victims.length * perRound * entities
    for (const endpoint of living) await scene.untilAccepted(endpoint, total)

    assert.equal(scene.countAccepted('dead'), 0)
    scene.behaviours['dead'] = () => 200
    await scene.untilAccepted('dead', total)
    for (const endpoint of [...living, 'dead']) assert.equal(scene.countAccepted(endpoint), total)

    const limited = scene.arrivalsAt('limited')
    // A delay can bring arrivals closer together, but none can be early.
    for (const [index, { at }] of limited.entries()) assert.ok(at - began >= Math.floor(index / perSecond) * 998)
    // A job whose process was killed starts again one round trip after it is counted.
    const starts = limited.map(({ startedAt }) => startedAt)
    assert.ok(countExcess(starts, perSecond) <= victims.length * entities, starts.map((at) => at - began).join())
  })

  it('serves the other endpoints while one hangs forever, and operates each endpoint alone', async () => {
    await using scene = new Scene()
    await scene.start(1, 3_600_000)
    // The dead endpoint has more entities than the process has slots.
    await scene.register('dead', () => undefined)
    await scene.send('dead', 60, 1, 1)
    await scene.register('shop', (_, entity) => (entity === 'e0' ? 410 : 200))
    await scene.send('shop', 2, 1, 3)
    await scene.untilAccepted('shop', 3)
    await scene.until('requests to the dead endpoint', () => scene.arrivalsAt('dead').length >= 4)
    const failed = await scene.until('a dead letter', async () => {
      const listed = (await scene.ask('GET', 'shop/failed')) as unknown[]
      return listed.length > 0 && listed
    })
    assert.deepEqual(failed, [{ id: 'e0-1', entity: 'e0', error: 'Error: status 410' }])

    await scene.ask('POST', 'shop/pause')
    await scene.register('shop', () => 200)
    assert.deepEqual(await scene.ask('POST', 'shop/retry'), { retried: 1 })
    await scene.register('busy', (index) => (index === 0 ? 429 : 200))
    await scene.send('busy', 1, 1, 1)
    await scene.untilAccepted('busy', 1)
    const [rejected, accepted] = scene.arrivalsAt('busy') as [Arrival, Arrival]
    assert.ok(accepted.at - rejected.at >= 998, 'the service obeys Retry-After')
    assert.equal(scene.countAccepted('shop'), 3)
    await scene.ask('POST', 'shop/resume')
    await scene.untilAccepted('shop', 6)

    assert.deepEqual(await scene.ask('POST', 'shop/events', { id: 'e1-1', entity: 'e1' }), { isNew: false })
    assert.equal((await scene.request('POST', 'shop/events', { id: 'e1-9' })).status, 400)
    assert.equal((await scene.request('PUT', 'shop', { url: 'http://127.0.0.1', secret, perSecond: 0 })).status, 400)
    assert.equal((await scene.request('POST', 'unknown/events', { id: '1', entity: 'e1' })).status, 404)

    assert.equal(scene.arrivalsAt('dead').length, 4)
    assert.deepEqual(await scene.ask('POST', 'dead/cancel'), { cancelled: 60 })
    const [child] = scene.processes as [ChildProcess]
    child.kill('SIGTERM')
    assert.deepEqual(await once(child, 'exit'), [0, null])
  })
})
