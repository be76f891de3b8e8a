import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { request } from 'node:http'
import { joinEnsemble } from 'embedded-coord'
import { built } from '../../support/bundle.ts'
import { startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'

const script = await built('test/integration/processes/web-app.ts')

type Outcome = { readonly written: string } | 'refused' | { readonly unanswered: string }

function send(port: number, id: string): Promise<Outcome> {
  return new Promise((resolve) => {
    const headers = { 'request-id': id }
    const asked = request({ host: '127.0.0.1', port, agent: false, method: 'POST', headers }, (response) => {
      let text = ''
      response.setEncoding('utf8').on('data', (part: string) => (text += part))
      response.on('error', (error) => resolve({ unanswered: `${error}` }))
      response.on('end', () => {
        if (response.statusCode === 503) resolve('refused')
        else resolve(response.statusCode === 200 ? { written: text } : { unanswered: `${response.statusCode} ${text}` })
      })
    })
    asked.on('error', (error: NodeJS.ErrnoException) =>
      resolve(error.syscall === 'connect' ? 'refused' : { unanswered: `${error}` }),
    )
    asked.end()
  })
}

/** Simulates clients behind a load balancer, which tries the next process when a request is rejected. */
class Load {
  readonly written: string[] = []
  /** The error of each unanswered request, by request id. */
  readonly unanswered = new Map<string, string>()
  readonly #ports: readonly number[]
  #clients: readonly Promise<void>[] = []
  #isOver = false

  constructor(ports: readonly number[]) {
    this.#ports = ports
  }

  start(): void {
    this.#clients = [0, 1, 2, 3].map((first) => this.#run(first))
  }

  async end(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#clients)
  }

  async #run(first: number): Promise<void> {
    for (let next = first; !this.#isOver; next += 1) {
      const id = `${first}-${next}`
      const outcome = await send(this.#ports[next % this.#ports.length] as number, id)
      if (outcome === 'refused') continue
      if ('written' in outcome) this.written.push(outcome.written)
      else this.unanswered.set(id, outcome.unanswered)
    }
  }
}

describe('a rolling restart of three web applications under load', () => {
  for (const order of ['server-first', 'coord-first']) {
    it(`loses no requests when the shutdown order is "${order.replace('-', ' ')}"`, async () => {
      const ports = await freePorts(3)
      const start = (port: number): ChildProcess => startProgram(script, [order, `${port}`, ports.join()])
      const apps = ports.map(start)
      const load = new Load(ports)
      const reached = new Set<string>()
      try {
        await Promise.all(apps.map((app) => once(app, 'message')))
        load.start()
        for (const [index, port] of ports.entries()) {
          const app = apps[index] as ChildProcess
          const ended = Promise.all([once(app, 'message'), once(app, 'exit')])
          app.kill('SIGTERM')
          const [[received], [code]] = await ended
          assert.equal(code, 0)
          for (const id of received) reached.add(id)
          apps[index] = start(port)
          await once(apps[index], 'message')
        }
        await load.end()
        // A closing server resets unaccepted connections: their requests never reached the application.
        assert.deepEqual(
          [...load.unanswered].filter(([id]) => reached.has(id)),
          [],
        )
        assert.ok(load.written.length > 100, `${load.written.length} requests`)

        const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
        const options = {
          listen: { port: 0 },
          peers,
          role: 'observer',
          secret: 'a secret that is only for this test',
        } as const
        await using observer = await joinEnsemble(options)
        const { children } = await observer.getChildren('/orders', { consistency: 'linearizable' })
        assert.deepEqual(children.map((name) => `/orders/${name}`).sort(), load.written.sort())
      } finally {
        await load.end()
        for (const app of apps) app.kill('SIGKILL')
      }
    })
  }
})
