/** A remote client applies flow control, however many calls the application makes. */
import assert from 'node:assert/strict'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

const mebibyte = 2 ** 20

describe('a remote client', () => {
  it('limits unacknowledged writes in flight to its flow control window', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    /** The value size of each call sent. */
    const bytes: number[] = []
    let received = 0
    let most = 0
    const { client } = fleet.connect({
      misspeak: (frame) => {
        for (const call of frame.calls) {
          const isValue = call.kind === 'write' && call.operation.type === 'setData'
          bytes.push(isValue ? (call.operation.data?.length ?? 0) : 0)
        }
        most = Math.max(
          most,
          bytes.slice(received).reduce((sum, one) => sum + one, 0),
        )
        return frame
      },
      misread: (frame) => {
        received = frame.received
        return frame
      },
    })
    await fleet.until(client.create('/n'))
    const value = new Uint8Array(500_000)
    const stats = await fleet.until(Promise.all(Array.from({ length: 30 }, () => client.setData('/n', value))))
    assert.deepEqual(
      stats.map(({ version }) => version),
      Array.from({ length: 30 }, (_, index) => index + 1),
    )
    assert.ok(most > mebibyte && most <= 4 * mebibyte + value.length, `${most} bytes were on their way`)
  })

  it('restores its watches in batches after a failover and receives the missed events', async () => {
    await using fleet = await VirtualFleet.start({ members: 3 })
    const parts: number[] = []
    const { client } = fleet.connect({
      misspeak: (frame) => {
        for (const call of frame.calls) {
          if (call.kind === 'read' && call.read.type === 'resumeWatches')
            parts.push(Object.values(call.read.watched).flat().length)
        }
        return frame
      },
    })
    const told: string[] = []
    const watch = ({ path }: { readonly path: string }): number => told.push(path)
    const paths = Array.from({ length: 1_200 }, (_, index) => `/n${index}`)
    await fleet.until(Promise.all(paths.map((path) => client.exists(path, { watch }))))
    const own = fleet.machines.find((machine) => (fleet.hosts.get(machine)?.sessionCount ?? 0) > 0)
    assert.ok(own)
    fleet.crash(own)
    const other = fleet.machines.find((machine) => machine !== own)
    assert.ok(other?.coord)
    for (const path of ['/n0', '/n1199']) await fleet.until(other.coord.create(path))
    await fleet.until(client.sync())
    await fleet.advance(10)
    assert.deepEqual(told.sort(), ['/n0', '/n1199'])
    assert.deepEqual(parts, [500, 500, 200])
  })

  it('batches timeout checks instead of setting a timer for each overdue call', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const process = fleet.connect({ requestTimeoutMs: 1_000 })
    const { client } = process
    await fleet.until(client.create('/n'))
    fleet.isolate(process)
    const late: Promise<unknown>[] = []
    const { clock } = process.process
    const setTimer = clock.setTimer.bind(clock)
    let timers = 0
    clock.setTimer = (...given) => {
      timers += 1
      return setTimer(...given)
    }
    for (let ms = 0; ms < 800; ms += 1) {
      late.push(assert.rejects(client.exists('/n'), { code: 'COORD_NO_QUORUM' }))
      await fleet.advance(1)
    }
    await fleet.until(Promise.all(late))
    assert.ok(timers < 400, `${timers} timers for 800 calls`)
  })
})
