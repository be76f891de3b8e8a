/** The session factory for a remote member. Each session has its own channel, which is redialled when it breaks. */
import { uniqueName } from '../../api/recipe-context.ts'
import type {
  SessionFactory,
  SessionItem,
  SessionLink,
  SessionOpening,
  SessionTicket,
} from '../../ports/session-link.ts'
import { StallWatch } from '../../runtime/time/stall-watch.ts'
import { type LinkContext, type RemoteConnectorOptions, RemoteLink } from './remote-link.ts'

export type { RemoteConnectorOptions }

export class RemoteConnector implements SessionFactory {
  /** The client-side connection state (`RemoteLink`) of each session that has not ended. */
  protected readonly links: Set<RemoteLink> = new Set()
  readonly #context: LinkContext
  readonly #Link: typeof RemoteLink

  constructor(options: RemoteConnectorOptions, Link: typeof RemoteLink = RemoteLink) {
    const stalls = new StallWatch(options.clock)
    const owner = uniqueName(options.entropy)
    this.#context = { ...options, clock: stalls.clock, stalls, owner, ended: (link) => this.links.delete(link) }
    this.#Link = Link
  }

  open(requested: SessionOpening, deliver: (item: SessionItem) => void): SessionLink {
    const { attach } = requested
    // If this client is reattaching a session that it already has open, close the old handle first, so that two
    // handles are never active at once. The ensemble does not prevent this case, because it waits for the old handle to
    // be released only when the session moves to a different client.
    if (attach !== undefined) for (const link of [...this.links]) if (link.isOf(attach)) link.yieldSession()
    const opening = attach === undefined ? requested : { ...requested, attach: sendable(attach) }
    const link = new this.#Link(this.#context, opening, deliver)
    this.links.add(link)
    return link
  }
}

/** Session passwords are truncated to this length before they are sent. Valid passwords are always shorter. */
const passwordBytesMax = 64

const sendable = ({ id, password }: SessionTicket): SessionTicket => ({
  id,
  password: password.subarray(0, passwordBytesMax),
})
