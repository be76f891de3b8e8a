/** Tests the guarantees of the virtual network, and how its hostile mode violates them. */
import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import type { Connection } from '../../../lib/ports/transport.ts'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { Scheduler } from '../../../lib/testing/scheduler.ts'
import { VirtualNetwork } from '../../../lib/testing/virtual-network.ts'
import { HostileTransport, type Misdeed } from '../../simulation/world/hostile-transport.ts'
import type { TestWith } from '../../support/with-fixture.ts'

const limits = { frameBytesMax: 100, dialTimeoutMs: 1_000 }

class Fixture {
  readonly scheduler = new Scheduler()
  readonly misdeeds: Misdeed[] = []
  readonly hostile = new HostileTransport(
    1,
    () => this.scheduler,
    (what) => this.misdeeds.push(what),
  )
  readonly network = new VirtualNetwork(this.scheduler, 1, { delayMs: { min: 1, max: 5 }, broken: this.hostile })
  readonly a = this.#process('a')
  readonly b = this.#process('b')
  readonly received: number[] = []
  readonly closed: string[] = []

  #process(name: string): VirtualProcess {
    return new VirtualProcess(name, this.scheduler, { offsetMs: 0, rate: 1, timersFirst: false })
  }

  async listen(): Promise<void> {
    const accept = (connection: Connection): void =>
      connection.open({
        frame: (bytes) => this.received.push(bytes[0] as number),
        closed: (reason) => this.closed.push(`b: ${reason}`),
      })
    await this.network.transport(this.b, 'b').listen(accept, limits)
  }

  async dial(): Promise<Connection> {
    const dialing = this.network.transport(this.a, 'a').dial('b', limits, new AbortController().signal)
    await this.scheduler.advance(100)
    const connection = await dialing
    connection.open({ frame: () => {}, closed: (reason) => this.closed.push(`a: ${reason}`) })
    return connection
  }
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const send = (connection: Connection, list: readonly number[]): void => {
  for (const number of list) connection.send(Uint8Array.of(number))
}

/** Declares a test that receives a connection from `a` to `b`. */
const test: TestWith<[Fixture, Connection]> = (title, run) =>
  it(title, async () => {
    const fixture = new Fixture()
    await fixture.listen()
    await run(fixture, await fixture.dial())
  })

describe('the simulated network', () => {
  it('removes its abort listener when a dial completes, and does not connect after an abort', async () => {
    const fixture = new Fixture()
    await fixture.listen()
    const { network, scheduler, a } = fixture
    const abort = new AbortController()
    const dials = ['b', 'nobody'].map((to) => network.transport(a, 'a').dial(to, limits, abort.signal))
    const settled = Promise.allSettled(dials)
    await scheduler.advance(100)
    assert.deepEqual(
      (await settled).map(({ status }) => status),
      ['fulfilled', 'rejected'],
    )
    assert.deepEqual(getEventListeners(abort.signal, 'abort'), [])

    const before = network.connections.size
    const late = network.transport(a, 'a').dial('b', limits, abort.signal)
    abort.abort()
    await assert.rejects(late, /aborted/)
    await scheduler.advance(100)
    assert.equal(network.connections.size, before)
  })

  test('delivers frames in order despite random delays', async (fixture, connection) => {
    send(connection, numbers(50))
    await fixture.scheduler.advance(10)
    assert.deepEqual(fixture.received, numbers(50))
  })

  test('buffers frames during a partition, even if the same link is blocked twice', async (fixture, connection) => {
    fixture.network.block('a', 'b')
    fixture.network.block('a', 'b')
    send(connection, [1, 2])
    fixture.network.unblock('a', 'b')
    await fixture.scheduler.advance(1_000)
    assert.deepEqual(fixture.received, [])
    assert.equal(connection.bufferedBytes, 2)
    fixture.network.unblock('a', 'b')
    await fixture.scheduler.advance(10)
    assert.deepEqual(fixture.received, [1, 2])
  })

  test('delays frames on a bandwidth-limited link', async (fixture, connection) => {
    fixture.network.narrow('a', 'b', 0.01)
    send(connection, [1, 2, 3])
    await fixture.scheduler.advance(150)
    assert.deepEqual(fixture.received, [1])
    assert.equal(connection.bufferedBytes, 2)
    await fixture.scheduler.advance(200)
    assert.deepEqual(fixture.received, [1, 2, 3])
    assert.equal(connection.bufferedBytes, 0)
  })

  test('delivers buffered frames immediately when the bandwidth limit is lifted', async (fixture, connection) => {
    fixture.network.narrow('a', 'b', 0.000_01)
    send(connection, [1, 2, 3])
    await fixture.scheduler.advance(1_000)
    assert.deepEqual(fixture.received, [])
    fixture.network.heal()
    await fixture.scheduler.advance(20)
    assert.deepEqual(fixture.received, [1, 2, 3])
  })

  test('closes a connection that receives an oversized frame', async (fixture, connection) => {
    connection.send(new Uint8Array(101))
    await fixture.scheduler.advance(20)
    assert.match(fixture.closed.join(), /b: a frame of 101 bytes/)
    assert.match(fixture.closed.join(), /a: closed by the other side/)
  })

  test('notifies only one end when a connection becomes half-open, and delivers nothing afterwards', async (fixture, connection) => {
    fixture.network.resetHalf(fixture.b, fixture.a)
    send(connection, [1])
    await fixture.scheduler.advance(100)
    assert.deepEqual(fixture.received, [])
    assert.deepEqual(fixture.closed, ['b: reset'])
  })

  test('does not close connections immediately when a machine vanishes', async (fixture, connection) => {
    fixture.b.kill()
    fixture.network.abandon(fixture.b, true)
    send(connection, [1])
    await fixture.scheduler.advance(10_000)
    assert.deepEqual(fixture.closed, [])
    connection.close('given up')
    await fixture.scheduler.advance(10)
    assert.deepEqual(fixture.closed, ['a: given up'])
  })

  test('drops, duplicates and reorders frames in "hostile" mode, and records each injected fault', async (fixture, connection) => {
    fixture.hostile.antagonize('a', 'b', { lose: 0.1, repeat: 0.1, reorder: 0.1, intrude: 0 })
    send(connection, numbers(100))
    await fixture.scheduler.advance(1_000)
    const count = (what: Misdeed): number => fixture.misdeeds.filter((misdeed) => misdeed === what).length
    assert.ok(count('lost') > 0 && count('repeated') > 0 && count('reordered') > 0)
    assert.equal(fixture.received.length, 100 - count('lost') + count('repeated'))
    assert.notDeepEqual(
      fixture.received,
      [...fixture.received].sort((one, other) => one - other),
    )
  })

  test('replays frames from an old connection on a new connection in "hostile" mode', async (fixture, connection) => {
    fixture.hostile.antagonize('a', 'b', { lose: 0, repeat: 0, reorder: 0, intrude: 1 })
    send(connection, [7])
    await fixture.scheduler.advance(10)
    connection.close()
    await fixture.dial()
    await fixture.scheduler.advance(1_000)
    assert.deepEqual(fixture.received, [7, 7])
    assert.deepEqual(fixture.misdeeds, ['intruded'])
  })
})

describe('a virtual process that is killed while it starts to listen', () => {
  it('leaves its address free', async () => {
    const { network, a, b } = new Fixture()
    const transport = network.transport(a, 'shared')
    a.kill()
    await transport.listen(() => {}, limits)
    await assert.doesNotReject(network.transport(b, 'shared').listen(() => {}, limits))
  })
})
