/** The keep-alive connections of a reverse proxy, which a server must end when it shuts down. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { finished } from 'node:stream/promises'
import { accepts } from '../../interop/ecosystem/program.ts'
import { until } from '../../support/until.ts'
import type { ExampleRequest } from './serving-examples.ts'

interface Shutdown {
  /** Sends the signal, and waits for the server's exit. */
  readonly stop: () => Promise<unknown>
  /** Called once the server has stopped listening, while both requests are still open. */
  readonly whileClosing?: () => void
}

async function statusOf(response: Promise<unknown[]>): Promise<number> {
  const [message] = (await response) as [IncomingMessage]
  await finished(message.resume())
  return message.statusCode ?? 0
}

/**
 * Opens a request on each of two connections, and stops the server. Both requests finish after the server has stopped
 * listening. One connection then stays idle, and the other sends further requests for as long as the server answers.
 */
export async function stopBehindProxy(
  port: number,
  [method, path, body = {}]: ExampleRequest,
  { stop, whileClosing }: Shutdown,
): Promise<void> {
  const text = JSON.stringify(body)
  const [idle, busy] = [new Agent({ keepAlive: true }), new Agent({ keepAlive: true, maxSockets: 1 })]
  using _agents = { [Symbol.dispose]: () => [idle.destroy(), busy.destroy()] }
  // Node's agent would close an idle connection itself if the server has announced a short timeout. A proxy does not.
  for (const agent of [idle, busy]) Object.assign(agent, { keepSocketAlive: () => true })
  const begin = (agent: Agent, headers = {}): ClientRequest =>
    request({ host: '127.0.0.1', port, method, path, agent, headers: { ...headers, 'content-length': text.length } })

  // The server has begun a request when it asks for the body.
  const open = [idle, busy].map((agent) => begin(agent, { expect: '100-continue' }))
  const answered = Promise.all(open.map((each) => statusOf(once(each, 'response'))))
  await Promise.all(open.map((each) => once(each, 'continue')))

  async function finishRequests(): Promise<void> {
    await until('the server stops listening', async () => !(await accepts(port)))
    whileClosing?.()
    for (const each of open) each.end(text)
    for (const status of await answered) assert.ok(status < 300, `an open request got the status ${status}`)
    while (await statusOf(once(begin(busy).end(text), 'response')).catch(() => false));
  }
  await Promise.all([stop(), answered, finishRequests()])
}
