/**
 * Sends operator requests to a member in another thread or process. The channel is opened on demand, and reopened after
 * it closes.
 */
import type { OperatorChannel } from '../coord/ensemble-member.ts'
import type { Clock } from '../ports/clock.ts'
import type { Channel } from '../remote/protocol/channel.ts'
import type { SnapshotFileOptions, SnapshotInfo } from '../runtime/store/snapshot-file.ts'
import { fetchSnapshot } from './fetch-snapshot.ts'
import { OperatorClient } from './operator-client.ts'
import type { OperatorCall } from './server.ts'

interface RemoteOperatorChannelOptions {
  readonly clock: Clock
  /** Opens a channel for operator requests (connection purpose `ask`) to an `OperatorServer`. */
  readonly dial: () => Promise<Channel>
  /** The name of the member in error messages. */
  readonly name: string
}

/** The request timeout. It is generous because writes wait for a quorum. */
const answerTimeoutMs = 30_000

export class RemoteOperatorChannel implements OperatorChannel {
  readonly #options: RemoteOperatorChannelOptions
  #client: Promise<OperatorClient> | undefined

  constructor(options: RemoteOperatorChannelOptions) {
    this.#options = options
  }

  get clock(): Clock {
    return this.#options.clock
  }

  readonly request: OperatorCall = (method, ...args) =>
    this.#open().then((client) => client.request(answerTimeoutMs, method, ...args))

  /** Takes a snapshot on the member, and downloads it to a local file. */
  async exportSnapshot(file: string, options: SnapshotFileOptions = {}): Promise<SnapshotInfo> {
    // Use a dedicated channel, because each channel allows one snapshot, which the member keeps until the channel
    // closes.
    const client = await this.#dial()
    try {
      return await fetchSnapshot(client.request, file, options)
    } finally {
      client.close()
    }
  }

  /** Returns the open client, or dials a new channel. Concurrent requests share one dial. */
  async #open(): Promise<OperatorClient> {
    const last = this.#client
    const known = await last?.catch(() => undefined)
    if (known !== undefined && !known.isClosed) return known
    if (this.#client === last) this.#client = this.#dial()
    return this.#client as Promise<OperatorClient>
  }

  async #dial(): Promise<OperatorClient> {
    const { clock, dial, name } = this.#options
    return new OperatorClient(await dial(), clock, name)
  }
}
