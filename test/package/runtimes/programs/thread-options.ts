/** The options module of thread-module.ts. */
import type { Coord } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'

// biome-ignore lint/style/noDefaultExport: the thread reads its options from the default export.
export default {
  listen: { port: 0 },
  storage: 'memory',
  serve: async (coord: Coord): ReturnType<typeof serveClients> => {
    const server = await serveClients(coord, { port: 0, authenticate: () => ({ root: '/', access: 'write' }) })
    await coord.create('/address', new TextEncoder().encode(server.address))
    return server
  },
}
