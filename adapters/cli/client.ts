/** Opens a client with its own session, for locks, watches and other state that must last as long as the command. */
import { hostname } from 'node:os'
import { codecOf, type ValueCodec } from '../../lib/api/values/values.ts'
import { CoordError } from '../../lib/base/errors.ts'
import { Client, RenewingSession } from '../../lib/coord/client.ts'
import type { Clock } from '../../lib/ports/clock.ts'
import type { Entropy } from '../../lib/ports/entropy.ts'
import { RemoteConnector } from '../../lib/remote/client/connector.ts'
import { FirstContact } from '../../lib/remote/client/first-contact.ts'
import type { Dial } from '../../lib/remote/client/member-contact.ts'

const defaultTimeoutMs = 10_000

/** The settings with which a command opens its own session. */
export interface SessionRoute {
  readonly clock: Clock
  readonly entropy: Entropy
  readonly dial: Dial
  readonly token?: string | undefined
  /** Returns the proofs that this process runs on the machine of the member that it has dialled. */
  readonly localCredentials?: (() => readonly string[]) | undefined
  /** The timeout for opening the session. */
  readonly timeoutMs: number
}

interface OpenOptions {
  /** The process id that the ensemble reports as the session's owner. Defaults to the id of this process. */
  readonly pid?: number | undefined
  /** The session timeout. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Creates a client, and resolves once its session is open. */
export async function openClient(
  ensemble: { sessionRoute(): Promise<SessionRoute> },
  { pid = process.pid, timeoutMs = defaultTimeoutMs, signal }: OpenOptions = {},
): Promise<Client<Uint8Array>> {
  const { clock, entropy, dial, token, localCredentials, timeoutMs: openingMs } = await ensemble.sessionRoute()
  const contact = new FirstContact('no member responded')
  const connector = new RemoteConnector({
    clock,
    entropy,
    ...contact.through(dial),
    token: () => token,
    localCredentials,
  })
  const renewing = new RenewingSession({
    sessionFactory: connector,
    clock,
    entropy,
    timeoutMs,
    requestTimeoutMs: 10_000,
    pid,
    memberName: () => hostname(),
  })
  const late = (): Error => {
    const text = `no session was opened within ${openingMs} ms: ${contact.reason}`
    return new CoordError('COORD_CONNECTION_LOSS', text)
  }
  const limits = { clock, timeoutMs: openingMs, signal, late }
  await contact.joining.wait(renewing, limits, (cut) => renewing.connected(cut))
  return new Client(renewing, contact.root, codecOf(undefined) as ValueCodec<Uint8Array>)
}
