import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import type { Connection, Listener, Transport, TransportLimits } from '../../../lib/ports/index.ts'
import { type TransportFixture, transportSuite } from '../../../lib/suites/index.ts'
import { expectKilled, testTogether } from './run-suite.ts'

/** Sends one frame at a time, like a socket whose kernel buffer is full. */
function withSendQueue(sound: Connection): Partial<Connection> {
  let sent = Promise.resolve()
  return {
    send(frame, written) {
      sent = sent.then(async () => {
        await sleep(1)
        sound.send(frame)
        written?.()
      })
    },
  }
}

/**
 * Connection faults. Each entry has a description, the test that must detect the fault, and the faulty implementation.
 */
const connectionMutants: [what: string, killer: string, mutate: (sound: Connection) => Partial<Connection>][] = [
  [
    'a frame that is sent with the rest of its buffer',
    'a frame that is a subarray arrives as a Uint8Array, without the rest of its buffer',
    (sound) => ({ send: (frame) => sound.send(new Uint8Array(frame.buffer)) }),
  ],
  [
    'a limit of 1 MiB per frame',
    'a frame of 8 MiB, which is a member’s frameBytesMax, arrives',
    (sound) => ({ send: (frame) => (frame.length > 2 ** 20 ? sound.close('too large') : sound.send(frame)) }),
  ],
  [
    'a lost frame',
    'frames sent before a close still arrive',
    (sound) => {
      let sent = 0
      return {
        send(frame) {
          sent += 1
          if (sent !== 7) sound.send(frame)
        },
      }
    },
  ],
  [
    'reordered frames',
    'frames sent over many event-loop turns arrive in order',
    (sound) => {
      let held: Uint8Array | undefined
      return {
        send(frame) {
          if (held === undefined) {
            held = frame
            return
          }
          sound.send(frame)
          sound.send(held)
          held = undefined
        },
      }
    },
  ],
  [
    'fragmented frames',
    'frames sent over many event-loop turns arrive in order',
    (sound) => ({
      send(frame) {
        sound.send(frame.subarray(0, 50))
        sound.send(frame.subarray(50))
      },
    }),
  ],
  [
    'a transport that overwrites the sender’s frame',
    'modifying a received frame affects neither the sender’s bytes nor other frames',
    (sound) => ({
      send(frame) {
        sound.send(frame)
        frame.fill(0)
      },
    }),
  ],
  [
    'a `written` callback that runs too early',
    'a frame arrives intact if the sender overwrites it in the written callback',
    (sound) => ({
      send(frame, written) {
        setImmediate(() => sound.send(frame))
        if (written !== undefined) queueMicrotask(written)
      },
    }),
  ],
  [
    'a `bufferedBytes` that ignores the queued frames',
    'bufferedBytes counts the frames that are still queued',
    (sound) => ({ ...withSendQueue(sound), bufferedBytes: 0 }),
  ],
  [
    'a close() that drops the queued frames',
    'close writes the frames that are still queued',
    (sound) => withSendQueue(sound),
  ],
  [
    'a `closed` handler that runs twice',
    'the dialling side closes: each side is notified once, with a reason',
    (sound) => ({
      open: (handlers) =>
        sound.open({
          frame: (frame) => handlers.frame(frame),
          closed(reason) {
            handlers.closed(reason)
            setImmediate(() => handlers.closed(reason))
          },
        }),
    }),
  ],
  [
    'a send() that throws after close()',
    'send after close is harmless',
    (sound) => {
      let isClosed = false
      return {
        send(frame) {
          if (isClosed) throw new Error('closed')
          sound.send(frame)
        },
        close(reason) {
          isClosed = true
          sound.close(reason)
        },
      }
    },
  ],
  [
    'a callback that runs synchronously inside close()',
    'no callback runs inside close',
    (sound) => {
      let onClosed: (reason: string) => void = () => {}
      return {
        open(handlers) {
          onClosed = (reason) => handlers.closed(reason)
          sound.open({ frame: (frame) => handlers.frame(frame), closed() {} })
        },
        close(reason) {
          sound.close(reason)
          onClosed('closed')
        },
      }
    },
  ],
]

