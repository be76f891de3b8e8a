/** Opens 10,000 idle connections to a member, if the open file limit allows. Set CONNECTIONS=1000 for fewer. */
import assert from 'node:assert/strict'
import { connect, type Socket } from 'node:net'
import { freePorts } from '../../support/free-ports.ts'
import { founders, until, World } from '../sockets/fixture.ts'

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft?: number | 'unlimited' } }
}

/**
 * The number of connections that fit the open file limit. This process holds both ends of each connection, plus the
 * files of the test run.
 */
function connectionsPossible(): number {
  const report = process.report?.getReport() as Report | undefined
  const soft = report?.userLimits?.open_files?.soft
  return typeof soft === 'number' ? Math.max(100, Math.floor((soft - 1000) / 2)) : 10_000
}

const perAddressMax = 64
const wanted = Math.min(Number(process.env['CONNECTIONS'] ?? 10_000), connectionsPossible())

describe('a member flooded with unauthenticated connections', () => {
  it(`keeps accepting writes and new members, holds 64 of ${wanted} idle connections, and closes those too`, async () => {
    await using world = new World()
    const ports = await freePorts(3)
    const [a, b, c] = founders(ports, {
      voters: 3,
      joinTimeoutMs: 60_000,
      requestTimeoutMs: 60_000,
      sessionTimeoutMs: 60_000,
    })
    const coords = await Promise.all([world.join(a), world.join(b), world.join(c)])
    const [first, second] = coords
    assert.ok(first !== undefined && second !== undefined)
    const open = new Set<Socket>()
    const connectOne = (): Promise<void> =>
      new Promise((resolve) => {
        const socket = connect({ port: ports[0] as number, host: '127.0.0.1' })
        open.add(socket)
        socket.on('error', () => {})
        socket.on('data', () => {})
        socket.on('connect', resolve)
        socket.on('close', () => {
          open.delete(socket)
          resolve()
        })
        // Every second connection sends an incomplete HTTP request.
        if (open.size % 2 === 0) socket.write('GET /embedded-coord HTTP/1.1\r\nHost: a\r\n')
      })
    await first.create('/count')
    let writes = 0
    let kept = 0
    for (let count = 0; count < wanted; count += 500) {
      await Promise.all(Array.from({ length: Math.min(500, wanted - count) }, connectOne))
      await second.setData('/count', undefined)
      writes += 1
      await until('the member has closed the connections beyond its limit', () => open.size <= perAddressMax)
      kept = Math.max(kept, open.size)
    }
    const [port] = (await freePorts(1)) as [number]
    const peers = a?.peers ?? []
    const late = await world.join({ name: 'late', listen: { port }, peers, timing: a?.timing, joinTimeoutMs: 60_000 })
    assert.equal((await late.getData('/count', { consistency: 'linearizable' })).stat.version, writes)
    await until('all of them are closed', () => open.size === 0, 60_000)
    await first.setData('/count', undefined)
    // Without the limit, the connections of a batch would stay open until they all time out.
    assert.equal(kept, perAddressMax)
  })
})
