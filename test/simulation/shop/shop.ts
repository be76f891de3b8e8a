/** One process of a shop that uses most recipes together. Its live data is constant after the first three days. */
import type { Coord } from '../../../lib/index.ts'
import type { Lock } from '../../../lib/recipes/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Audit, Fact, Write } from './book.ts'

export interface ShopSettings {
  readonly seed: number
  readonly customers: number
  /** The number of concurrent actions per process, and the longest pause after each. */
  readonly lanes: number
  readonly pauseMs: number
  readonly dayMs: number
}

export interface Environment {
  /** Reports a fact to the book before it returns, so that a kill cannot lose it. */
  readonly note: (...fact: Fact) => void
  readonly sleep: (ms: number) => Promise<unknown>
  readonly now: () => number
}

/** The warnings that no restart or kill explains. */
export const faultyWarning: RegExp = /DIVERG|WARN_STORE|STOPPED|WARN_MEMORY|MaxListeners|Overflow/

const outage = /^COORD_(NO_QUORUM|CONNECTION_LOSS|SESSION_EXPIRED|SESSION_MOVED|CLOSED|TIMEOUT|LOCK_LOST)$|^ABORT_ERR$/
const nothing = (): void => {}
const text = 'x'.repeat(100)

type Action = (id: string) => Promise<unknown>

export class Shop {
  readonly #coord: Coord
  readonly #name: string
  readonly #settings: ShopSettings
  readonly #environment: Environment
  readonly #random: Random
  readonly #shops: ReturnType<Coord['services']['watch']>
  readonly #cache: Promise<{ get(key: string): Partial<Write> | undefined }>
  #lanes: Promise<void>[] = []
  #isWorking = false
  #lastId = 0
  #published = 0
  /** Resolves with whether the last publication has failed. */
  #publishing = Promise.resolve(false)

  constructor(coord: Coord, name: string, settings: ShopSettings, environment: Environment) {
    this.#coord = coord
    this.#name = name
    this.#settings = settings
    this.#environment = environment
    this.#random = new Random(settings.seed, name)
    this.#shops = coord.services.watch('shop', { strategy: 'least-used' })
    this.#cache = coord.treeCache('/customers')
  }

