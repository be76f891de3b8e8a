/** Observes the calls that recipes make on a client's session. */
import type { Client } from '../../../lib/index.ts'

/** Calls `onCall` when a call has been sent. If it returns false, the call never settles. */
export function interceptCalls({ session }: Pick<Client, 'session'>, onCall: () => boolean): void {
  const perform = session.perform.bind(session)
  session.perform = (...call) => {
    const reply = perform(...call)
    if (onCall()) return reply
    reply.catch(() => {})
    return new Promise(() => {})
  }
  // Without these shortcuts, every read goes through `perform`, as on a remote client.
  session.readNow = () => undefined
  session.readBatched = () => undefined
}
