/** Adapters as an application would write them. */
import type { Connection, Listener, Storage, StorageChange, StoredState, Transport } from '../../../lib/ports/index.ts'

/** The contents of a store, which outlive its adapters. */
export class Database {
  #values = new Map<string, Uint8Array>()
  #checkpoint: StoredState['checkpoint']
  #records: StoredState['records'] = []
  #staged: Uint8Array[] = []

  read(): StoredState {
    return structuredClone({ values: this.#values, checkpoint: this.#checkpoint, records: this.#records })
  }

  /** Clones the change first, as `postMessage` to a worker thread does. */
  write(change: StorageChange): void {
    const { reset, values = [], truncateAfter, stage, checkpoint, purgeThrough, append = [] } = structuredClone(change)
    if (reset === true) [this.#values, this.#checkpoint, this.#records] = [new Map(), undefined, []]
    for (const [name, bytes] of values) {
      if (bytes === undefined) this.#values.delete(name)
      else this.#values.set(name, bytes)
    }
    if (stage !== undefined) this.#staged = [...this.#staged.slice(0, stage.from), ...stage.chunks]
    if (checkpoint !== undefined) this.#checkpoint = { zxid: checkpoint.zxid, chunks: this.#staged.splice(0) }
    const kept = this.#records.filter(({ last }) => last <= (truncateAfter ?? last) && last > (purgeThrough ?? -1n))
    this.#records = [...kept, ...append]
  }

  /** Creates a synchronous adapter. */
  storage(): Storage {
    let isClosed = false
    const unlessClosed = (): this => {
      if (isClosed) throw new Error('the store is closed')
      return this
    }
    return {
      durable: true,
      open: async () => unlessClosed().read(),
      commit: async (change) => unlessClosed().write(change),
      close: async () => {
        isClosed = true
      },
    }
  }
}

export interface Wrapping {
  readonly exposed?: boolean
  readonly place?: Listener['place']
  /** Returns the members that a connection gets in addition to the required ones. */
  readonly connection?: (inner: Connection) => Partial<Connection>
}

/** Wraps a transport, and forwards only the required members. */
export function wrappedTransport(inner: Transport, { exposed = false, place, connection }: Wrapping = {}): Transport {
  const wrap = (each: Connection): Connection => ({
    remoteAddress: each.remoteAddress,
    get bufferedBytes() {
      return each.bufferedBytes
    },
    open: (handlers) => each.open(handlers),
    send: (frame, written) => each.send(frame, written),
    close: (reason) => each.close(reason),
    ...connection?.(each),
  })
  return {
    exposed,
    async listen(accept, limits) {
      const listener = await inner.listen((each) => accept(wrap(each)), limits)
      return listener && { address: listener.address, place, close: () => listener.close() }
    },
    dial: async (...args) => wrap(await inner.dial(...args)),
    normalize: (address) => inner.normalize(address),
    setRef: (held) => inner.setRef(held),
    close: () => inner.close(),
  }
}
