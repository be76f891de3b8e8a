/** The cost of topics, in virtual time and in counted work. */
import assert from 'node:assert/strict'
import { MessageReader } from '../../../lib/recipes/topics/message-reader.ts'
import { ServedLink } from '../../../lib/remote/server/served-link.ts'
import { SessionReads } from '../../../lib/runtime/sessions/session-reads.ts'
import { WatchStream } from '../../../lib/runtime/sessions/watch-streams.ts'
import { followerOf } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

/** Counts the uses of a method or getter. */
function counted(prototype: object, name: string): Disposable & { count: number } {
  const original = Object.getOwnPropertyDescriptor(prototype, name) as PropertyDescriptor
  const counter = { count: 0, [Symbol.dispose]: () => void Object.defineProperty(prototype, name, original) }
  Object.defineProperty(prototype, name, {
    get() {
      counter.count += 1
      return Reflect.get(Object.defineProperty({}, name, original), name, this)
    },
  })
  return counter
}

describe('the cost of a topic', () => {
  it('is a few round trips for a burst to many new topics', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', networkDelayMs: 1 })
    const [coord, began] = [followerOf(ensemble.coords), ensemble.now]
    const offsets = await ensemble.until(
      Promise.all(range(300).map((user) => coord.topic(`/users/${user}`).publish(1))),
    )
    assert.ok(offsets.every((offset, index) => offset > (offsets[index - 1] ?? 0n)))
    assert.ok(ensemble.now - began < 20, `${ensemble.now - began} virtual ms`)
  })

  it('does not depend on the number of idle subscriptions, and needs few pulls @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const received: unknown[] = []
    const subscribe = (user: number) => coord.topic(`/users/${user}`).subscribe((message) => received.push(message))
    await ensemble.until(Promise.all(range(500).map(subscribe)))
    await ensemble.advance(1_000)
    using checks = counted(WatchStream.prototype, 'isCaughtUp')
    using advances = counted(MessageReader.prototype, 'onProgress')
    using pulls = counted(SessionReads.prototype, 'pullStream')
    for (const number of range(50)) {
      await ensemble.until(coord.topic('/users/0').publish(number))
      await ensemble.advance(10)
    }
    assert.deepEqual(received, range(50))
    assert.ok(checks.count < 500 && advances.count < 500, `${checks.count} checks, ${advances.count} advances`)
    assert.ok(pulls.count <= 3, `${pulls.count} pulls`)
  })

  it('is few batches and few pulls for bursts to many subscribers @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const received = range(20).map((): unknown[] => [])
    const topic = coord.topic('/news')
    await ensemble.until(Promise.all(received.map((own) => topic.subscribe((message) => own.push(message)))))
    await ensemble.advance(1_000)
    using batches = counted(MessageReader.prototype, 'onEvents')
    using pulls = counted(SessionReads.prototype, 'pullStream')
    for (const burst of range(5)) {
      await ensemble.until(Promise.all(range(10).map((number) => topic.publish(10 * burst + number))))
      await ensemble.advance(10)
    }
    for (const own of received) assert.deepEqual(own, range(50))
    assert.equal(pulls.count, 0)
    assert.ok(batches.count <= 20 * 5 * 3, `${batches.count} batches`)
  })
})

describe('the cost of a topic for remote clients', () => {
  const connect = (fleet: VirtualFleet) => fleet.connect<unknown>({ valueEncoding: 'json' }).client

  it('is one batch per commit and subscriber', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const received = range(5).map((): unknown[] => [])
    for (const own of received) {
      const topic = connect(fleet).topic('/news')
      await fleet.until(topic.subscribe((message) => own.push(message)))
    }
    const topic = connect(fleet).topic('/news')
    await fleet.until(topic.publish(0))
    await fleet.advance(1_000)
    using batches = counted(MessageReader.prototype, 'onEvents')
    for (const burst of range(3)) {
      await fleet.until(Promise.all(range(10).map((number) => topic.publish(10 * burst + number + 1))))
      await fleet.advance(100)
    }
    for (const own of received) assert.deepEqual(own, range(31))
    assert.equal(batches.count, 5 * 3)
  })

  it("does not make the reply to a publish overtake the publisher's own message", async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const [topic, order] = [connect(fleet).topic('/news'), [] as unknown[]]
    await fleet.until(topic.subscribe((message) => order.push(message)))
    await fleet.advance(1_000)
    for (const number of range(2)) await fleet.until(topic.publish(number).then(() => order.push('published')))
    assert.deepEqual(order, [0, 'published', 1, 'published'])
  })

  it('is one frame for the acknowledgement of a large message and the next pull', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const [topic, subscribed] = [connect(fleet).topic('/news'), connect(fleet).topic('/news')]
    const received: unknown[] = []
    await fleet.until(subscribed.subscribe((message) => received.push(message)))
    const publish = async (count: number): Promise<void> => {
      for (const _ of range(count)) {
        await fleet.until(topic.publish('x'.repeat(150_000)))
        await fleet.advance(20)
      }
    }
    // The send windows must grow first.
    await publish(5)
    using frames = counted(ServedLink.prototype, 'onMessage')
    await publish(10)
    assert.equal(received.length, 15)
    assert.ok(frames.count < 25, `${frames.count} frames`)
  })
})
