/** The shop's bookkeeping. It knows only the facts that the processes have noted, and never reads the ensemble. */

export type Fact =
  | readonly [kind: 'fault', text: string]
  | readonly [kind: 'died' | 'adding' | 'added']
  | readonly [kind: 'acted', count: number]
  | readonly [kind: 'acquired', key: string, token: string, holdersMax: number]
  | readonly [kind: 'released', key: string, token: string]
  | readonly [kind: 'promised' | 'did', id: string]
  | readonly [kind: 'wrote', path: string, zxid: string, id: string]
  | readonly [kind: 'fired', scheduledAt: number]

export interface Write {
  readonly zxid: string
  readonly id: string | undefined
}

/** What one process reads from its replica and its views while all processes rest. */
export interface Audit {
  readonly customers: Readonly<Record<string, Write>>
  readonly isCacheCurrent: boolean
  readonly sum: number
  readonly shops: readonly string[]
  readonly visitors: number
  /** The number of jobs, queue items and ledger entries. */
  readonly unfinished: number
  /** The creation time of the oldest parent of a lock, or null. */
  readonly oldestLockAt: number | null
  readonly znodes: number
  readonly watches: number
}

export class Book {
  readonly faults: Set<string> = new Set()
  /** The acknowledged jobs and items that have not run yet. */
  readonly promised: Set<string> = new Set()
  actions = 0
  readonly #dead = new Set<string>()
  /** The holding processes, by key and fencing token. */
  readonly #holders = new Map<string, Map<string, string>>()
  /** The work that has run before its submission was acknowledged. */
  readonly #early = new Set<string>()
  readonly #writes = new Map<string, Write>()
  readonly #adds = { adding: 0, added: 0 }
  #firings: readonly number[] = []

  note(process: string, fact: Fact): void {
    switch (fact[0]) {
      case 'fault':
        if (!this.#dead.has(process)) this.faults.add(`${process}: ${fact[1]}`)
        break
      case 'died':
        this.#dead.add(process)
        for (const [key, holders] of this.#holders)
          for (const [token, holder] of holders) if (holder === process) this.#release(key, token)
        break
      case 'acquired': {
        const [, key, token, holdersMax] = fact
        if (this.#dead.has(process)) break
        const holders = (this.#holders.get(key) ?? new Map<string, string>()).set(token, process)
        this.#holders.set(key, holders)
        if (holders.size > holdersMax) this.faults.add(`${key} is held by ${[...holders.values()].join(' and ')}`)
        break
      }
      case 'released':
        this.#release(fact[1], fact[2])
        break
      case 'promised':
        if (!this.#early.delete(fact[1])) this.promised.add(fact[1])
        break
      case 'did':
        if (!this.promised.delete(fact[1])) this.#early.add(fact[1])
        break
      case 'wrote': {
        const [, path, zxid, id] = fact
        if (BigInt(zxid) > BigInt(this.#writes.get(path)?.zxid ?? 0)) this.#writes.set(path, { zxid, id })
        break
      }
      case 'fired':
        if (this.#firings.includes(fact[1])) this.faults.add(`the schedule ran twice for ${fact[1]}`)
        this.#firings = [...this.#firings.slice(-100), fact[1]]
        break
      case 'acted':
        this.actions += fact[1]
        break
      default:
        this.#adds[fact[0]] += 1
    }
  }

  check({ customers, sum }: Audit): void {
    const { adding, added } = this.#adds
    if (sum < added || sum > adding) this.faults.add(`the counter is ${sum} after ${added} of ${adding} adds`)
    for (const [path, { zxid, id }] of this.#writes) {
      const found = customers[path]
      if (found?.id !== id && BigInt(found?.zxid ?? 0) <= BigInt(zxid)) this.faults.add(`a write to ${path} is lost`)
    }
  }

  #release(key: string, token: string): void {
    const holders = this.#holders.get(key)
    holders?.delete(token)
    if (holders?.size === 0) this.#holders.delete(key)
  }
}
