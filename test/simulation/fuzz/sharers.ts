/** Fuzzes the host of a shared member with whole or fragmented messages, from a peer that may not read its replies. */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { featureLevel } from '../../../lib/core/features.ts'
import type { MemberView } from '../../../lib/modes/member-proxy/member-view.ts'
import { HostServer } from '../../../lib/modes/share/host-server.ts'
import { channelToNonHost } from '../../../lib/modes/share/socket-channel.ts'
import { valueToBytes } from '../../../lib/remote/protocol/value-bytes.ts'
import type { Random } from '../../../lib/testing/random.ts'
import { damaged, mutated } from './mutations.ts'
import { anyCall, anyQuestion, type Visit } from './protocols.ts'

const link = 'ab'.repeat(16)
const hello = {
  kind: 'hello',
  version: 1,
  link,
  nextLink: link,
  opening: { timeoutMs: 10_000, requestTimeoutMs: 10_000, answeredThrough: 0, owner: 'of the test' },
  received: 0,
  sentAt: 1,
}
const greetings = [
  hello,
  { ...hello, level: featureLevel },
  { ...hello, level: featureLevel },
  { kind: 'look', level: featureLevel },
  ...['ask', 'session'].map((purpose) => ({ kind: 'operate', purpose })),
]

/** Encodes a message with a length prefix, occasionally corrupting either. */
function framed(message: unknown, random: Random): Uint8Array {
  const bytes = valueToBytes(message)
  const sent = random.chance(0.1) ? damaged(bytes, random) : bytes
  const head = Buffer.alloc(4)
  head.writeUInt32BE(random.chance(0.05) ? random.pick([0, 2 ** 24, 2 ** 24 + 1, 2 ** 32 - 1]) : sent.length)
  return Buffer.concat([head, sent])
}

export const visitShared: Visit = async ({ coord }, random, advance) => {
  const reception = new HostServer({
    localJoins: () => 1,
    coord,
    served: Promise.resolve(),
    view: () => ({ kind: 'view' }) as MemberView,
    level: () => 1,
    deadSessionsEnded: () => Promise.resolve(),
  })
  const isRead = random.chance(0.8)
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => isRead && done() })
  reception.receive(channelToNonHost(socket as Socket))
  const send = async (message: unknown): Promise<void> => {
    const bytes = framed(message, random)
    const cut = random.chance(0.3) ? random.between(0, bytes.length) : bytes.length
    for (const part of [bytes.subarray(0, cut), bytes.subarray(cut)]) {
      if (part.length > 0 && !socket.destroyed) socket.push(part)
      await setImmediate()
      await advance(1)
    }
  }
  const first = random.pick(greetings)
  await send(random.chance(0.2) ? mutated(first, random) : first)
  if ('purpose' in first && first.purpose === 'session') await send(hello)
  await advance(5)
  let cxid = 0
  for (let id = 1; id < 8 && !socket.destroyed; id += 1) {
    const isQuestion = 'purpose' in first && first.purpose === 'ask' ? random.chance(0.9) : random.chance(0.05)
    const call = { ...anyCall(random, cxid + 1), id }
    if (call.kind === 'write') cxid += 1
    const calls = { kind: 'calls', calls: [call], received: 0, sentAt: 1 }
    await send(isQuestion ? anyQuestion(random, id) : random.chance(0.05) ? mutated(calls, random) : calls)
    reception.broadcastView()
  }
  socket.destroy()
  await setImmediate()
  reception.close()
}
