/** The examples that serve requests, for outages.test.ts. Next.js needs its own build, and has next-shutdown.ts. */
interface Example {
  /** The method, path and body of a request that needs a quorum, if the example has one. */
  readonly request?: readonly [method: string, path: string, body?: object]
  /** Nest raises the signal again when it has closed. */
  readonly endsBySignal?: boolean
}

const visit: Example = { request: ['GET', '/'] }
const order: Example = { request: ['POST', '/orders', { id: 'a', items: 1 }] }

export const servingExamples: Readonly<Record<string, Example>> = {
  'browser/server.mjs': {},
  'chat/server.mjs': {},
  'fleet/service.ts': { request: ['PUT', '/config', { itemsMax: 3 }] },
  'microservices/main.ts': order,
  'shop/shop.ts': order,
  'workers/server.ts': visit,
  'frameworks/express/server.mjs': visit,
  'frameworks/fastify/server.mjs': visit,
  'frameworks/fastify-websocket/server.mjs': visit,
  'frameworks/grpc/server.mjs': {},
  'frameworks/kubernetes/server.mjs': visit,
  'frameworks/kubernetes-archive/server.mjs': visit,
  'frameworks/kubernetes-deployment/server.mjs': visit,
  'frameworks/machines/server.mjs': visit,
  'frameworks/nest/src/main.ts': { ...visit, endsBySignal: true },
  'frameworks/postgres-replicas/server.mjs': visit,
  'frameworks/undici/server.mjs': {},
}
