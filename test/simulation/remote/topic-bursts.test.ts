/** Subscribers whose streams stay pulled lose and reorder nothing when they move to another member. */
import assert from 'node:assert/strict'
import { Random } from '../../../lib/testing/random.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

const lengths = [8, 8, 8, 8, 100, 3000, 20_000, 140_000]
const count = 300
const messageAt = (index: number): Buffer => Buffer.alloc(lengths[index % lengths.length] as number, `${index},`)

describe('bursts of topic messages', () => {
  for (const fault of ['a crash', 'a graceful close', 'a broken connection', 'a new leader'])
    for (const seed of [1, 2])
      it(`arrive once and in order across topics after ${fault}, with seed ${seed}`, async () => {
        await using fleet = await VirtualFleet.start({ seed, delayMs: { min: 0, max: 5 } })
        const random = new Random(seed, fault)
        const subscriber = fleet.connect<Buffer>({ valueEncoding: 'buffer' })
        const areExpected: boolean[] = []
        const onMessage = (message: Buffer): void =>
          void areExpected.push(message.equals(messageAt(areExpected.length)))
        const onGap = (): void => void areExpected.push(false)
        for (const path of ['/0', '/1', '/2'])
          await fleet.until(subscriber.client.topic<Buffer>(path).subscribe(onMessage, { onGap }))
        const serving = fleet.serving()
        const publisher = fleet.machines.find((machine) => machine !== serving)?.coord ?? assert.fail()
        const faultAt = random.between(50, 250)
        const published: Promise<unknown>[] = []
        for (let index = 0; index < count; index += 1) {
          published.push(publisher.topic(`/${random.between(0, 2)}`).publish(messageAt(index)))
          if (random.chance(0.2)) await fleet.advance(random.between(0, 10))
          if (index !== faultAt) continue
          if (fault === 'a crash') fleet.crash(serving)
          else if (fault === 'a graceful close') published.push(serving.coord?.close() ?? assert.fail())
          else if (fault === 'a broken connection') fleet.cut(subscriber)
          else for (const { member } of fleet.machines) member?.step({ type: 'stepDown' })
        }
        await fleet.until(Promise.all(published))
        await fleet.advance(10_000)
        assert.deepEqual([areExpected.length, areExpected.indexOf(false)], [count, -1])
      })

  it('keep their content while they wait in the frames of a remote publisher for a slow subscriber', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 } })
    const connect = () => fleet.connect<Buffer>({ valueEncoding: 'buffer' })
    const [publisher, subscriber] = [connect(), connect()]
    const received: Buffer[] = []
    await fleet.until(subscriber.client.topic<Buffer>('/news').subscribe((message) => void received.push(message)))
    const messages = Array.from({ length: 30 }, (_, index) => Buffer.alloc(50_000, index))
    fleet.isolate(subscriber)
    for (const message of messages) await fleet.until(publisher.client.topic<Buffer>('/news').publish(message))
    assert.equal(received.length, 0)
    fleet.world.network.heal()
    await fleet.advance(5_000)
    assert.deepEqual(
      received.map((message) => messages.findIndex((sent) => sent.equals(message))),
      [...messages.keys()],
    )
  })
})