  async start(): Promise<void> {
    const coord = this.#coord
    const { note } = this.#environment
    const registration = coord.services.register('shop', { address: this.#name, port: 1 })
    await Promise.all([this.#shops, this.#cache, registration, this.#startWorkers(), this.#subscribe()])
    coord.schedule('tick', { everyMs: 1000 }, ({ scheduledAt }) => note('fired', Number(scheduledAt)))
    coord.singleton('janitor', ({ token, signal }) => {
      note('acquired', 'janitor', `${token}`, 1)
      signal.addEventListener('abort', () => note('released', 'janitor', `${token}`))
    })
    void this.#consume()
  }

  async populate(): Promise<void> {
    for (const path of ['/customers', '/ledger', '/visitors']) await this.#coord.create(path)
    const creations = this.#customerPaths().flatMap((path) => [path, `${path}/address`])
    await Promise.all(creations.map((path) => this.#coord.create(path, { text })))
  }

  async work(): Promise<void> {
    if (this.#isWorking) return
    this.#isWorking = true
    const { note, sleep } = this.#environment
    const { lanes, pauseMs } = this.#settings
    const actions = this.#weightedActions().flatMap(([weight, action]) => Array.from({ length: weight }, () => action))
    let succeeded = 0
    this.#lanes = Array.from({ length: lanes }, async () => {
      while (this.#isWorking) {
        try {
          await this.#random.pick(actions)(`${this.#name}-${++this.#lastId}`)
          if (++succeeded % 20 === 0) note('acted', 20)
        } catch (error) {
          await this.#onError(error)
        }
        if (pauseMs > 0) await sleep(this.#random.between(0, pauseMs))
      }
    })
  }

  async rest(): Promise<void> {
    this.#isWorking = false
    await Promise.all(this.#lanes)
  }

  async close(): Promise<void> {
    this.#isWorking = false
    await this.#coord.close({ timeoutMs: 5000 })
  }

  async audit(): Promise<Audit> {
    const coord = this.#coord
    await coord.sync()
    const cache = await this.#cache
    let isCacheCurrent = true
    const readCustomer = async (path: string): Promise<[string, Write]> => {
      const { data, stat } = await coord.getData(path)
      isCacheCurrent &&= cache.get(path.slice('/customers/'.length))?.id === data.id
      return [path, { zxid: `${stat.mzxid}`, id: data.id }]
    }
    let unfinished = (await coord.queue('/audits').size()) + (await coord.getAllChildrenNumber('/ledger'))
    for (const name of ['orders', 'parcels', 'mails']) {
      const { waiting, running, failed } = await coord.jobs(name).counts()
      unfinished += waiting + running + failed
    }
    const locks = await coord.getChildren('/locks').then(
      ({ children }) => children,
      () => [],
    )
    return {
      customers: Object.fromEntries(await Promise.all(this.#customerPaths().map(readCustomer))),
      isCacheCurrent,
      sum: (await coord.keyValue('totals').get('sum')) ?? 0,
      shops: (await this.#shops).instances.map(({ address }) => address).sort(),
      visitors: await coord.getAllChildrenNumber('/visitors'),
      unfinished,
      oldestLockAt: locks.map((key) => Number.parseInt(key, 10)).sort((a, b) => a - b)[0] ?? null,
      znodes: await coord.getAllChildrenNumber('/'),
      watches: coord.measurements.read().watches,
    }
  }

  async backUp(file: string): Promise<void> {
    await this.#coord.exportSnapshot(file)
  }

  async #startWorkers(): Promise<void> {
    const coord = this.#coord
    const { note, now } = this.#environment
    const returnsMs = 3 * this.#settings.dayMs
    const orders = coord.jobs('orders').work(
      async ({ id, carrier }, run) => {
        // Both writes fail if they are applied twice, or out of order.
        await run.step('charge', (step) => step.write({ type: 'create', path: `/ledger/${id}` }))
        this.#expect((await run.child('ship', coord.jobs(carrier), id)) === id, `order ${id} got another parcel`)
        const since = await run.step('start', now)
        await run.sleep('time for returns', returnsMs)
        this.#expect(now() >= since + returnsMs - 2000, `order ${id} woke early`)
        await run.waitFor('complaint', { timeoutMs: 100 })
        await run.step('settle', (step) => step.write({ type: 'delete', path: `/ledger/${id}` }))
        note('did', id)
      },
      { capacity: 50 },
    )
    const carriers = ['parcels', 'mails'].map((name) =>
      coord.jobs(name).work(
        (id, run) => {
          run.retryInMs = 200
          if (run.failures === 0 && this.#random.chance(0.1)) throw new Error('try again')
          if (id.startsWith('mail')) note('did', id)
          return id
        },
        { capacity: 20, timeoutMs: 60_000, runningMaxPerGroup: 2 },
      ),
    )
    for (const worker of await Promise.all([orders, ...carriers]))
      worker.on('failed', (error, id, _, isFinal) => this.#expect(!isFinal, `job ${id} failed: ${String(error)}`))
  }

  async #subscribe(): Promise<void> {
    const lastNumbers = new Map<string, number>()
    let lastOffset = 0n
    await this.#coord.topic('/news').subscribe(
      ({ from, number, followsFailure }, { offset }) => {
        const isNext = number - 1 === (lastNumbers.get(from) ?? number - 1)
        this.#expect(offset > lastOffset, 'a message is out of order')
        this.#expect(isNext || followsFailure, `a message of ${from} is lost without a gap`)
        lastOffset = offset
        lastNumbers.set(from, number)
      },
      { recursive: true, onGap: () => lastNumbers.clear() },
    )
  }

  async #consume(): Promise<void> {
    while (this.#coord.state !== 'closed') {
      try {
        const item = await this.#coord.queue('/audits').take()
        this.#environment.note('did', item.value)
        item.done().catch((error) => this.#onError(error))
      } catch (error) {
        await this.#onError(error)
      }
    }
  }

  #weightedActions(): [weight: number, Action][] {
    const coord = this.#coord
    const random = this.#random
    const { note, now } = this.#environment
    const { signal } = new AbortController()
    const waiting = { timeoutMs: 2000, signal }
    const promise = (id: string, call: Promise<unknown>) => call.then(() => note('promised', id))
    /** A key for which the processes contend for half a second. It starts with the time. */
    const hotKey = (): string => `${Math.floor(now() / 500) * 500}-${random.between(0, this.#settings.lanes >> 2)}`
    const customer = (): string => `/customers/c${random.between(0, this.#settings.customers - 1)}`
    const delayMs = (): number => random.pick([0, 0, 300, 2000])

    const order: Action = (id) =>
      promise(id, coord.jobs('orders').submit({ id, carrier: random.pick(['parcels', 'mails']), text }, { id, signal }))
    const mail: Action = (id) =>
      promise(`mail ${id}`, coord.jobs('mails').submit(`mail ${id}`, { delayMs: delayMs(), group: hotKey(), signal }))
    const setCode: Action = async (id) => {
      const began = now()
      await coord.keyValue('codes').set(id, { id, text }, { ttlMs: 20_000, signal })
      const found = await coord.keyValue('codes').get(id, { signal })
      this.#expect(found?.id === id || now() > began + 19_000, 'a key expired early')
    }
    const add: Action = async () => {
      note('adding')
      await coord.keyValue('totals').add('sum', 1, { signal })
      note('added')
    }
    const logIn: Action = async (id) => {
      const began = now()
      const limit = coord.rateLimit('logins', { limit: 2, perMs: 10_000 })
      const granted = await Promise.all([1, 2, 3].map(() => limit.tryTake(id, { signal })))
      this.#expect(!granted.every(Boolean) || now() > began + 9000, 'a limit of 2 granted 3 permits')
    }
    const update: Action = async (id) => {
      const path = customer()
      const { mzxid } = await coord.setData(path, { id, text: text.slice(random.between(0, 40)) }, { signal })
      note('wrote', path, `${mzxid}`, id)
    }
    const watch: Action = async (id) => {
      const [path, listener] = [customer(), () => id]
      await coord.addWatch(path, 'persistent-recursive', listener, { onGap: nothing })
      await coord.removeWatches(path, 'any', listener)
    }
    const stream: Action = async () => {
      for await (const { type } of coord.watch(customer(), { recursive: true, includeData: true, signal }))
        if (type === 'synced') break
    }
    const visit: Action = async (id) => {
      await using session = await coord.openSession({ signal })
      await session.create(`/visitors/${id}`, undefined, { mode: 'ephemeral' })
    }
    return [
      [3, order],
      [3, mail],
      [2, (id) => promise(id, coord.queue('/audits').put(id, { delayMs: delayMs(), signal }))],
      [4, () => this.#hold(`/locks/${hotKey()}`, 1, (path) => coord.lock(path, waiting))],
      [1, () => this.#hold(`/pools/${hotKey()}`, 2, (path) => coord.semaphore(path, 2).acquire(waiting))],
      [6, setCode],
      [3, add],
      [3, logIn],
      [2, () => this.#publish(`/news/${hotKey()}`)],
      [4, update],
      [20, () => coord.getData(customer(), { signal })],
      [1, watch],
      [1, stream],
      [1, visit],
      [2, async () => (await (await this.#shops).pick(waiting)).release()],
    ]
  }

  async #hold(path: string, holdersMax: number, acquire: (path: string) => Promise<Lock>): Promise<void> {
    const { note, sleep } = this.#environment
    await using lock = await acquire(path)
    const onReleased = (): void => note('released', path, `${lock.token}`)
    if (lock.held) note('acquired', path, `${lock.token}`, holdersMax)
    lock.signal.addEventListener('abort', onReleased)
    await sleep(this.#random.between(0, 4))
    onReleased()
  }

  #publish(path: string): Promise<boolean> {
    this.#publishing = this.#publishing
      .then((followsFailure) =>
        this.#coord.topic(path).publish({ from: this.#name, number: this.#published++, followsFailure }),
      )
      .then(
        () => false,
        () => true,
      )
    return this.#publishing
  }

  #customerPaths(): string[] {
    return Array.from({ length: this.#settings.customers }, (_, index) => `/customers/c${index}`)
  }

  #expect(isRight: boolean, fault: string): void {
    if (!isRight) this.#environment.note('fault', fault)
  }

  #onError(error: unknown): Promise<unknown> {
    const { code = '', stack } = error as NodeJS.ErrnoException
    this.#expect(outage.test(code), `${code} ${stack}`)
    return this.#environment.sleep(50)
  }
}
