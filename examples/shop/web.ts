/** The shop's web server. One process listens on the port, and another takes over when that process dies. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Coord } from 'embedded-coord'
import type { Jobs } from 'embedded-coord/recipes'
import type { Mail } from './shop.ts'

interface Shop {
  readonly port: number
  readonly mails: Jobs<Mail>
  readonly processes: () => readonly number[]
  readonly stopping: AbortSignal
}

/** The shop's page, which shows new orders live in every browser. */
const page = `<!doctype html><title>Shop</title><h1>Shop</h1>
<button onclick="fetch('/orders?customer=ann&product=tea', { method: 'POST' })">Order tea</button><ol id="orders"></ol>
<script>new EventSource('/live').onmessage = ({ data }) => orders.append(Object.assign(document.createElement('li'), { textContent: data }))</script>`

/** Serves the shop until `stopping` aborts, and resolves when the open requests have finished. */
export async function serveShop(coord: Coord<unknown>, { port, mails, processes, stopping }: Shop): Promise<void> {
  const orders = coord.counter('/orders')
  const live = coord.topic<string>('/live')
  const logins = coord.rateLimit('logins', { limit: 5, perMs: 15 * 60_000 })
  const watching = new Set<ServerResponse>()
  const tell = (text: string): void => {
    for (const response of watching) response.write(`data: ${text}\n\n`)
  }
  await live.subscribe(tell, { onGap: () => tell('Some orders are not shown') })

  const answers: Readonly<Record<string, (query: URLSearchParams) => unknown>> = {
    'POST /orders': async (query) => {
      const number = await orders.add()
      const [to, product] = [query.get('customer') ?? 'nobody', query.get('product') ?? 'nothing']
      // Once the job is submitted, the mail is sent even if this process dies.
      await mails.submit({ to, text: `order ${number}: ${product}` })
      await live.publish(`${number}: ${product}`)
      return number
    },
    'POST /login': async (query) => {
      const isAllowed = await logins.tryTake(query.get('customer') ?? 'nobody')
      return isAllowed ? 'welcome' : 'too many attempts: try again later'
    },
    'GET /processes': processes,
    'POST /stop': () => {
      // Delay the shutdown until the response has been sent.
      setTimeout(() => void coord.topic('/stop').publish({}).catch(console.error), 100)
      return 'all processes stop'
    },
  }

  const server = createServer((request: IncomingMessage, response: ServerResponse) => {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost')
    if (pathname === '/') response.setHeader('content-type', 'text/html').end(page)
    else if (pathname === '/live') {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
      watching.add(response)
      response.once('close', () => watching.delete(response))
    } else {
      const answer = answers[`${request.method} ${pathname}`]
      if (answer === undefined) response.writeHead(404).end()
      else
        Promise.resolve(answer(searchParams)).then(
          (result) => response.end(`${JSON.stringify(result)}\n`),
          (error: Error) => response.writeHead(503).end(`${error.message}\n`),
        )
    }
  })
  await listen(server, port, stopping)
  if (!stopping.aborted) await once(stopping, 'abort')

  // The browsers reconnect to the process that takes over the port.
  for (const response of watching) response.destroy()
  // Without this header, a busy keep-alive connection keeps the server open.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  // A browser also opens spare connections, which send no request and would keep the server open.
  setTimeout(() => server.closeAllConnections(), 5000).unref()
  await once(server.close(), 'close')
}

/** Retries `listen` until the port is free, or until `stopping` aborts. */
async function listen(server: Server, port: number, stopping: AbortSignal): Promise<void> {
  while (!server.listening && !stopping.aborted) {
    try {
      await once(server.listen(port, '127.0.0.1'), 'listening')
      console.log(`process ${process.pid} serves the shop at http://localhost:${port}`)
    } catch {
      await sleep(200)
    }
  }
}
