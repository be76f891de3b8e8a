/** A file to which all processes of a rehearsal append, so that its lines are in the order of the events. */
import assert from 'node:assert/strict'
import { appendFileSync, readFileSync } from 'node:fs'

/** The parts of load.ts in which every process must make progress. */
export const activities = [
  'lock',
  'lease',
  'put',
  'take',
  'send',
  'receive',
  'payment',
  'order',
  'announcement',
] as const

export type Activity = (typeof activities)[number]

export type Entry =
  /** The process has joined, and accepts the commands of workload.ts at `port`. */
  | { readonly type: 'started'; readonly port: number }
  | { readonly type: 'exited'; readonly code: number }
  /** The ensemble has acknowledged a write, so its effect `id` must happen exactly once. */
  | { readonly type: 'promised' | 'happened'; readonly id: string }
  | { readonly type: 'taken' | 'released'; readonly lock: string; readonly permits: number }
  /** The process has completed this round of an activity. */
  | { readonly type: 'progressed'; readonly activity: Activity; readonly round: number }
  | { readonly type: 'failed'; readonly error: string }

type Line<T extends Entry['type']> = Entry & { readonly type: T; readonly pid: number }

export class Ledger {
  readonly #file: string
  readonly #lines: Line<Entry['type']>[] = []
  #bytesRead = 0

  constructor(file: string) {
    this.#file = file
    appendFileSync(file, '')
  }

  note(entry: Entry): void {
    appendFileSync(this.#file, `${JSON.stringify({ ...entry, pid: process.pid })}\n`)
  }

  all<T extends Entry['type']>(...types: T[]): Line<T>[] {
    const bytes = readFileSync(this.#file)
    const end = bytes.lastIndexOf('\n') + 1
    for (const line of bytes.toString('utf8', this.#bytesRead, end).split('\n').slice(0, -1))
      this.#lines.push(JSON.parse(line) as Line<T>)
    this.#bytesRead = end
    return this.#lines.filter((line): line is Line<T> => types.includes(line.type as T))
  }

  /** The promised effects that have not happened yet. */
  outstanding(): string[] {
    const happened = new Set(this.#idsOf('happened'))
    return this.#idsOf('promised').filter((id) => !happened.has(id))
  }

  /** Asserts that only promised effects have happened, none of them twice, and that no lock has had too many holders. */
  assertSafe(): void {
    const [promised, happened] = [this.#idsOf('promised'), this.#idsOf('happened')]
    assert.deepEqual(repeatsOf(promised), [], 'writes that were lost, so that another write has repeated them')
    assert.deepEqual(repeatsOf(happened), [], 'effects that happened twice')
    const known = new Set(promised)
    const unpromised = happened.filter((id) => !known.has(id))
    assert.deepEqual(unpromised, [], 'effects of writes that were not acknowledged')
    const holders = new Map<string, number>()
    for (const { type, lock, permits } of this.all('taken', 'released')) {
      const count = (holders.get(lock) ?? 0) + (type === 'taken' ? 1 : -1)
      assert.ok(count >= 0 && count <= permits, `${lock} has ${count} holders`)
      holders.set(lock, count)
    }
  }

  #idsOf(type: 'promised' | 'happened'): string[] {
    return this.all(type).map(({ id }) => id)
  }
}

export const repeatsOf = (items: readonly string[]): string[] =>
  items.toSorted().filter((item, index, sorted) => index > 0 && item === sorted[index - 1])
