/** Which addresses a member dials, and which link survives when two members dial each other. */
import assert from 'node:assert/strict'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import { oldestCompatibleLevel } from '../../../../lib/core/features.ts'
import type { MemberId, MemberRecord } from '../../../../lib/core/zab/configuration.ts'
import type { Message } from '../../../../lib/core/zab/message.ts'
import type { Connection, Transport } from '../../../../lib/ports/transport.ts'
import { defaultLimits } from '../../../../lib/runtime/limits.ts'
import { Secrets } from '../../../../lib/runtime/links/handshake.ts'
import { PeerLinks } from '../../../../lib/runtime/links/peer-links.ts'
import { VirtualProcess } from '../../../../lib/testing/process.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { Scheduler } from '../../../../lib/testing/scheduler.ts'
import { VirtualNetwork } from '../../../../lib/testing/virtual-network.ts'
import { decodeHandshake, encodeHandshake, type Introduction, protocolVersion } from '../../../../lib/wire/handshake.ts'
import { encodeMessage } from '../../../../lib/wire/messages.ts'
import { instead } from '../../../support/instead.ts'
import { testWith } from '../../../support/with-fixture.ts'

/** A transport whose dials stay pending until they are aborted. */
class SilentTransport {
  readonly signals: AbortSignal[] = []

  dial(_address: string, _limits: unknown, signal: AbortSignal): Promise<never> {
    this.signals.push(signal)
    return new Promise((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true })
    })
  }
}

/** One member under test, with its link events in order. */
interface End {
  readonly links: PeerLinks
  readonly told: string[]
  readonly warnings: string[]
  /** The messages that the member has received. */
  readonly messages: Message[]
  readonly process: VirtualProcess
}

/** Members on one virtual network, named by their ids, which are also their addresses. */
class Neighbourhood implements AsyncDisposable {
  readonly scheduler = new Scheduler()
  readonly network: VirtualNetwork
  readonly random: Random
  readonly #seed: number
  readonly #ends: End[] = []

  constructor(seed: number) {
    this.#seed = seed
    this.random = new Random(seed, 'test')
    this.network = new VirtualNetwork(this.scheduler, seed, { delayMs: { min: 0.1, max: 2 } })
  }

