/** A file to which all processes of a rehearsal append, so that its lines are in the order of the events. */
import assert from 'node:assert/strict'
import { appendFileSync, readFileSync } from 'node:fs'

export type Entry =
  /** The process has joined, and accepts the commands of workload.ts at `port`. */
  | { readonly type: 'started'; readonly port: number }
  | { readonly type: 'exited'; readonly code: number }
  /** The ensemble has acknowledged a write, so its effect `id` must happen exactly once. */
  | { readonly type: 'promised' | 'happened'; readonly id: string }
  | { readonly type: 'taken' | 'released'; readonly lock: string }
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
    const happened = new Set(this.all('happened').map(({ id }) => id))
    return this.all('promised').flatMap(({ id }) => (happened.has(id) ? [] : id))
  }

  /** Asserts that nothing has happened twice, and that no lock has had two holders. */
  assertSafe(): void {
    assert.deepEqual(repeatsOf(this.all('happened').map(({ id }) => id)), [], 'effects that happened twice')
    const holders = new Map<string, number>()
    for (const { type, lock, pid } of this.all('taken', 'released')) {
      assert.equal(holders.get(lock), type === 'taken' ? undefined : pid, `${lock} has two holders`)
      if (type === 'taken') holders.set(lock, pid)
      else holders.delete(lock)
    }
  }
}

export const repeatsOf = (items: readonly string[]): string[] =>
  items.toSorted().filter((item, index, sorted) => index > 0 && item === sorted[index - 1])
