/** A session factory that reaches its member through the worker thread protocol, with both sides on the same clock. */
import type { SessionFactoryContext } from '../../../lib/join/join-context.ts'
import { GuardRegistry } from '../../../lib/modes/thread/guard-registry.ts'
import { MainClock, pulse, pulseBytes } from '../../../lib/modes/thread/main-clock.ts'
import { SessionServer } from '../../../lib/modes/thread/session-server.ts'
import { ThreadConnector } from '../../../lib/modes/thread/thread-connector.ts'
import type { SessionFactory } from '../../../lib/ports/session-link.ts'
import { channelPair } from '../../unit/modes/thread/threaded.ts'

/** Overrides the default, which is the session timeout, because tests use short timeouts. */
const stallAllowanceMs = 1_000

export function overThread({ clock, entropy, member, hosting }: SessionFactoryContext): SessionFactory {
  const memory = new SharedArrayBuffer(pulseBytes)
  pulse(memory, clock, stallAllowanceMs / 5, () => 0)
  let server: SessionServer | undefined
  return new ThreadConnector({
    clock,
    entropy,
    dial: async () => {
      const [near, far] = channelPair({ clock }, { clock })
      server ??= new SessionServer({
        hosting: hosting(),
        main: new MainClock(memory, () => clock.now()),
        stallAllowanceMs,
        guards: new GuardRegistry(member),
      })
      server.serve(far)
      return near
    },
  })
}
