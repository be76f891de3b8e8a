/**
 * Publishes this gateway's client address to the other members (see configuration-node.ts). The address stays published
 * while the member is stopped, just as a stopped server stays in ZooKeeper's configuration. After a member is removed
 * from the ensemble, the next gateway that starts deletes the removed member's address.
 */
import { Session } from '../../lib/api/session.ts'
import { codecOf } from '../../lib/api/values/values.ts'
import type { Timer } from '../../lib/ports/clock.ts'
import type { Hosting } from '../../lib/ports/hosting.ts'
import type { SessionFactory } from '../../lib/ports/session-link.ts'
import { SystemEntropy } from '../../lib/runtime/system-entropy.ts'
import { configurationNode, type KnownServers, nameOfAddress } from './configuration-node.ts'

const sessionTimeoutMs = 10_000
const retryMs = 1000

export class AnnouncedAddress {
  readonly #hosting: Hosting
  readonly #servers: () => KnownServers
  #isAnnounced = false
  #isAnnouncing = false
  #isClosed = false
  #timer: Timer | undefined

  constructor(hosting: Hosting, servers: () => KnownServers) {
    this.#hosting = hosting
    this.#servers = servers
  }

  /**
   * Publishes this gateway's client address to the other members. Does nothing if the address is already published or
   * the ensemble has only one member. Call this method whenever the membership changes.
   */
  announce(): void {
    const { members, own } = this.#servers()
    const isMember = members.some(({ name }) => name === own.name)
    if (this.#isAnnounced || this.#isAnnouncing || this.#isClosed || !isMember || members.length === 1) return
    this.#isAnnouncing = true
    this.#timer?.cancel()
    this.#publish(this.#servers()).then(
      () => this.#ended(true),
      () => this.#ended(false),
    )
  }

  /**
   * Publishes the address again after a reconnection. While this member was disconnected, it may have been removed from
   * the ensemble and its address deleted.
   */
  reannounce(): void {
    this.#isAnnounced = false
    this.announce()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /**
   * Records the outcome of publishing, and schedules a retry on failure. Publishing fails without a quorum, or if
   * another gateway is deleting stale addresses at the same time.
   */
  #ended(isAnnounced: boolean): void {
    this.#isAnnouncing = false
    this.#isAnnounced = isAnnounced
    if (!isAnnounced && !this.#isClosed) this.#timer = this.#hosting.clock.setTimer(retryMs, () => this.announce())
  }

  async #publish({ members, own }: KnownServers): Promise<void> {
    const { clock, requestTimeoutMs } = this.#hosting
    const options = {
      sessionFactory: this.#sessionFactory,
      clock,
      entropy: new SystemEntropy(),
      timeoutMs: sessionTimeoutMs,
    }
    const session = new Session({ ...options, requestTimeoutMs }, codecOf(undefined))
    try {
      const ownName = nameOfAddress(own.name, own.address)
      const others = members.filter(({ name }) => name !== own.name).map(({ name }) => nameOfAddress(name, ''))
      const { children } = await session.getChildren(configurationNode)
      const isCurrent = (child: string): boolean => child === ownName || others.some((start) => child.startsWith(start))
      for (const child of children) if (!isCurrent(child)) await session.delete(`${configurationNode}/${child}`)
      if (!children.includes(ownName)) await session.create(`${configurationNode}/${ownName}`)
    } finally {
      await session.close()
    }
  }

  /**
   * A session factory that opens superuser sessions. Only superusers may modify `/zookeeper/config`, so that an
   * ordinary client cannot redirect other clients by publishing a false address.
   */
  get #sessionFactory(): SessionFactory {
    const { door: sessionFactory } = this.#hosting
    return {
      open: (opening, deliver) => sessionFactory.open({ ...opening, proven: [{ scheme: 'super', id: '' }] }, deliver),
    }
  }
}
