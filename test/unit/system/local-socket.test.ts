/**
 * Abstract socket names on the runtime that runs the tests. test/package/runtimes covers pairs of different runtimes.
 */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'
import { hasUnreachableListener, localAddresses } from '../../../lib/system/local-socket.ts'

describe('localAddresses (abstract Unix sockets)', () => {
  const servers: Server[] = []
  const listen = (path: string): Promise<unknown> => {
    const server = createServer().listen({ path })
    servers.push(server)
    return once(server, 'listening')
  }

  before(function () {
    if (process.platform !== 'linux') this.skip()
  })
  afterEach(() => {
    for (const server of servers.splice(0)) server.close()
  })

  it('returns addresses that can all be bound at the same time', async () => {
    const name = randomUUID()
    for (const address of localAddresses(name)) await listen(address)
    assert.equal(hasUnreachableListener(name), false)
  })

  it('pads the first address to 108 bytes with non-NUL characters, for compatibility with all Node.js versions', () => {
    const [first = ''] = localAddresses('name')
    assert.deepEqual([first.length, first.lastIndexOf('\0')], [108, 0])
  })

  it('includes the socket addresses that releases 0.1.0 and 0.2.0 bind', async () => {
    const name = randomUUID()
    for (const address of localAddresses(name)) await listen(address)
    const unpadded = `\0embedded-coord/${name}`
    // libuv 1.48 to 1.50 reject the padded address with EINVAL.
    for (const address of [unpadded, unpadded.padEnd(108, '\0')])
      await assert.rejects(listen(address), { code: /^(?:EADDRINUSE|EINVAL)$/ })
  })
})
