/**
 * Schedules host name lookups so that a slow lookup does not block the application's lookups.
 *
 * `dns.lookup` runs getaddrinfo, which cannot be cancelled, and by default libuv runs only two such calls at a time for
 * the whole process. A failing lookup can take 30 s. The resolver therefore keeps at most one call in flight, which
 * leaves the second slot to the application. While that call is stalled, connections use the last known addresses.
 */
import type { LookupAddress, LookupOptions } from 'node:dns'

export type HostQuery = Pick<LookupOptions, 'family' | 'hints'> & { readonly hostname: string }
type Addresses = readonly LookupAddress[]

interface HostResolverOptions {
  /** Resolves a name on libuv's thread pool. */
  lookup(query: HostQuery): Promise<Addresses>
  now(): number
  /** Starts a timer and returns the function that cancels it. */
  after(ms: number, callback: () => void): () => void
}

export const resolverLimits = {
  /** A lookup that takes longer than this is considered stalled. */
  stallMs: 500,
  /** How long a lookup may wait in the queue before it fails. This keeps abandoned dials from building up a backlog. */
  queueTimeoutMs: 5_000,
  /**
   * The backoff after a DNS lookup stalls and then fails. During the backoff, any host whose last lookup stalled and
   * failed is rejected immediately with its cached error.
   */
  backoffMs: 5_000,
  hostsMax: 1_000,
} as const

interface Host {
  readonly query: HostQuery
  lastKnown?: Addresses | undefined
  pending?: Promise<Addresses> | undefined
  /** The error of the last lookup, if that lookup stalled before it failed. */
  slowFailure?: Error | undefined
  /** Whether the host's last lookup was slow. Such hosts have the lowest priority in the lookup queue. */
  isSuspect: boolean
}

interface QueuedLookup {
  readonly host: Host
  readonly resolve: (addresses: Addresses) => void
  readonly reject: (error: unknown) => void
  readonly cancelTimeout: () => void
}

export class HostResolver {
  readonly #options: HostResolverOptions
  /** The known hosts, least recently used first. */
  readonly #hosts = new Map<string, Host>()
  readonly #queue = new Set<QueuedLookup>()
  #isBusy = false
  #backoffUntil = Number.NEGATIVE_INFINITY

  constructor(options: HostResolverOptions) {
    this.#options = options
  }

  /** Resolves a host name to its current addresses. Concurrent calls for the same name share one lookup. */
  resolve(query: HostQuery): Promise<Addresses> {
    return this.#resolve(this.#hostOf(query))
  }

  /** Like `resolve`, but returns the last known addresses if the lookup stalls or fails temporarily. */
  resolveOrLastKnown(query: HostQuery): Promise<Addresses> {
    const host = this.#hostOf(query)
    return new Promise((resolve, reject) => {
      const cancel = this.#options.after(resolverLimits.stallMs, () => {
        if (host.lastKnown !== undefined) resolve(host.lastKnown)
      })
      void this.#resolve(host)
        .then(resolve, (error) => (host.lastKnown === undefined ? reject(error) : resolve(host.lastKnown)))
        .finally(cancel)
    })
  }

  #hostOf(query: HostQuery): Host {
    const key = `${query.hostname} ${query.family ?? 0} ${query.hints ?? 0}`
    const host = this.#hosts.get(key) ?? { query, isSuspect: false }
    this.#hosts.delete(key)
    this.#hosts.set(key, host)
    const [oldest] = this.#hosts.keys()
    if (this.#hosts.size > resolverLimits.hostsMax && oldest !== undefined) this.#hosts.delete(oldest)
    return host
  }

  #resolve(host: Host): Promise<Addresses> {
    if (host.pending !== undefined) return host.pending
    if (host.slowFailure !== undefined && this.#options.now() < this.#backoffUntil)
      return Promise.reject(host.slowFailure)
    host.pending = new Promise((resolve, reject) => {
      const cancelTimeout = this.#options.after(resolverLimits.queueTimeoutMs, () => {
        this.#queue.delete(queued)
        this.#fail(queued, queueTimeoutError(host.query.hostname))
      })
      const queued: QueuedLookup = { host, resolve, reject, cancelTimeout }
      this.#queue.add(queued)
    })
    this.#dispatch()
    return host.pending
  }

  #dispatch(): void {
    if (this.#isBusy) return
    const [next] = [...this.#queue].sort((a, b) => rankOf(a.host) - rankOf(b.host))
    if (next !== undefined) void this.#runLookup(next)
  }

  async #runLookup(queued: QueuedLookup): Promise<void> {
    const { host } = queued
    this.#queue.delete(queued)
    queued.cancelTimeout()
    this.#isBusy = true
    host.isSuspect = false
    const cancelStall = this.#options.after(resolverLimits.stallMs, () => {
      host.isSuspect = true
    })
    try {
      this.#succeed(queued, await this.#options.lookup(host.query))
    } catch (error) {
      // The name no longer exists, so its old address may belong to another host.
      if ((error as NodeJS.ErrnoException).code === 'ENOTFOUND') host.lastKnown = undefined
      host.slowFailure = host.isSuspect ? (error as Error) : undefined
      if (host.isSuspect) this.#backoffUntil = this.#options.now() + resolverLimits.backoffMs
      this.#fail(queued, error)
    }
    cancelStall()
    this.#isBusy = false
    this.#dispatch()
  }

  #succeed({ host, resolve }: QueuedLookup, addresses: Addresses): void {
    host.pending = undefined
    host.slowFailure = undefined
    host.lastKnown = addresses
    resolve(addresses)
  }

  #fail({ host, reject }: QueuedLookup, error: unknown): void {
    host.pending = undefined
    reject(error)
  }
}

/**
 * Returns a host's rank in the lookup queue; lower ranks go first. Hosts whose last lookup was slow
 * (`isSuspect`) go last. Among otherwise equal hosts, those without a cached address go first.
 */
const rankOf = ({ isSuspect, lastKnown }: Host): number => (isSuspect ? 2 : 0) + (lastKnown === undefined ? 0 : 1)

const queueTimeoutError = (hostname: string): Error =>
  Object.assign(new Error(`the lookup of ${hostname} timed out while queued behind a slow DNS lookup`), {
    code: 'EAI_AGAIN',
    hostname,
  })
