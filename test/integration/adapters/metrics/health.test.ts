/** Tests the health probe handlers on an application's HTTP server. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { type Health, health } from 'embedded-coord/adapters/metrics'
import { createTestEnsemble } from 'embedded-coord/testing'
import { closeServer } from '../../../../adapters/http-shared/port-servers.ts'
import { listenOn } from '../../../support/loopback.ts'
import { testWith } from '../../../support/with-fixture.ts'

/** Sends a probe to a minimal server and returns the response. */
async function probe(coord: Coord, name: keyof Health, url = '/'): Promise<{ status: number; text: string }> {
  const server = createServer(health(coord)[name])
  const port = await listenOn(server)
  try {
    const response = await fetch(`http://127.0.0.1:${port}${url}`)
    return { status: response.status, text: await response.text() }
  } finally {
    await closeServer(server)
  }
}

const test = testWith(() => createTestEnsemble({ size: 3, seed: 7 }), 'coords')

describe('the health probe handler', () => {
  it('fails the readiness probe but passes the liveness probe after close()', async () => {
    await using coord = await joinEnsemble()
    assert.deepEqual(await probe(coord, 'ready'), { status: 200, text: 'ready\n' })
    assert.equal((await probe(coord, 'live')).status, 200)
    await coord.close()
    assert.deepEqual(await probe(coord, 'ready'), { status: 503, text: 'not ready: closed\n' })
    assert.equal((await probe(coord, 'live')).status, 200)
  })

  test('names the replacement of mayStop, and lists only its handlers', (_ensemble, [coord]) => {
    assert.throws(() => Reflect.get(health(coord), 'mayStop'), { name: 'TypeError', message: /serve canStop/ })
    assert.deepEqual(Object.keys({ ...health(coord) }), ['live', 'ready', 'canStop'])
  })

  it('fails the liveness probe after the member has stopped permanently', async () => {
    await using ensemble = await createTestEnsemble({ size: 4, voters: 3, seed: 7 })
    const [a, , , removed] = ensemble.coords
    await ensemble.until(a.reconfigure({ remove: [removed.member.name] }))
    await ensemble.advance(5000)
    assert.equal(removed.state, 'closed')
    assert.equal((await probe(removed, 'live')).status, 503)
  })

  test('reports live but not ready without a quorum', async (ensemble, [a, b, c]) => {
    ensemble.partition([a], [b, c])
    await ensemble.advance(5000)
    assert.deepEqual(await probe(a, 'ready'), { status: 503, text: 'not ready: noQuorum\n' })
    assert.equal((await probe(a, 'live')).status, 200)
    assert.equal((await probe(b, 'ready')).status, 200)
  })

  test('reports that a member can safely stop only if the remaining members form a quorum', async (ensemble, [
    a,
    b,
  ]) => {
    assert.deepEqual(await probe(a, 'canStop'), { status: 200, text: 'may stop\n' })
    ensemble.crash(b)
    await ensemble.advance(1000)
    assert.equal((await probe(a, 'canStop')).status, 503)
  })

  test('delays the response to a canStop?wait request until the member can stop without breaking quorum', async (ensemble, [
    a,
    b,
  ]) => {
    ensemble.crash(b)
    await ensemble.advance(1000)
    const waiting = probe(a, 'canStop', '/can-stop?wait=30')
    assert.equal((await probe(a, 'canStop', '/can-stop?wait=0.1')).status, 503)
    await ensemble.until(ensemble.restart(b))
    await ensemble.advance(3000)
    assert.equal((await waiting).status, 200)
  })

  it('stops polling when the client of a long-poll request disconnects', async () => {
    let asked = 0
    const member = { members: [1, 2] }
    const canStop = (): Promise<boolean> => {
      asked += 1
      return Promise.resolve(false)
    }
    const handlers = health({
      state: 'connected',
      member,
      explain: () => ({ serving: true, noLeader: undefined }),
      canStop,
      reserveStop: canStop,
    })
    const server = createServer(handlers.canStop)
    const port = await listenOn(server)
    const socket = connect(port, '127.0.0.1')
    socket.write('GET /?wait=3600 HTTP/1.1\r\nHost: a\r\n\r\n')
    while (asked < 2) await setTimeout(10)
    socket.destroy()
    await new Promise((resolve) => server.close(resolve))
    const before = asked
    await setTimeout(600)
    assert.ok(asked <= before, 'nobody waits for the answer')
  })

  it('ignores the ?wait query parameter in a single-member ensemble, and responds with 400 if its value is invalid', async () => {
    await using coord = await joinEnsemble()
    assert.equal((await probe(coord, 'canStop', '/can-stop?wait=30')).status, 503)
    for (const wait of ['', 'soon', '-1', '1e9'])
      assert.equal((await probe(coord, 'canStop', `/can-stop?wait=${wait}`)).status, 400, wait)
    await coord.close()
    assert.equal((await probe(coord, 'canStop')).status, 200)
  })

  it('accepts a Fastify reply object in place of a Node.js response', async () => {
    await using coord = await joinEnsemble()
    const sent: unknown[] = []
    const reply = { code: (status: number) => ({ send: (text: string) => sent.push(status, text) }) }
    health(coord).ready({ url: '/ready' }, reply)
    assert.deepEqual(sent, [200, 'ready\n'])
  })

  it('throws if the argument was not returned by joinEnsemble', () => {
    assert.throws(() => health({} as never), /health\(\) expects the object returned by joinEnsemble/)
  })

  it('names the method that a mock lacks', () => {
    const mock = { state: 'connected', canStop: async () => true }
    assert.throws(() => health(mock as never), { name: 'TypeError', message: /reserveStop/ })
  })
})
