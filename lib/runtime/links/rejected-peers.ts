/**
 * Emits rate-limited warnings about rejected peers. A peer's claimed name is unauthenticated, but it helps operators
 * find the source.
 */

import { printable } from '../../base/foreign-text.ts'
import { ReportThrottle } from '../../base/report-throttle.ts'
import type { Clock } from '../../ports/clock.ts'
import type { LinkRejection } from './peer-link.ts'

/**
 * The maximum number of distinct warnings per minute, because unauthenticated peers can connect from any number of
 * addresses.
 */
const reportedMax = 1_000

/**
 * The warning for each rejection that needs an operator's attention. The other rejections are a normal part of
 * connecting.
 */
const texts: Partial<Record<LinkRejection, (reason: string) => string>> = {
  secret: () => 'the secrets differ. If the peer is meant to be a member, configure it with the same secret',
  version: (reason) => reason,
  twin: (reason) =>
    `${reason}. Stop the duplicate process, move its data directory aside, and restart it with an empty store and a unique name`,
  certificate: (reason) => `${reason}. Give each member a certificate for its own name`,
  protocol: (reason) => `${reason}. The peer does not appear to be a member`,
  size: (reason) => `${reason}, so it was not sent. This is a bug in embedded-coord: please report it`,
}

export class RejectedPeers {
  readonly #clock: Clock
  readonly #warn: (message: string) => void
  readonly #reports = new ReportThrottle(reportedMax)

  constructor(clock: Clock, warn: (message: string) => void) {
    this.#clock = clock
    this.#warn = warn
  }

  /**
   * Warns about a rejected peer. `name` is the name that the peer claimed, if any. `reason` may contain data from the
   * peer.
   */
  note(address: string, name: string | undefined, rejection: LinkRejection, reason: string): void {
    const text = texts[rejection]
    if (text === undefined) return
    const claim = name === undefined ? '' : ` (it calls itself ${JSON.stringify(printable(name))})`
    this.#warnOnce(`${rejection} ${address}`, `${printable(address)}${claim}: ${text(printable(reason))}`)
  }

  /**
   * Warns about a connection that the transport rejected. `reason` must come from a small fixed set, because it is part
   * of the throttling key.
   */
  noteTransportRejection(address: string, reason: string): void {
    this.#warnOnce(`${reason} ${address}`, `${printable(address)}: ${printable(reason)}`)
  }

  #warnOnce(key: string, text: string): void {
    if (this.#reports.isDue(key, this.#clock.now())) this.#warn(`rejected the peer at ${text}`)
  }
}
