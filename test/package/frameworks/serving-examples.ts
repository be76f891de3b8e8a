/** The examples that serve requests, for outages.test.ts. Next.js needs its own build, and has next-shutdown.ts. */
export type ExampleRequest = readonly [method: string, path: string, body?: object]

interface Example {
  /** A request that needs a quorum, if the example has one. */
  readonly request?: ExampleRequest
  /** The example closes no HTTP server. It uses gRPC, or its event streams end only with `process.exit()`. */
  readonly closesNoServer?: boolean
  /** The example stops waiting for open connections after a time limit. */
  readonly limitsItsWait?: boolean
  /** Nest raises the signal again when it has closed. */
  readonly endsBySignal?: boolean
}

const visit: Example = { request: ['GET', '/'] }
const order: Example = { request: ['POST', '/orders', { id: 'a', items: 1 }] }

export const servingExamples: Readonly<Record<string, Example>> = {
  'browser/server.mjs': { limitsItsWait: true },
  'chat/server.mjs': {},
  'fleet/service.ts': { request: ['PUT', '/config', { itemsMax: 3 }], limitsItsWait: true },
  'microservices/main.ts': { ...order, limitsItsWait: true },
  'rooms/server.mjs': { request: ['GET', '/rooms/notes'] },
  'shop/shop.ts': { ...order, closesNoServer: true },
  'webhooks/service.ts': { request: ['PUT', '/endpoints/shop', { url: 'http://127.0.0.1', secret: 'a-secret' }] },
  'workers/server.ts': { ...visit, limitsItsWait: true },
  'frameworks/express/server.mjs': visit,
  'frameworks/fastify/server.mjs': visit,
  'frameworks/fastify-websocket/server.mjs': visit,
  'frameworks/grpc/server.mjs': { closesNoServer: true },
  'frameworks/kubernetes/server.mjs': visit,
  'frameworks/kubernetes-archive/server.mjs': { ...visit, limitsItsWait: true },
  'frameworks/kubernetes-deployment/server.mjs': { ...visit, limitsItsWait: true },
  'frameworks/machines/server.mjs': visit,
  'frameworks/nest/src/main.ts': { ...visit, endsBySignal: true },
  'frameworks/postgres-replicas/server.mjs': { ...visit, limitsItsWait: true },
  'frameworks/undici/server.mjs': {},
}
