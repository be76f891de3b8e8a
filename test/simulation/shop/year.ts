/**
 * Runs the shop for many days. Its three processes work for a while each day, during which one fault happens. Every few
 * days they rest for an audit, which compares the replicas with the book and measures the resources in use.
 */
import assert from 'node:assert/strict'
import { Random } from '../../../lib/testing/random.ts'
import { type Audit, Book } from './book.ts'
import type { ShopSettings } from './shop.ts'
import type { Resources, ShopCalls, Site } from './site.ts'

export interface YearSettings extends ShopSettings {
  readonly workMs: number
  /** With `short lives`, all processes end after each day's work: by closing or by a kill, in turn. */
  readonly faults: 'none' | 'mixed' | 'short lives'
  readonly daysPerAudit: number
  /** The run ends when it has reached both numbers. */
  readonly audits: number
  readonly actions?: number
}

export type Row = Resources &
  Pick<Audit, 'znodes' | 'watches' | 'unfinished'> &
  Record<'actions' | 'starts' | 'oldestLockMs', number>

const all = [0, 1, 2]

class Year {
  readonly #site: Site
  readonly #book: Book
  readonly #settings: YearSettings
  readonly #random: Random
  readonly #shops: ShopCalls[] = []
  readonly #names: string[] = []
  #starts = 0
  #day = 0

  constructor(site: Site, book: Book, settings: YearSettings) {
    this.#site = site
    this.#book = book
    this.#settings = settings
    this.#random = new Random(settings.seed, 'faults')
  }

  async run(): Promise<Row[]> {
    const { audits, actions = 0, daysPerAudit, dayMs } = this.#settings
    await this.#start(all)
    await this.#call([0], (shop) => shop.populate())
    const rows: Row[] = []
    while (rows.length < audits || this.#book.actions < actions) {
      for (let day = 0; day < daysPerAudit; day++) await this.#workOneDay()
      rows.push(await this.#audit())
    }
    // The last orders sleep for three days.
    for (let left = Number.POSITIVE_INFINITY, stalls = 0; left > 0; ) {
      await this.#site.skip(Math.max(4 * dayMs, 10_000))
      const { unfinished } = await this.#audit()
      assert.ok(unfinished < left || ++stalls < 5, `${unfinished} jobs, items and ledger entries are left`)
      left = unfinished
    }
    assert.deepEqual([...this.#book.promised], [], 'acknowledged jobs or items never ran')
    return rows
  }

  async #workOneDay(): Promise<void> {
    const { workMs, dayMs, faults } = this.#settings
    await this.#site.skip(dayMs - workMs)
    await this.#call(all, (shop) => shop.work())
    await this.#site.wait(workMs / 2)
    if (faults === 'mixed') await this.#injectFault()
    await this.#site.wait(workMs / 2)
    if (faults === 'short lives') await this.#restart(all, ++this.#day % 2 === 0 ? 'close' : 'kill')
    await this.#call(all, (shop) => shop.rest())
  }

  async #injectFault(): Promise<void> {
    const one = this.#random.pick(all)
    await this.#random.pick<() => Promise<void>>([
      async () => {},
      async () => {
        for (const index of all) await this.#restart([index], 'close')
      },
      () => this.#restart([one], 'kill'),
      () => this.#restart(all.toSpliced(one, 1), 'kill'),
      () => this.#restart(all, 'kill'),
      () => this.#restart(all, 'close'),
    ])()
  }

  async #restart(indexes: readonly number[], how: 'close' | 'kill'): Promise<void> {
    if (how === 'close') await this.#call(indexes, (shop) => shop.close())
    await Promise.all(indexes.map((index) => this.#site.kill(index)))
    await this.#site.wait(this.#random.between(0, 1500))
    await this.#start(indexes)
    await this.#call(indexes, (shop) => shop.work())
  }

  async #start(indexes: readonly number[]): Promise<void> {
    const start = async (index: number): Promise<void> => {
      this.#names[index] = `p${this.#starts++}`
      this.#shops[index] = await this.#site.start(index, this.#names[index])
    }
    await this.#site.until(Promise.all(indexes.map(start)))
  }

  #call<T>(indexes: readonly number[], call: (shop: ShopCalls) => Promise<T>): Promise<T[]> {
    return this.#site.until(Promise.all(indexes.map((index) => call(this.#shops[index] as ShopCalls))))
  }

  /** Reads all replicas, once the sessions of killed processes have ended. */
  async #readReplicas(): Promise<Audit[]> {
    const names = this.#names.toSorted().join()
    for (let attempt = 0; attempt < 40; attempt++) {
      await this.#site.wait(3000)
      const audits = await this.#call(all, (shop) => shop.audit())
      if (
        audits.every(
          ({ shops, visitors, isCacheCurrent }) => shops.join() === names && visitors === 0 && isCacheCurrent,
        )
      )
        return audits
    }
    return assert.fail('ephemeral nodes outlive their processes, or a view stays outdated')
  }

  async #audit(): Promise<Row> {
    const audits = await this.#readReplicas()
    const now = this.#site.now()
    const resources = await this.#site.measure()
    const { customers, znodes, unfinished, oldestLockAt } = audits[0] as Audit
    for (const audit of audits) {
      assert.deepEqual(audit.customers, customers, 'the replicas differ')
      this.#book.check(audit)
    }
    const watches = audits.reduce((sum, audit) => sum + audit.watches, 0)
    const { actions, faults } = this.#book
    const row = {
      actions,
      starts: this.#starts,
      znodes,
      unfinished,
      watches,
      oldestLockMs: now - (oldestLockAt ?? now),
      ...resources,
    }
    trace(row)
    assert.deepEqual([...faults].slice(0, 10), [])
    return row
  }
}

/** Returns one row for each audit of the working days. */
export async function runYear(
  settings: YearSettings,
  open: (book: Book, settings: ShopSettings) => Promise<Site>,
): Promise<Row[]> {
  const book = new Book()
  await using site = await open(book, settings)
  return await new Year(site, book, settings).run()
}

/** Fails if a column stays above the peak of the run's first half throughout its last quarter, by more than its slack. */
export function assertLevel(rows: readonly Row[], slacks: Partial<Row>): void {
  for (const [column, slack] of Object.entries(slacks)) {
    const values = rows.map((row) => row[column as keyof Row] as number)
    const [early, late] = [values.slice(0, Math.ceil(values.length / 2)), values.slice(-Math.ceil(values.length / 4))]
    assert.ok(Math.min(...late) <= Math.max(...early) + slack, `${column} grows: ${values.map(Math.round).join(', ')}`)
  }
}

/** Prints a row if `TRACE` is set. */
function trace(row: Row): void {
  if (process.env['TRACE'] !== undefined)
    console.log(
      Object.entries(row)
        .map(([name, value]) => `${name} ${Math.round(value)}`)
        .join(', '),
    )
}
