/** The member interface that is needed to serve remote clients, and the default limits on their resource use. */
import type { Hosting } from '../../ports/hosting.ts'
import { windowWeightMax } from '../protocol/weight.ts'

export type ClientHosting = Pick<Hosting, 'door' | 'clock' | 'lastZxid' | 'serving'> &
  Partial<Pick<Hosting, 'lostBy' | 'hasNode' | 'drainables'>>

const MiB = 1024 * 1024

export const defaultServedLimits = {
  // The maximum number of sessions whose clients are connected or may reconnect. Further clients are rejected.
  sessionsMax: 50_000,
  // The maximum of the send window, in unacknowledged bytes. When the window is full, further replies and calls are
  // queued.
  windowBytes: windowWeightMax as number,
  // Whether the window adapts to the connection's bandwidth, and large replies are fragmented.
  adaptsToBandwidth: true,
  // The maximum size of one reply. It is also the slow-client threshold: a client that stops reading while more than
  // this many bytes are buffered is disconnected, and its buffered messages are discarded.
  unreadBytesMax: 64 * MiB,
  // How long a client with more than `unreadBytesMax` buffered may go without acknowledging a message before it is
  // disconnected. The session survives if the client reconnects before the session times out.
  unreadMsMax: 10_000,
  // Further reads are rejected while more than this many bytes are buffered for a client.
  heldBytesMax: 1024 * MiB,
  // The maximum number of in-flight writes, and the maximum total size of all in-flight calls. Further calls are
  // queued.
  openWritesMax: 4_096,
  openBytesMax: 64 * MiB,
  // The maximum number and total size of a client's queued calls. Exceeding either limit disconnects the client and
  // discards the queue.
  waitingCallsMax: 131_072,
  waitingBytesMax: 32 * MiB,
}

export type ServedLimits = typeof defaultServedLimits

/** The limits for `thread` and `share`, where a late acknowledgement indicates a busy event loop and not a slow link. */
export const localServedLimits: ServedLimits = { ...defaultServedLimits, adaptsToBandwidth: false }
