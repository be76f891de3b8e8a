/** A set of names that is kept sorted while it is being listed, so that a page does not cost as much as all pages. */
import { SortedNames } from '../tree/sorted-names.ts'

/** The number of names that a listing copies at a time. A smaller set is sorted for each listing. */
const listedAtOnce = 64

export class ListedNames extends Set<string> {
  #sorted: SortedNames | undefined

  override add(name: string): this {
    this.#sorted?.add(name)
    if (this.#sorted?.isOutdated === true) this.#sorted = undefined
    return super.add(name)
  }

  override delete(name: string): boolean {
    this.#sorted?.remove(name)
    if (this.#sorted?.isOutdated === true) this.#sorted = undefined
    return super.delete(name)
  }

  /** Yields the names after `after` in order. `onSort` receives the number of names if they have to be sorted first. */
  *after(after: string | undefined, onSort: (count: number) => void): Generator<string, void, undefined> {
    if (this.#sorted === undefined) onSort(this.size)
    const sorted = this.#sorted ?? new SortedNames([...this].sort())
    if (this.size > listedAtOnce) this.#sorted = sorted
    for (let page = sorted.list(after, listedAtOnce); page.length > 0; page = sorted.list(page.at(-1), listedAtOnce))
      yield* page
  }
}

/** Merges two sorted sequences, and yields a name that is in both once. */
export function* union(one: Iterator<string>, other: Iterator<string>): Generator<string, void, undefined> {
  for (let [a, b] = [one.next(), other.next()]; a.done !== true || b.done !== true; ) {
    const name: string = a.done === true || (b.done !== true && b.value < a.value) ? b.value : a.value
    yield name
    if (a.value === name) a = one.next()
    if (b.value === name) b = other.next()
  }
}
