import { Session } from '../../../lib/api/session.ts'
import { codecOf, type ValueCodec } from '../../../lib/api/values/values.ts'
import type { SessionCall, SessionFactory, SessionItem } from '../../../lib/ports/session-link.ts'
import { SystemEntropy } from '../../../lib/runtime/system-entropy.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'

interface Linked {
  readonly session: Session<Uint8Array>
  readonly calls: SessionCall[]
  readonly deliver: (item: SessionItem) => void
}

/** Creates a session on a fake link that the test controls. */
export function linkedSession(onCall: (call: SessionCall) => void = () => {}, link = { level: 1 }): Linked {
  const calls: SessionCall[] = []
  let deliver: Linked['deliver'] | undefined
  const call = (made: SessionCall): void => {
    calls.push(made)
    onCall(made)
  }
  const sessionFactory: SessionFactory = {
    open: (_opening, to) => {
      deliver = to
      return {
        id: 1n as never,
        password: new Uint8Array(16),
        timeoutMs: 1_000,
        get level(): number {
          return link.level
        },
        call,
        touch() {},
        abandon() {},
      }
    },
  }
  const surroundings = { clock: new SystemClock(), entropy: new SystemEntropy() }
  const options = { ...surroundings, sessionFactory, timeoutMs: 1_000, requestTimeoutMs: 1_000 }
  const session = new Session(options, codecOf('view') as ValueCodec<Uint8Array>)
  return { session, calls, deliver: (item) => deliver?.(item) }
}
