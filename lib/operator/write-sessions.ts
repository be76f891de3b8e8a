/** The sessions in which operators make changes. They bypass ACLs, are opened on demand, and are closed when idle. */
import { codecOf, type ValueCodec } from '../api/values/values.ts'
import { Client, RenewingSession } from '../coord/client.ts'
import type { Timer } from '../ports/clock.ts'
import type { Operating } from '../ports/operating.ts'
import type { SessionFactory } from '../ports/session-link.ts'

const idleMs = 10_000
const sessionTimeoutMs = 10_000

interface WriteSession {
  readonly client: Client<Uint8Array>
  changes: number
  idle?: Timer
}

export class WriteSessions {
  /** Each operator has a session, because a node's last writer is known by the name of its session. */
  readonly #sessions = new Map<string, WriteSession>()
  readonly #memberName: () => string

  constructor(memberName: () => string) {
    this.#memberName = memberName
  }

  async run<T>(operating: Operating, name: string, change: (client: Client<Uint8Array>) => Promise<T>): Promise<T> {
    const session = this.#sessions.get(name) ?? { client: clientOf(operating, this.#memberName, name), changes: 0 }
    this.#sessions.set(name, session)
    session.idle?.cancel()
    session.changes += 1
    try {
      return await change(session.client)
    } finally {
      session.changes -= 1
      if (session.changes === 0 && this.#sessions.get(name) === session)
        session.idle = operating.clock.setTimer(idleMs, () => void this.#close(name))
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sessions.keys()].map((name) => this.#close(name)))
  }

  async #close(name: string): Promise<void> {
    const session = this.#sessions.get(name)
    this.#sessions.delete(name)
    session?.idle?.cancel()
    await session?.client.close()
  }
}

function clientOf(
  { door: sessionFactory, clock, entropy, requestTimeoutMs, pid, jobQueues }: Operating,
  memberName: () => string,
  operator: string,
): Client<Uint8Array> {
  const named: SessionFactory = { open: (opening, deliver) => sessionFactory.open({ ...opening, operator }, deliver) }
  const options = {
    sessionFactory: named,
    clock,
    entropy,
    requestTimeoutMs,
    pid,
    memberName,
    jobQueues,
    timeoutMs: sessionTimeoutMs,
  }
  return new Client(new RenewingSession(options), '', codecOf(undefined) as ValueCodec<Uint8Array>)
}
