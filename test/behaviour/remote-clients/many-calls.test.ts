/** Tests how a burst of thousands of calls is spread over event-loop turns. */
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { MessageChannel } from 'node:worker_threads'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { codecOf, type ValueCodec } from '../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../lib/coord/client.ts'
import { RemoteConnector } from '../../../lib/remote/client/connector.ts'
import type { Channel } from '../../../lib/remote/protocol/channel.ts'
import { portChannel } from '../../../lib/remote/protocol/port-channel.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import { SystemEntropy } from '../../../lib/runtime/system-entropy.ts'
import { instead } from '../../support/instead.ts'

const count = 10_000

/** Tracks the highest count reached within one event-loop turn. */
class PerTurn {
  most = 0
  total = 0
  #now = 0
  #isCounting = false

  add(number: number): void {
    this.total += number
    this.#now += number
    this.most = Math.max(this.most, this.#now)
    if (this.#isCounting) return
    this.#isCounting = true
    void setImmediate().then(() => {
      this.#now = 0
      this.#isCounting = false
    })
  }
}

function connectTo(hosting: Coord['hosting'], clock = hosting.clock) {
  const [sent, answered] = [new PerTurn(), new PerTurn()]
  const counted = (channel: Channel, counts: PerTurn): Channel =>
    instead(channel, {
      send: (message) => {
        const { calls, items } = message as { readonly calls?: unknown[]; readonly items?: unknown[] }
        counts.add((calls ?? items ?? []).length)
        channel.send(message)
      },
    })
  const host = new RemoteHost(hosting)
  const entropy = new SystemEntropy()
  const dial = async (): Promise<Channel> => {
    const { port1, port2 } = new MessageChannel()
    host.serve(counted(portChannel(port1), answered), () => fullGrant)
    return counted(portChannel(port2), sent)
  }
  const sessionFactory = new RemoteConnector({ clock, entropy, dial })
  const renewing = new RenewingSession({
    sessionFactory,
    clock,
    entropy,
    timeoutMs: 60_000,
    requestTimeoutMs: 100_000,
  })
  const client = new Client(renewing, '', codecOf('view') as ValueCodec<Uint8Array>)
  return { client, host, sent, answered }
}

describe('a burst of thousands of calls to a remote member @slow', () => {
  it('is sent and answered in order, in bounded batches per event-loop turn', async () => {
    await using coord = await joinEnsemble({ requestTimeoutMs: 100_000 })
    const { client, host, sent, answered } = connectTo(coord.hosting)
    await client.create('/a')
    const stats = await Promise.all(Array.from({ length: count }, () => client.setData('/a', undefined)))
    await client.close()
    host.close()
    assert.ok(stats.every(({ version }, index) => version === index + 1))
    assert.ok(sent.most <= 2000 && answered.most <= 2000, `${sent.most} calls and ${answered.most} answers in one turn`)
  })

  it('waits for the next turn after a frame that filled the window and was acknowledged at once', async () => {
    await using coord = await joinEnsemble({ requestTimeoutMs: 100_000 })
    const { clock } = coord.hosting
    let defer = (run: () => void): unknown => clock.defer(run)
    const { client, host, sent } = connectTo(coord.hosting, instead(clock, { defer: (run) => void defer(run) }))
    await client.create('/a')
    const before = sent.total
    defer = (run) => nextTurn.then(run)
    const writes = [1, 2, 3].map(() => client.setData('/a', new Uint8Array(100_000)))
    const nextTurn = Promise.race(writes).then(() => sent.total - before)
    await Promise.all(writes)
    await client.close()
    host.close()
    assert.equal(await nextTurn, 1)
  })
})
