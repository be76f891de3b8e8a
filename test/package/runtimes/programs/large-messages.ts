/**
 * Usage: `DIRECTORY`. A member keeps large messages in the frames in which they arrived, so the runtime's sockets must
 * not reuse that memory. The pauses let the timer for slow disk writes fire between its uses.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'

const options = { share: process.argv[2] as string, valueEncoding: 'buffer' } as const
const [publisher, subscriber] = [await joinEnsemble(options), await joinEnsemble(options)]
const lengths = [10, 2_000, 30_000, 30_000, 60_000, 60_000, 300_000]
const messages = Array.from({ length: 70 }, (_, index) =>
  Buffer.alloc(lengths[index % lengths.length] as number, index),
)
const received: Buffer[] = []
await subscriber.topic<Buffer>('/news').subscribe((message) => void received.push(message))
const topic = publisher.topic<Buffer>('/news')
for (let start = 0; start < messages.length; start += 10) {
  await Promise.all(messages.slice(start, start + 10).map((message) => topic.publish(message)))
  await sleep(30)
}
while (received.length < messages.length) await sleep(10)
assert.equal(
  received.findIndex((message, index) => !message.equals(messages[index] as Buffer)),
  -1,
)
await subscriber.close()
await publisher.close()
console.log('ok')
