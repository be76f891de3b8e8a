/** A minimal JSON-over-HTTP server for this example. */
import { createServer, type IncomingMessage, type Server } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { CoordError } from 'embedded-coord'

/** A route's response: the HTTP status and a body to send as JSON. */
export type Answer = readonly [status: number, body: unknown]

/** Route handlers by method and path, such as `GET /status`. A handler receives the parsed request body. */
export type Routes = Readonly<Record<string, (body: unknown) => Promise<Answer>>>

/** A client error, reported as HTTP 400. */
export class BadRequest extends Error {}

/** Creates a server that calls `routes` for each request, so it can listen and return 503 before the routes exist. */
export function jsonServer(routes: () => Routes | undefined): Server {
  const server = createServer((request, response) => {
    void answer(routes(), request).then(([status, body]) => {
      // During shutdown, prevent the client from reusing this connection.
      const connection = server.listening ? 'keep-alive' : 'close'
      response.writeHead(status, { 'content-type': 'application/json', connection })
      response.end(`${JSON.stringify(body)}\n`)
    })
  })
  return server
}

/** Stops accepting connections, and gives the open requests some time to finish. */
export async function closeServer(server: Server): Promise<void> {
  await Promise.race([new Promise((resolve) => server.close(resolve)), sleep(2000, undefined, { ref: false })])
}

async function answer(routes: Routes | undefined, request: IncomingMessage): Promise<Answer> {
  if (routes === undefined) return [503, { error: 'joining the ensemble' }]
  const name = `${request.method} ${request.url}`
  const route = Object.hasOwn(routes, name) ? routes[name] : undefined
  if (route === undefined) return [404, { error: `${name} is not one of ${Object.keys(routes).join(', ')}` }]
  try {
    return await route(await readJson(request))
  } catch (error) {
    if (error instanceof BadRequest) return [400, { error: error.message }]
    // There is no quorum, or the outcome is unknown. The client may retry at any process.
    if (error instanceof CoordError) return [503, { error: error.message, code: error.code }]
    console.error(error)
    return [500, { error: 'internal server error' }]
  }
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  let text = ''
  for await (const chunk of request.setEncoding('utf8')) text += chunk
  try {
    return text === '' ? undefined : JSON.parse(text)
  } catch {
    throw new BadRequest('the body is not valid JSON')
  }
}