/** Faults of the transport itself. */
const transportMutants: [what: string, killer: string, mutate: (sound: Transport) => Partial<Transport>][] = [
  [
    'a missing `exposed`',
    'exposed is a boolean, because it decides whether members need a secret',
    () => ({ exposed: undefined as never }),
  ],
  [
    'a `place` that is a string',
    'a listener’s place is undefined, or has a name and is open',
    (sound) => ({
      listen: async (...args) => ({ ...((await sound.listen(...args)) as Listener), place: 'port 1' as never }),
    }),
  ],
  [
    'an `unprovenBytesMax` that is never lifted',
    'unprovenBytesMax does not limit a connection after admit',
    (sound) => ({
      listen: (accept, limits) =>
        sound.listen(accept, { ...limits, frameBytesMax: limits.unprovenBytesMax ?? limits.frameBytesMax }),
    }),
  ],
  [
    'an abort signal that is ignored',
    'aborting a dial in progress rejects with the abort reason and leaves no connection',
    (sound) => ({ dial: (address, limits) => sound.dial(address, limits, new AbortController().signal) }),
  ],
  [
    'an unenforced frame size limit',
    'a frame over the limit from the dialling side closes the connection',
    (sound) => {
      const larger = (limits: TransportLimits): TransportLimits => ({ ...limits, frameBytesMax: 1e9 })
      return {
        listen: (accept, limits) => sound.listen(accept, larger(limits)),
        dial: (address, limits, signal) => sound.dial(address, larger(limits), signal),
      }
    },
  ],
  [
    'a listener whose close() is a no-op',
    'closing the listener closes its connections and stops accepting',
    (sound) => ({
      async listen(accept, limits) {
        const listener = (await sound.listen(accept, limits)) as Listener
        return { address: listener.address, close: async () => {} }
      },
    }),
  ],
  [
    'a listener address that is not normalized',
    'a listener’s address is already normalized',
    (sound) => ({ normalize: (address) => `${sound.normalize(address)}/` }),
  ],
]

describe('the conformance suite for transport adapters detects @slow', () => {
  const mutants: [what: string, killer: string, mutate: MutateTransport][] = [
    ...connectionMutants.map(([what, killer, mutate]): (typeof mutants)[number] => [
      what,
      killer,
      (sound) => withConnections(sound, mutate),
    ]),
    ...transportMutants,
  ]
  testTogether(mutants.map(([what, killer, mutate]) => [what, () => expectKilled(suiteOver(mutate), killer)]))
})

type MutateTransport = (sound: Transport) => Partial<Transport>

const suiteOver =
  (mutate: MutateTransport) =>
  (test: Parameters<typeof transportSuite>[0]['test']): void =>
    transportSuite({ test, factory: () => fixture(mutate) })

function fixture(mutate: MutateTransport): TransportFixture {
  const network = new MemoryNetwork()
  let count = 0
  return {
    transport() {
      count += 1
      const sound = network.transport(`member-${count}`)
      return {
        exposed: sound.exposed,
        listen: (accept, limits) => sound.listen(accept, limits),
        dial: (address, limits, signal) => sound.dial(address, limits, signal),
        normalize: (address) => sound.normalize(address),
        setRef: (held) => sound.setRef(held),
        close: () => sound.close(),
        ...mutate(sound),
      }
    },
    nowhere: 'nowhere',
  }
}

function withConnections(sound: Transport, mutate: (sound: Connection) => Partial<Connection>): Partial<Transport> {
  return {
    listen: (accept, limits) => sound.listen((connection) => accept(mutant(connection, mutate)), limits),
    dial: async (address, limits, signal) => mutant(await sound.dial(address, limits, signal), mutate),
  }
}

function mutant(sound: Connection, mutate: (sound: Connection) => Partial<Connection>): Connection {
  return {
    remoteAddress: sound.remoteAddress,
    get bufferedBytes() {
      return sound.bufferedBytes
    },
    open: (handlers) => sound.open(handlers),
    send: (frame) => sound.send(frame),
    close: (reason) => sound.close(reason),
    ...mutate(sound),
  }
}
