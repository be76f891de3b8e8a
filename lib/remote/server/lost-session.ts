/**
 * Notifies a client that its session is lost, and waits for the client to acknowledge that it has dropped the session's
 * locks.
 */
import { zxidZero } from '../../base/zxid.ts'
import type { Channel } from '../protocol/channel.ts'
import { isCallFrame } from '../protocol/client-messages.ts'
import type { Hello, ItemFrame, Welcome } from '../protocol/protocol.ts'

const reason = 'the member has lost its data, including this session'

/**
 * Sends the loss notification and returns the handler for the client's messages. Calls `onAcknowledged` when the client
 * confirms receipt.
 */
export function notifySessionLost(
  channel: Channel,
  { opening, sentAt }: Hello,
  onAcknowledged: () => void,
): (message: unknown) => void {
  const { id = 0n, password = new Uint8Array() } = opening.attach ?? {}
  const { timeoutMs } = opening
  channel.send({
    kind: 'welcome',
    resumed: false,
    received: 0,
    id,
    password,
    timeoutMs,
    root: '',
  } satisfies Welcome)
  const loss = { cause: 'majorityLost', by: 'host', durationMs: undefined } as const
  channel.send({
    kind: 'items',
    items: [{ kind: 'state', state: 'lost', reason, seen: zxidZero, loss }],
    received: 0,
    zxid: zxidZero,
    serving: true,
    level: undefined,
    confirmedMs: undefined,
    heardAt: sentAt,
    isPing: false,
  } satisfies ItemFrame)
  return (message) => {
    // Only an explicit acknowledgement proves that the client has dropped its locks. A closed channel is
    // indistinguishable from a network failure.
    if (isCallFrame(message) && message.received >= 1) onAcknowledged()
  }
}
