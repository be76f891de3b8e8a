/**
 * Repeatedly replaces the three processes of a web application under load: with plain signals behind a proxy that
 * retries on the next process, with a kubelet's shutdown sequence, and with PM2. No request may be lost, no job or
 * schedule firing may run twice, and the lock must never have two holders.
 *
 * `ROUNDS=10 npm run test:package -- rolling-deploys` runs ten deploys in a row.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../integration/sockets/fixture.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installPacked } from '../../support/install.ts'

const rounds = Number(process.env['ROUNDS'] ?? 1)
const size = 3
const clients = 4
const patienceMs = 120_000

interface Event {
  readonly at: number
  readonly pid: number
  readonly request?: string
  readonly job?: string
  readonly is?: 'begun' | 'done'
  readonly firing?: number
  readonly lock?: 'taken' | 'given'
  readonly failure?: string
}

/** The application's folder and its event log, which every kind of deploy uses. */
class Application {
  readonly folder: string
  readonly #directory: string
  readonly env: NodeJS.ProcessEnv

  constructor(folder: string, ports: readonly number[]) {
    this.folder = folder
    this.#directory = mkdtempSync(join(tmpdir(), 'embedded-coord-deploys-'))
    mkdirSync(join(this.#directory, 'stores'))
    writeFileSync(this.#events, '')
    this.env = {
      ...process.env,
      EVENTS: this.#events,
      DIRECTORY: join(this.#directory, 'stores'),
      PORTS: ports.join(),
    }
  }

  get #events(): string {
    return join(this.#directory, 'events')
  }

  get events(): readonly Event[] {
    const lines = readFileSync(this.#events, 'utf8').split('\n').filter(Boolean)
    return lines.map((line) => JSON.parse(line) as Event).sort((a, b) => a.at - b.at)
  }

  dispose(): void {
    rmSync(this.#directory, { recursive: true, force: true })
  }
}

/** Sends a request and resolves with its HTTP status. Rejects if there is no response. */
function ask(port: number, path: string): Promise<number> {
  return new Promise((resolve, reject) => {
    get({ host: '127.0.0.1', port, path, agent: false }, (response) => {
      response.resume().once('end', () => resolve(response.statusCode ?? 0))
      response.once('error', reject)
    }).once('error', reject)
  })
}

/**
 * Retries a request whose connection closed without a response. Like nginx, it assumes that the request was not
 * processed, and `check` verifies that assumption.
 */
async function askAgain(path: string, port: () => number): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask(port(), path)
    } catch (error) {
      if (attempt === 2 * size) throw error
    }
  }
}

/** Polls the readiness probe, slowly enough not to add load. */
async function untilReady(port: number): Promise<void> {
  const isReady = async (): Promise<boolean> => {
    const status = await ask(port, '/ready').catch(() => 0)
    if (status !== 200) await sleep(200)
    return status === 200
  }
  await until(`the application at ${port} is ready`, isReady, patienceMs)
}

/** A load generator whose clients each send requests sequentially. */
class Load {
  readonly sent: string[] = []
  longestPauseMs = 0
  readonly #send: (path: string) => Promise<number>
  readonly #working: Promise<unknown>
  #isOver = false
  #lastAt = performance.now()

  constructor(send: (path: string) => Promise<number>) {
    this.#send = send
    this.#working = Promise.all(Array.from({ length: clients }, (_, client) => this.#run(client)))
  }

  async end(): Promise<void> {
    this.#isOver = true
    await this.#working
  }

  async #run(client: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      const path = `/${client}-${count}`
      this.sent.push(path)
      assert.equal(await this.#send(path), 200, path)
      const now = performance.now()
      this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#lastAt)
      this.#lastAt = now
      // Limit the request rate so that two processes can keep up with the jobs.
      await sleep(150)
    }
  }
}

/** Asserts that each expected event happened exactly once. */
function assertOnce(
  what: string,
  happened: readonly unknown[],
  expected: readonly unknown[] = [...new Set(happened)],
): void {
  const counts = new Map<unknown, number>(expected.map((one) => [one, 0]))
  for (const one of happened) counts.set(one, (counts.get(one) ?? 0) + 1)
  assert.deepEqual(
    [...counts].filter(([, count]) => count !== 1),
    [],
    `${what}, and how often`,
  )
}

async function check(app: Application, load: Load): Promise<void> {
  const areDone = async (): Promise<boolean> => {
    await sleep(200)
    return app.events.filter(({ is }) => is === 'done').length >= load.sent.length
  }
  await until('all jobs are done', areDone, patienceMs)
  const { events } = app
  const of = <K extends keyof Event>(name: K): Event[K][] =>
    events.flatMap((event) => (event[name] === undefined ? [] : [event[name]]))
  assert.deepEqual(of('failure'), [])
  assertOnce('requests that reached a process', of('request'), load.sent)
  for (const phase of ['begun', 'done'])
    assertOnce(
      `jobs ${phase}`,
      events.filter(({ is }) => is === phase).map(({ job }) => job),
      load.sent,
    )
  assertOnce('firings', of('firing'))
  const holders = events.filter(({ lock }) => lock !== undefined)
  for (const [index, { lock, pid }] of holders.entries()) {
    const isRight = index % 2 === 0 ? lock === 'taken' : lock === 'given' && pid === holders[index - 1]?.pid
    assert.ok(isRight, `two holders: ${JSON.stringify(holders.slice(Math.max(0, index - 2), index + 2))}`)
  }
  const pause = Math.round(load.longestPauseMs)
  console.log(
    `      ${load.sent.length} requests, ${holders.length / 2} locks, ${of('firing').length} firings; the longest pause ${pause} ms`,
  )
}

/** Application processes that the test starts and stops directly, without a process manager. */
class Processes {
  readonly webPorts: readonly number[]
  readonly #app: Application
  readonly #running: ChildProcess[] = []

  constructor(app: Application, webPorts: readonly number[]) {
    this.#app = app
    this.webPorts = webPorts
  }

  async startAll(): Promise<void> {
    await Promise.all(this.webPorts.map((_, index) => this.start(index)))
  }

  /** Starts a process and resolves when it is ready. */
  async start(index: number): Promise<void> {
    const port = this.webPorts[index] as number
    const env = { ...this.#app.env, NODE_APP_INSTANCE: `${index}`, WEB_PORT: `${port}` }
    this.#running[index] = spawn(process.execPath, ['deployed.mjs'], { cwd: this.#app.folder, env, stdio: 'inherit' })
    await untilReady(port)
  }

  async stop(index: number): Promise<void> {
    const child = this.#running[index] as ChildProcess
    child.kill('SIGTERM')
    const [code] = (await once(child, 'exit')) as [number | null]
    assert.equal(code, 0)
  }

  kill(): void {
    for (const child of this.#running) child.kill('SIGKILL')
  }
}

describe(`a web application during ${rounds} rolling deploys under load`, function () {
  this.timeout(this.timeout() + rounds * 120_000)
  let folder = ''
  let app: Application
  let ports: number[]

  before(() => {
    folder = installPacked('pm2@7.0.4')
    copyFileSync('test/package/frameworks/deployed.mjs', join(folder, 'deployed.mjs'))
  })
  after(() => rmSync(folder, { recursive: true, force: true }))
  beforeEach(async () => {
    ports = await freePorts(2 * size)
    app = new Application(folder, ports.slice(0, size))
  })
  afterEach(() => app.dispose())

  it('does not lose or duplicate work when processes are stopped with signals', async () => {
    const processes = new Processes(app, ports.slice(size))
    const { webPorts } = processes
    let turn = 0
    const send = (path: string): Promise<number> =>
      askAgain(path, () => {
        turn += 1
        return webPorts[turn % size] as number
      })
    try {
      await processes.startAll()
      const load = new Load(send)
      for (let round = 0; round < rounds; round++) {
        for (const index of webPorts.keys()) {
          await processes.stop(index)
          await processes.start(index)
        }
      }
      await load.end()
      await check(app, load)
    } finally {
      processes.kill()
    }
  })

  it("does not lose or duplicate work with Kubernetes' pod shutdown sequence", async () => {
    const processes = new Processes(app, ports.slice(size))
    const endpoints = new Set(processes.webPorts)
    let turn = 0
    const inFlight = new Set<Promise<number>>()
    const send = (path: string): Promise<number> => {
      turn += 1
      const response = ask([...endpoints][turn % endpoints.size] as number, path)
      inFlight.add(response)
      return response.finally(() => inFlight.delete(response))
    }
    try {
      await processes.startAll()
      const load = new Load(send)
      for (let round = 0; round < rounds; round++) {
        for (const [index, port] of processes.webPorts.entries()) {
          // In Kubernetes, the endpoint is removed only after the pod has started terminating.
          const removed = sleep(1000).then(() => endpoints.delete(port))
          assert.equal(await ask(port, '/can-stop?wait=20'), 200)
          // A pod keeps listening for a fixed time, until no more requests are routed to it. The test waits for that
          // condition instead, because a stalled machine can exceed any fixed time.
          await removed
          await Promise.allSettled(inFlight)
          await processes.stop(index)
          await processes.start(index)
          endpoints.add(port)
        }
      }
      await load.end()
      await check(app, load)
    } finally {
      processes.kill()
    }
  })

  it('does not lose or duplicate work when PM2 reloads the processes', async () => {
    const webPort = ports[size] as number
    const home = mkdtempSync(join(tmpdir(), 'pm2-'))
    const env = {
      ...app.env,
      PM2_HOME: home,
      PM2_DISCRETE_MODE: '1',
      WEB_PORT: `${webPort}`,
      SHARE: join(home, 'coord'),
    }
    const pm2 = (...args: string[]): void => {
      execFileSync(join(folder, 'node_modules/.bin/pm2'), args, {
        cwd: folder,
        env,
        stdio: 'pipe',
        timeout: patienceMs,
      })
    }
    try {
      // By default, PM2 stops the old process after 3 s even if the new process is not listening yet.
      pm2('start', 'deployed.mjs', '-i', `${size}`, '--kill-timeout', '20000', '--listen-timeout', `${patienceMs}`)
      await untilReady(webPort)
      const load = new Load((path) => ask(webPort, path))
      for (let round = 0; round < rounds; round++) {
        const reloading = spawn(join(folder, 'node_modules/.bin/pm2'), ['reload', 'all'], {
          cwd: folder,
          env,
          stdio: 'ignore',
        })
        await once(reloading, 'exit')
      }
      await load.end()
      await check(app, load)
    } finally {
      pm2('kill')
      rmSync(home, { recursive: true, force: true })
    }
  })
})
