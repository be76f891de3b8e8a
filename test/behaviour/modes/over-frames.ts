/** A session factory that reaches its member like a remote client: one connection per session, with zero latency. */
import { connectionPair } from '../../../adapters/transport-memory/memory-connection.ts'
import type { SessionFactoryContext } from '../../../lib/join/join-context.ts'
import type { SessionFactory } from '../../../lib/ports/session-link.ts'
import { RemoteConnector } from '../../../lib/remote/client/connector.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'

const end = { remoteAddress: 'here', frameBytesMax: 16 * 2 ** 20 } as const

export function overFrames({ clock, entropy, hosting }: SessionFactoryContext): SessionFactory {
  let host: RemoteHost | undefined
  return new RemoteConnector({
    clock,
    entropy,
    dial: async () => {
      const [near, far] = connectionPair((callback) => clock.defer(callback), [end, end])
      host ??= new RemoteHost(hosting())
      host.serve(frameChannel(far), () => fullGrant)
      return frameChannel(near)
    },
  })
}
