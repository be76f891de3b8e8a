/** Delivery guarantees of topics: bursts, ordering across topics, offsets and nested topics. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import type { MessageInfo, SubscribeOptions } from '../../../lib/recipes/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { createTestEnsemble, deploymentMode } from '../modes/mode.ts'
import { Ensemble } from '../semantics/fixture.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

/** Subscribes to each path, and collects the messages and gaps of all subscriptions in one list. */
async function collect<V>(
  coord: Client<V>,
  paths: readonly string[],
  options: SubscribeOptions = {},
): Promise<unknown[]> {
  const received: unknown[] = []
  const onGap = (): void => void received.push('gap')
  for (const path of paths)
    await coord.topic(path).subscribe((message) => received.push(message), { onGap, ...options })
  return received
}

/** The change window holds 20 changes. */
const smallWindow = { session: { ...defaultLimits.session, window: { changes: 20, bytes: 1_000_000 } } }

describe('a topic', () => {
  it("delivers a burst of large messages that exceeds the member's retained change history", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const received = await ensemble.until(collect(coord, ['/uploads']))
    const parts = range(200).map((index) => coord.topic('/uploads').publish(new Uint8Array(64 * 1024).fill(index)))
    await ensemble.until(Promise.all(parts))
    await ensemble.advance(100)
    assert.deepEqual(
      received.map((part) => (part as Uint8Array)[0]),
      range(200),
    )
  })

  it('delivers a burst to every subscriber even if it is interleaved with unrelated writes @slow', async () => {
    await using ensemble = await Ensemble.start({ size: 3, limits: smallWindow })
    const { leader, follower } = ensemble
    await ensemble.until(leader.create('/other'))
    const subscribers = await ensemble.until(Promise.all(range(8).map(() => collect(follower, ['/t']))))
    const messages = range(600).map(String)
    const writes = messages.flatMap((message) => [leader.topic('/t').publish(message), leader.setData('/other', '')])
    await ensemble.until(Promise.all(writes))
    await ensemble.advance(100)
    for (const received of subscribers) assert.deepEqual(received, messages)
  })

  it('does not deliver a message published before subscribe(), even on a lagging member', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const leader = ensemble.coords.find(({ member }) => member.role === 'leader')
    const lagging = ensemble.coords.find((coord) => coord !== leader)
    assert.ok(leader !== undefined && lagging !== undefined)
    await ensemble.advance(100)
    ensemble.delay(leader, lagging, { min: 20, max: 20 })
    await ensemble.until(leader.topic('/orders').publish('before'))
    const received = await ensemble.until(collect(lagging, ['/orders']))
    await ensemble.until(leader.topic('/orders').publish('after'))
    await ensemble.advance(1_000)
    assert.deepEqual(received, ['after'])
  })

  it('delivers messages published to its exact path, even empty messages, but not messages published to subtopics', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const chat = await ensemble.until(collect(coord, ['/chat']))
    const nested = await ensemble.until(collect(coord, ['/chat/message'], { recursive: true }))
    const all = await ensemble.until(collect(coord, ['/'], { recursive: true }))
    const ping = await ensemble.until(collect(coord, ['/ping']))
    await ensemble.until(coord.topic('/chat/message').publish('nested'))
    await ensemble.until(coord.topic('/chat').publish('own'))
    await ensemble.until(coord.topic('/ping').publish(undefined))
    await ensemble.advance(10)
    assert.deepEqual([chat, nested, ping, all], [['own'], ['nested'], [undefined], ['nested', 'own', undefined]])
  })

  it("preserves a publisher's message order across several topics, even if a topic's node must first be created or recreated @slow", async () => {
    const networkDelayMs = { min: 0, max: 5 }
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', networkDelayMs })
    const [a, b] = ensemble.coords
    const paths = ['/orders/created', '/orders/paid', '/mails']
    const received = await ensemble.until(collect(b, paths))
    const publishAll = async (numbers: readonly number[], pathOf: (number: number) => number): Promise<void> => {
      const published = numbers.map((number) => a.topic(paths[pathOf(number)] as string).publish(number))
      await ensemble.until(Promise.all(published))
      await ensemble.advance(100)
      assert.deepEqual(received.splice(0), numbers)
    }
    await publishAll(range(700), (number) => (number % 50 === 49 ? 1 : Number(number % 7 === 3) * 2))
    // Only the first topic expires.
    for (let round = 0; round < 3; round += 1) {
      await ensemble.advance(250_000)
      await publishAll(range(2), (number) => number + 1)
    }
    assert.equal(await a.exists('/orders/created/message'), undefined)
    await publishAll(range(6), (number) => number % 3)
  })

  it('preserves message order across topics and namespaces after the subscriber loses its session @slow', async () => {
    await using ensemble = await Ensemble.start({ size: 3, join: { sessionTimeoutMs: 3_000 } })
    const { leader, follower } = ensemble
    const received = await ensemble.until(collect(follower, ['/a']))
    await ensemble.until(
      follower
        .namespace('/app')
        .topic('/b')
        .subscribe((message) => received.push(message)),
    )
    ensemble.isolate(follower)
    await ensemble.advance(10_000)
    assert.equal(follower.state, 'lost')
    const topics = [leader.topic('/a'), leader.namespace('/app').topic('/b')] as const
    const messages = range(600).map(String)
    await ensemble.until(
      Promise.all(messages.map((message, index) => topics[index % 9 === 0 ? 1 : 0].publish(message))),
    )
    ensemble.heal()
    await ensemble.advance(10_000)
    assert.deepEqual(received, messages)
  })

  it('retries unsent messages in order in the next session, and never sends a message whose publish() rejected', async () => {
    await using ensemble = await Ensemble.start({
      size: 3,
      join: { sessionTimeoutMs: 3_000, requestTimeoutMs: 20_000 },
    })
    const { leader, follower } = ensemble
    const received = await ensemble.until(collect(leader, ['/a', '/b']))
    const publishAcrossSessionLoss = async (): Promise<Promise<unknown>[]> => {
      ensemble.isolate(follower)
      while (follower.state === 'connected') await ensemble.advance(10)
      const early = [follower.topic('/a').publish('1'), follower.topic('/b').publish('2')]
      await ensemble.advance(5_000)
      assert.equal(follower.state, 'lost')
      return early
    }
    const early = await publishAcrossSessionLoss()
    const late = follower.topic('/a').publish('3')
    ensemble.heal()
    await ensemble.until(Promise.all([...early, late]))
    const rejected = await publishAcrossSessionLoss()
    // A remote client cannot know the outcome of a write that has reached its member.
    const code =
      deploymentMode.sessionFactoryFor === undefined ? /^COORD_NO_QUORUM$/ : /^COORD_(NO_QUORUM|CONNECTION_LOSS)$/
    await ensemble.until(Promise.all(rejected.map((call) => assert.rejects(call, { code }))))
    ensemble.heal()
    await ensemble.advance(10_000)
    assert.deepEqual(received, ['1', '2', '3'])
  })

  it('delivers a message immediately instead of waiting for the next periodic watch progress notification', async () => {
    await using ensemble = await Ensemble.start()
    const received = await ensemble.until(collect(ensemble.coord, ['/busy', '/quiet']))
    await ensemble.advance(1_000)
    await ensemble.until(ensemble.coord.topic('/busy').publish('now'))
    await ensemble.advance(1)
    assert.deepEqual(received, ['now'])
  })

  it('resumes a subscription after an offset, and reports the topic and offset of each message', async () => {
    await using ensemble = await Ensemble.start({ size: 3 })
    const [sender, receiver] = [ensemble.leader.namespace('/app'), ensemble.follower.namespace('/app')]
    const paths = ['/rooms/a', '/rooms/a', '/rooms', '/rooms/b/c', '/roomservice']
    const offsets = await ensemble.until(Promise.all(paths.map((path) => sender.topic(path).publish(path))))
    const [from] = offsets
    const infos: MessageInfo[] = []
    await ensemble.until(receiver.topic('/rooms').subscribe((_, info) => infos.push(info), { from, recursive: true }))
    const single = await ensemble.until(collect(receiver, ['/rooms/a'], { from }))
    await ensemble.advance(10)
    assert.deepEqual(
      infos,
      [1, 2, 3].map((index) => ({ topic: paths[index], offset: offsets[index] })),
    )
    assert.deepEqual(single, ['/rooms/a'])
  })

  it('resumes a quiet topic after three days without a gap @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [coord] = ensemble.coords
    const [from] = await ensemble.until(Promise.all(['1', '2', '3'].map((text) => coord.topic('/t').publish(text))))
    await ensemble.skip(3 * 86_400_000)
    const received = await ensemble.until(collect(coord, ['/t'], { from }))
    await ensemble.advance(10)
    assert.deepEqual(received, ['2', '3'])
  })

  it('reports a gap when resuming from an offset older than the retained history, unless no message was missed', async () => {
    await using ensemble = await Ensemble.start({ limits: smallWindow })
    const { coord } = ensemble
    const offsets = await ensemble.until(Promise.all(['1', '2', '3'].map((text) => coord.topic('/t').publish(text))))
    await ensemble.until(Promise.all(range(30).map((index) => coord.create(`/n${index}`))))
    const froms = [offsets[0], offsets[2], 2n ** 62n]
    const subscribers = await ensemble.until(Promise.all(froms.map((from) => collect(coord, ['/t'], { from }))))
    await ensemble.advance(10)
    await ensemble.until(coord.topic('/t').publish('4'))
    await ensemble.advance(10)
    assert.deepEqual(subscribers, [['gap', '3', '4'], ['4'], ['gap', '4']])
  })

  it('calls a variadic listener with the message as its only argument', async () => {
    await using ensemble = await Ensemble.start()
    const topic = ensemble.coord.topic('/t')
    const received: unknown[] = []
    await ensemble.until(topic.subscribe(received.push.bind(received)))
    await ensemble.until(topic.publish('only'))
    await ensemble.advance(10)
    assert.deepEqual(received, ['only'])
    await assert.rejects(
      topic.subscribe(() => {}, { from: 1 as never }),
      /a zxid must be a bigint/,
    )
    await assert.rejects(
      topic.subscribe(() => {}, { recursive: 'yes' as never }),
      /recursive must be/,
    )
  })

  it("warns about a gap, with the topic's path, if there is no onGap handler", async () => {
    await using ensemble = await Ensemble.start({ size: 3, limits: { tail: { entries: 5, bytes: 100_000 } } })
    const { leader, follower } = ensemble
    const warnings: string[] = []
    const onWarning = ({ message }: Error): void => void warnings.push(message)
    await ensemble.until(follower.topic('/pictures').subscribe(() => {}))
    await ensemble.until(collect(follower, ['/pictures']))
    process.on('warning', onWarning)
    try {
      ensemble.isolate(follower)
      for (const number of range(30)) await ensemble.until(leader.topic('/pictures').publish(`${number}`))
      await ensemble.advance(5_000)
      ensemble.heal()
      await ensemble.advance(10_000)
      await new Promise(setImmediate)
    } finally {
      process.off('warning', onWarning)
    }
    assert.equal(warnings.filter((text) => text.includes('/pictures may have missed messages')).length, 1)
  })
})