  async begin(
    id: string,
    around: (transport: Transport) => Transport = (transport) => transport,
    address = id,
  ): Promise<End> {
    const process = new VirtualProcess(address, this.scheduler, { offsetMs: 0, rate: 1, timersFirst: false })
    const told: string[] = []
    const warnings: string[] = []
    const messages: Message[] = []
    const links = new PeerLinks(
      {
        transport: around(this.network.transport(process, address)),
        clock: process.clock,
        entropy: new Random(this.#seed, `links of ${address}`),
        secrets: new Secrets('of all'),
        about: () => ({ cluster: 'cluster', features: oldestCompatibleLevel }),
        limits: defaultLimits.link,
        dialTimeoutMs: 1000,
        redialMs: defaultLimits.redialMs,
      },
      {
        up: (peer) => told.push(`up ${peer.id}`),
        down: (peer, reason) => told.push(`down ${peer}: ${reason}`),
        messages: (_peer, some) => messages.push(...some),
        warning: (message) => warnings.push(message),
      },
    )
    await links.listen()
    links.start({ id: id as MemberId, name: id, address })
    const end = { links, told, warnings, messages, process }
    this.#ends.push(end)
    return end
  }

  /** Starts members a and b and links them. */
  async beginLinked(): Promise<readonly [End, End]> {
    const ends = [await this.begin('a'), await this.begin('b')] as const
    ends[0].links.want(['b'])
    await this.scheduler.advance(200)
    return ends
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#ends.filter(({ process }) => !process.isDead).map(({ links }) => links.close()))
  }
}

const test = testWith(() => new Neighbourhood(1), 'scheduler')

/** Wraps a transport so that closing a connection has no effect, as if the peer were stalled. */
function withoutLeave(transport: Transport): Transport {
  return instead(transport, { dial: async (...where) => instead(await transport.dial(...where), { close: () => {} }) })
}

/** Wraps a transport so that each sent frame is reported to `tell` and counts as written immediately. */
function withSend(transport: Transport, tell: (frame: Uint8Array) => void): Transport {
  const dial: Transport['dial'] = async (...where) => {
    const connection = await transport.dial(...where)
    const send: Connection['send'] = (frame, written) => {
      tell(frame)
      connection.send(frame.slice())
      written?.()
    }
    return instead(connection, { send })
  }
  return instead(transport, { dial })
}

describe('PeerLinks', () => {
  test('does not call the placeholder of a member without a transport an invalid address', async (around) => {
    const dial = (address: string) => Promise.reject(new TypeError(`invalid address: ${address}`))
    const { links } = await around.begin('a', (transport) => instead(transport, { dial }))
    links.want(['local:8468c68e', 'local:b'])
    await around.scheduler.advance(200)
    assert.deepEqual(links.failures(), [
      'local:8468c68e: a former address, from when the member ran without a network',
      'invalid address: local:b',
    ])
  })

  test('does not send a message that the peer would reject for its size, and warns @slow', async (around) => {
    const [a, b] = await around.beginLinked()
    const record = { kind: 'node', path: '/a', packed: '', longData: new Uint8Array(2 ** 20), acl: undefined } as const
    const chunkOf = (length: number) =>
      ({ type: 'snapshotChunk', index: 0, records: Array(length).fill(record) }) as const
    for (const length of [7, 8]) {
      a.links.send('b' as MemberId, encodeMessage(chunkOf(length)))
      a.links.flush()
      await around.scheduler.advance(20)
    }
    assert.equal(b.messages.length, 1)
    assert.match(a.warnings.join(), /a message of 838\d+ bytes exceeds the limit of 8388600 bytes, so it was not sent/)
  })

  test('truncates the reason in a membership reply to the length that the peer accepts', async (around) => {
    const [a, b] = await around.beginLinked()
    a.links.send(
      'b' as MemberId,
      encodeMessage({
        type: 'membershipReply',
        id: 1,
        outcome: { code: undefined, reason: `x${'😀'.repeat(3000)}` },
      }),
    )
    a.links.flush()
    await around.scheduler.advance(20)
    assert.equal(b.messages[0]?.type === 'membershipReply' && b.messages[0].outcome.reason.length, 4096)
  })

  it('uses a separate abort signal per dial, and aborts all dials on close', async () => {
    const transport = new SilentTransport()
    const process = new VirtualProcess('a', new Scheduler(), { offsetMs: 0, rate: 1, timersFirst: false })
    const links = new PeerLinks(
      {
        transport: transport as unknown as Transport,
        clock: process.clock,
        entropy: new Random(1, 'links'),
        secrets: undefined as never,
        about: () => ({ cluster: undefined, features: [] }) as never,
        limits: defaultLimits.link,
        dialTimeoutMs: 1_000,
        redialMs: { first: 100, max: 1_000 },
      },
      { up: () => {}, down: () => {}, messages: () => {} },
    )
    const addresses = Array.from({ length: 12 }, (_, index) => `mem://${index}`)
    const found = links.findSelf(addresses, {} as MemberRecord)
    const probed = links.probe('b' as never, 'mem://b')
    links.want(addresses)
    assert.equal(new Set(transport.signals).size, 25)
    await links.close()
    assert.ok(transport.signals.every(({ aborted }) => aborted))
    assert.deepEqual(await Promise.all([found, probed]), [undefined, false])
    // A probe after close does not dial.
    assert.equal(await links.probe('b' as never, 'mem://b'), false)
    assert.equal(transport.signals.length, 25)
  })

  for (const [early, late] of [
    ['a', 'b'],
    ['b', 'a'],
  ] as const) {
    test(`keeps an established link when member ${early}, which started first, redials member ${late}`, async (neighbourhood, scheduler) => {
      const first = await neighbourhood.begin(early)
      // The peer has not started yet, so the dial is retried with backoff.
      first.links.want([late])
      await scheduler.advance(200)
      const second = await neighbourhood.begin(late)
      second.links.want([early])
      await scheduler.advance(10_000)
      assert.deepEqual([first.told, second.told], [[`up ${late}`], [`up ${early}`]])
      // Simulate a configuration that drops an address and then adds it again.
      first.links.want([])
      first.links.want([late])
      await scheduler.advance(10_000)
      assert.deepEqual([first.told, second.told], [[`up ${late}`], [`up ${early}`]])
    })
  }

  test('does not redial a connected peer, from either side or at any of its addresses', async (neighbourhood, scheduler) => {
    const dials: string[] = []
    // Each member also listens on an alias that it does not advertise.
    const noting = (transport: Transport): Transport => {
      const dial: Transport['dial'] = (address, ...rest) => {
        dials.push(address)
        return transport.dial(address.replace('other-', ''), ...rest)
      }
      return instead(transport, { dial })
    }
    const ends = [await neighbourhood.begin('a', noting), await neighbourhood.begin('b', noting)] as const
    ends[0].links.want(['b', 'other-b'])
    await scheduler.advance(500)
    ends[1].links.want(['a', 'other-a'])
    await scheduler.advance(20_000)
    dials.length = 0
    await scheduler.advance(100_000)
    assert.ok(dials.length <= 20, `${dials.length} dials in 100 s: ${dials.slice(0, 5).join(', ')}`)
    assert.equal(dials.filter((address) => !address.startsWith('other-')).length, 0)
    ends[0].links.closeLink('b' as MemberId, 'for the test')
    await scheduler.advance(500)
    for (const { told } of ends) assert.match(told.at(-1) ?? '', /^up/)
  })

  test('reports a link as down after a local close even if the peer is stalled', async (neighbourhood, scheduler) => {
    await neighbourhood.begin('b')
    const own = await neighbourhood.begin('a', withoutLeave)
    own.links.want(['b'])
    await scheduler.advance(200)
    own.links.want([])
    own.links.closeLink('b' as MemberId, 'silent for too long')
    assert.deepEqual(own.told, ['up b'], 'not inside the call')
    await scheduler.advance(1)
    assert.deepEqual(own.told, ['up b', 'down b: silent for too long'])
  })

  test('copies outgoing messages, so that the caller can reuse its buffers immediately', async (neighbourhood, scheduler) => {
    const [lower, higher] = await neighbourhood.beginLinked()
    const commits = Array.from({ length: 300 }, (_, index) => zxidOf(1, index + 1))
    // Send turns with one message, a few messages, and more than an earlier frame's buffer can hold.
    for (const [start, end] of [[0, 1] as const, [1, 4] as const, [4, 299] as const, [299, 300] as const]) {
      for (const committed of commits.slice(start, end)) {
        const parts = encodeMessage({ type: 'commit', committed })
        lower.links.send('b' as MemberId, parts)
        for (const part of parts) part.fill(0xff)
      }
      lower.links.flush()
      await scheduler.advance(10)
    }
    const received = higher.messages.map((message) => message.type === 'commit' && message.committed)
    assert.deepEqual(received, commits)
  })

  test('releases large buffers after an idle period', async (neighbourhood, scheduler) => {
    const buffers: number[] = []
    const own = await neighbourhood.begin('a', (transport) =>
      withSend(transport, (frame) => buffers.push(frame.buffer.byteLength)),
    )
    await neighbourhood.begin('b')
    own.links.want(['b'])
    await scheduler.advance(200)
    for (const count of [30_000, 100]) {
      const parts = encodeMessage({ type: 'commit', committed: zxidOf(1, 1) })
      for (let index = 0; index < count; index++) own.links.send('b' as MemberId, parts)
      own.links.flush()
      await scheduler.advance(1000)
    }
    const large = buffers.findIndex((bytes) => bytes > 100_000)
    assert.ok(large !== -1 && buffers.slice(large + 1).every((bytes) => bytes < 10_000), buffers.join(', '))
  })

  it('converges on one link when both members dial simultaneously, at startup and after a disconnect @slow', async () => {
    let replaced = 0
    for (let seed = 1; seed <= 50; seed++) {
      await using neighbourhood = new Neighbourhood(seed)
      const { scheduler, random } = neighbourhood
      const [lower, higher] = [await neighbourhood.begin('a'), await neighbourhood.begin('b')] as const
      lower.links.want(['b'])
      await scheduler.advance(random.random() * 8)
      higher.links.want(['a'])
      await scheduler.advance(5000)
      // If neither member knew which link was first, the higher id briefly used its own link.
      assert.deepEqual(lower.told, ['up b'], `seed ${seed}`)
      assert.equal(higher.told.at(-1), 'up a', `seed ${seed}`)
      replaced += higher.told.length - 1
      const ends = [lower, higher] as const
      for (const { told } of ends) told.length = 0
      ends[seed % 2 === 0 ? 0 : 1].links.closeLink((seed % 2 === 0 ? 'b' : 'a') as MemberId, 'for the test')
      await scheduler.advance(5000)
      for (const { told } of ends) assert.match(told.at(-1) ?? '', /^up/, `seed ${seed}`)
      replaced += lower.told.length + higher.told.length - 4
    }
    assert.ok(replaced < 25, `${replaced} links were replaced`)
  })

  it('replaces a half-open link once one end detects the failure', async () => {
    for (const noticing of ['a', 'b'] as const) {
      await using neighbourhood = new Neighbourhood(1)
      const { scheduler, network } = neighbourhood
      const ends = { a: await neighbourhood.begin('a'), b: await neighbourhood.begin('b') }
      const other = noticing === 'a' ? 'b' : 'a'
      for (const dialer of ['a', 'b'] as const) {
        ends[dialer].links.want([dialer === 'a' ? 'b' : 'a'])
        await scheduler.advance(1000)
      }
      network.resetHalf(ends[noticing].process, ends[other].process)
      await scheduler.advance(10_000)
      for (const { told } of Object.values(ends)) assert.equal(told.length, 3, told.join(', '))
    }
  })

  it('LG15: rejects a process running on a copied store until the original member has exited', async () => {
    for (const dialer of ['the copy', 'the member'] as const) {
      await using neighbourhood = new Neighbourhood(1)
      const { scheduler } = neighbourhood
      const [a, b] = await neighbourhood.beginLinked()
      const copy = await neighbourhood.begin('b', undefined, 'b2')
      if (dialer === 'the copy') copy.links.want(['a'])
      else a.links.want(['b', 'b2'])
      await scheduler.advance(10_000)
      const reason = 'another process with the same member id is running'
      assert.equal(copy.told.filter((text) => text.startsWith('up')).length, 0)
      assert.deepEqual(a.told, ['up b'])
      assert.match(a.warnings.join(), new RegExp(reason))
      if (dialer === 'the copy') assert.match(copy.links.failures().join(), new RegExp(reason))
      assert.deepEqual(b.told, ['up a'])

      b.process.kill()
      await scheduler.advance(15_000)
      assert.deepEqual(copy.told, ['up a'])
    }
  })

  test('disconnects a peer that is too slow to authenticate, without blocking other peers', async (neighbourhood, scheduler) => {
    const lower = await neighbourhood.begin('a')
    const { transport, about, ended } = strangerOf(neighbourhood)
    const hello = encodeHandshake({ type: 'hello', ...about })
    // Three peers: one is silent, one sends a hello but no proof, and one violates the protocol with a second hello.
    const said: readonly (readonly Uint8Array[])[] = [[], [hello], [hello, hello]]
    for (const frames of said) {
      const connection = await dialing(scheduler, transport)
      connection.open({ frame: () => {}, closed: () => ended.push(scheduler.now) })
      for (const frame of frames) connection.send(frame)
    }
    const higher = await neighbourhood.begin('b')
    higher.links.want(['a'])
    const { handshakeTimeoutMs } = defaultLimits.link
    await scheduler.advance(handshakeTimeoutMs - 100)
    assert.equal(ended.length, 1)
    await scheduler.advance(200)
    assert.equal(ended.length, 3)
    assert.deepEqual([lower.told, higher.told], [['up b'], ['up a']])
  })

  test('rejects a peer that impersonates a member or reflects handshake frames', async (neighbourhood, scheduler) => {
    const lower = await neighbourhood.begin('a')
    const higher = await neighbourhood.begin('b')
    higher.links.want(['a'])
    await scheduler.advance(100)
    const { transport, about, ended } = strangerOf(neighbourhood)
    let welcomes = 0
    // Impersonate the absent member c by reflecting the acceptor's proof and frames.
    for (const reflect of ['proof', 'welcome', 'hello'] as const) {
      const connection = await dialing(scheduler, transport)
      const frame = (bytes: Uint8Array): void => {
        const welcome = decodeHandshake(bytes)
        if (welcome.type !== 'welcome') return
        welcomes += 1
        if (reflect === 'welcome') connection.send(bytes)
        else if (reflect === 'proof') connection.send(encodeHandshake({ type: 'proof', proof: welcome.proof }))
        else connection.send(encodeHandshake({ ...welcome, type: 'hello' }))
      }
      connection.open({ frame, closed: () => ended.push(scheduler.now) })
      connection.send(encodeHandshake({ type: 'hello', ...about, id: 'c' as MemberId, name: 'c', address: 'c' }))
    }
    await scheduler.advance(1000)
    assert.deepEqual([welcomes, ended.length], [3, 3])
    assert.deepEqual([lower.told, higher.told], [['up b'], ['up a']])
  })
})

/** Creates a peer on the network that does not know the secret. */
function strangerOf({ network, scheduler }: Neighbourhood) {
  const process = new VirtualProcess('stranger', scheduler, { offsetMs: 0, rate: 1, timersFirst: false })
  const random = new Random(1, 'stranger')
  const about: Introduction = {
    version: protocolVersion,
    id: 'stranger' as MemberId,
    name: 'stranger',
    address: 'stranger',
    cluster: 'cluster',
    features: oldestCompatibleLevel,
    incarnation: random.bytes(16),
    nonce: random.bytes(16),
  }
  const ended: number[] = []
  return { transport: network.transport(process, 'stranger'), about, ended }
}

async function dialing(scheduler: Scheduler, transport: Transport): Promise<Connection> {
  const limits = { frameBytesMax: 4096, unprovenBytesMax: 4096, dialTimeoutMs: 1000 }
  const dialed = transport.dial('a', limits, new AbortController().signal)
  await scheduler.advance(10)
  return dialed
}
