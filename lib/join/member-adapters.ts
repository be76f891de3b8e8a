/**
 * Lends the application's store and transport to one member. An application may pass the same adapter to several joins,
 * at the same time or one after another, so each member gets its own view of the adapter. A view closes the adapter at
 * most once, and forwards no more work afterwards: a join that has timed out may still be starting during its retry.
 */
import cluster from 'node:cluster'
import { builtInAdapters } from '../base/built-in-adapters.ts'
import { CoordError, hasCode } from '../base/errors.ts'
import type { Clock } from '../ports/clock.ts'
import type { Storage } from '../ports/storage.ts'
import type { Transport } from '../ports/transport.ts'
import { sleep } from '../system/sleep.ts'

type Adapter = Storage | Transport

interface Users {
  count: number
  /** The former users that are still closing the adapter. */
  closing: number
  /** The `close` calls that wait for the last user. They are all made, because a shared adapter may count them. */
  deferredCloses: number
}

const usersOf = new WeakMap<Adapter, Users>()

/** PM2 reloads a `node:cluster` worker by starting its replacement first, and stops the old one 3 to 5 s later. */
const reloadWaitMs = 8000
const reloadRetryMs = 100

export class MemberAdapters {
  /** Set when the join has succeeded. */
  hasJoined = false
  readonly #uses: Use[] = []

  /** Throws `COORD_STORE_LOCKED` if `storage` is a built-in store that another member uses. */
  useStorage(storage: Storage, clock: Clock): Storage {
    const use = this.#use(storage)
    const lockedUntil = cluster.isWorker ? clock.now() + reloadWaitMs : Number.NEGATIVE_INFINITY
    const open: Storage['open'] = (take) =>
      use
        .call(() => storage.open(take))
        .catch(async (error: unknown) => {
          if (!hasCode(error, 'COORD_STORE_LOCKED') || clock.now() >= lockedUntil) throw error
          await sleep(clock, reloadRetryMs)
          return open(take)
        })
    const view: Storage = {
      get durable() {
        return storage.durable
      },
      open,
      commit: (change) => use.call(() => storage.commit(change)),
      close: () => use.close(this.hasJoined),
    }
    const readBack = storage.readBack?.bind(storage)
    if (readBack) view.readBack = (take) => use.call(() => readBack(take))
    const salvageValues = storage.salvageValues?.bind(storage)
    if (salvageValues) view.salvageValues = () => use.call(salvageValues)
    if (storage.measureSpace) view.measureSpace = async () => (use.isOver ? undefined : storage.measureSpace?.())
    if (storage.reclaimSpace) view.reclaimSpace = async () => (use.isOver ? undefined : storage.reclaimSpace?.())
    return view
  }

  /** Throws `COORD_ADDRESS_IN_USE` if `transport` is a built-in transport on which another member listens. */
  useTransport(transport: Transport): Transport {
    const use = this.#use(transport)
    return {
      exposed: transport.exposed !== false,
      get waitingFor() {
        return transport.waitingFor
      },
      get bindingMistake() {
        return transport.bindingMistake
      },
      get waitsForServer() {
        return transport.waitsForServer
      },
      get certificateExpiresAt() {
        return transport.certificateExpiresAt
      },
      get isMoving() {
        return transport.isMoving === true
      },
      normalize: (address) => transport.normalize(address),
      listen: (...args) => use.call(() => transport.listen(...args)),
      dial: (...args) => use.call(() => transport.dial(...args)),
      setRef: (held) => {
        if (!use.isOver) transport.setRef(held)
      },
      close: () => use.close(this.hasJoined),
    }
  }

  /** Gives back the adapters that no member has closed, because the join failed before the member started. */
  release(): void {
    for (const use of this.#uses) use.release()
  }

  #use(adapter: Adapter): Use {
    const use = new Use(adapter)
    this.#uses.push(use)
    return use
  }
}

/** One member's use of an adapter. */
class Use {
  readonly #adapter: Adapter
  readonly #users: Users
  #ended: Promise<void> | undefined

  constructor(adapter: Adapter) {
    const users = usersOf.get(adapter) ?? { count: 0, closing: 0, deferredCloses: 0 }
    const builtIn = builtInAdapters.get(adapter)
    if (users.count + users.closing > 0 && builtIn?.inUseError !== undefined) throw builtIn.inUseError()
    builtIn?.renew()
    users.count += 1
    usersOf.set(adapter, users)
    this.#adapter = adapter
    this.#users = users
  }

  get isOver(): boolean {
    return this.#ended !== undefined
  }

  call<T>(act: () => Promise<T>): Promise<T> {
    return this.isOver ? Promise.reject(new CoordError('COORD_CLOSED')) : act()
  }

  close(hasJoined: boolean): Promise<void> {
    this.#ended ??= this.#close(hasJoined)
    return this.#ended
  }

  release(): void {
    if (!this.isOver) this.#users.count -= 1
    this.#ended ??= Promise.resolve()
  }

  async #close(hasJoined: boolean): Promise<void> {
    const users = this.#users
    users.count -= 1
    users.deferredCloses += 1
    // A custom adapter learns at once that one of its members has stopped.
    const closes = users.count === 0 ? users.deferredCloses : Number(hasJoined && !builtInAdapters.has(this.#adapter))
    users.deferredCloses -= closes
    users.closing += 1
    try {
      for (let made = 0; made < closes; made++) await this.#adapter.close()
    } finally {
      users.closing -= 1
    }
  }
}
