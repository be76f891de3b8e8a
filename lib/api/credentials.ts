/**
 * The credentials that a client presents again to a new member or session. Renewing a token must not make the list
 * grow, so each identity keeps only its latest credentials and its first, which may be a permanent key.
 */
import { sameBytes } from '../base/byte-classes.ts'
import { type CallResult, identitiesMax, type SessionCall } from '../ports/session-link.ts'

export type AuthCall = Omit<Extract<SessionCall, { kind: 'auth' }>, 'id'>

interface Entry extends Pick<AuthCall, 'scheme' | 'credentials'> {
  /** See `proves` in the reply. ZooKeeper leaves it unknown. */
  proves: readonly string[] | undefined
  /** What these credentials have proved in the latest replay. */
  replay: 'pending' | 'rejected' | readonly string[]
}

/** The number of recent credentials per identity. A member may not know the newest yet, as during a key rotation. */
const recentKept = 3

const isSame = (entry: Entry, { scheme, credentials }: AuthCall): boolean =>
  entry.scheme === scheme && sameBytes(entry.credentials, credentials)

const provedBy = (result: CallResult): readonly string[] | undefined =>
  result.type === 'done' ? result.proves : undefined

export class Credentials {
  /** Oldest first. */
  #entries: Entry[] = []

  /** Records a successful call, and forgets the credentials that it supersedes. */
  add(call: AuthCall, result: CallResult): void {
    const { scheme, credentials, unlessProved } = call
    const known = this.#entries.find((entry) => isSame(entry, call))
    const entry = { scheme, credentials, proves: unlessProved ?? provedBy(result) ?? known?.proves, replay: [] }
    // Repeated credentials become the latest, unless that would cost them their place as the first.
    if (known !== undefined && this.#isAmong(known, (proofs) => proofs.slice(0, 1))) known.proves = entry.proves
    else {
      const others = this.#entries.filter((other) => other !== known)
      // A new session receives the older credentials last.
      this.#entries = unlessProved === undefined ? [...others, entry] : [entry, ...others]
    }
    // A rejection may be an outage of the verifier, so rejected credentials stay until there are too many.
    const obsolete = this.#entries.filter(({ replay }) => replay === 'rejected').slice(0, -identitiesMax)
    this.#entries = this.#entries.filter(
      (kept) =>
        !obsolete.includes(kept) &&
        this.#isAmong(kept, (proofs) => proofs.toSpliced(1, proofs.length - 1 - recentKept)),
    )
  }

  /** Returns the calls that prove all identities again. The member verifies older credentials only if it needs them. */
  beginReplay(): AuthCall[] {
    const latest: AuthCall[] = []
    const older: AuthCall[] = []
    for (const entry of this.#entries) {
      entry.replay = 'pending'
      const call = { kind: 'auth', scheme: entry.scheme, credentials: entry.credentials, patient: true } as const
      if (this.#isAmong(entry, (proofs) => proofs.slice(-1))) latest.push(call)
      else older.unshift({ ...call, unlessProved: entry.proves })
    }
    return [...latest, ...older]
  }

  onReplayed(call: AuthCall, result: CallResult): void {
    const entry = this.#entries.find((known) => isSame(known, call))
    if (entry === undefined) return
    entry.proves ??= provedBy(result)
    if (result.type !== 'error') entry.replay = provedBy(result) ?? entry.proves ?? []
    else if (result.code === 'COORD_AUTH_FAILED') entry.replay = 'rejected'
  }

  /** Whether the replay has rejected credentials with an identity that no others have proved, or can still prove. */
  get hasLostIdentity(): boolean {
    const provable = new Set(
      this.#entries.flatMap(({ replay, proves = [] }) =>
        replay === 'pending' ? proves : replay === 'rejected' ? [] : replay,
      ),
    )
    return this.#entries.some(
      ({ replay, proves }) => replay === 'rejected' && proves?.every((id) => provable.has(id)) !== true,
    )
  }

  /** Whether `select` picks the entry from the proofs of one of its identities. An unknown identity has no other proof. */
  #isAmong(entry: Entry, select: (proofs: readonly Entry[]) => readonly Entry[]): boolean {
    const proofsOf = (id: string): Entry[] => this.#entries.filter(({ proves }) => proves?.includes(id) === true)
    return entry.proves?.some((id) => select(proofsOf(id)).includes(entry)) ?? true
  }
}
