/** Generates the load of a round, and checks its results. */
import type { Prepare, Side, Sides } from './row.ts'
import type { Rounds } from './tools.ts'

export const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

export const counted = (count: number): string => count.toLocaleString('en-US')

/** A typical value, of about 250 bytes. */
export interface Order {
  readonly id: number
  readonly customer: string
  readonly note: string
}

const note = 'x'.repeat(200)

export const order = (id: number): Order => ({ id, customer: `customer-${id % 997}`, note })

export const isOrder = (value: unknown): boolean => (value as Order | undefined)?.note.length === note.length

let checks = 0

/** Ends the process if a result is wrong. A worker or a listener might swallow an exception. */
export function check(isRight: boolean, what: string): void {
  checks += 1
  if (isRight) return
  console.error(`wrong result: ${what}`)
  process.exit(1)
}

export const hasChecked = (): boolean => checks > 0

/** Makes `count` calls, with `width` in flight. */
export async function lanes(
  count: number,
  width: number,
  call: (index: number, lane: number) => unknown,
): Promise<void> {
  let next = 0
  const run = async (lane: number): Promise<void> => {
    while (next < count) await call(next++, lane)
  }
  await Promise.all(range(Math.min(width, count)).map(run))
}

/** Creates `count` things, one after another. */
export async function several<T>(count: number, create: (index: number) => Promise<T>): Promise<T[]> {
  const all: T[] = []
  await lanes(count, 1, async (index) => all.push(await create(index)))
  return all
}

/** Selects the items in turn. */
export const pick = <T>(items: readonly T[], index: number): T => items[index % items.length] as T

/** Counts events. */
export class Tally {
  #seen = 0
  #wanted = 0
  #wake = (): void => {}

  readonly add = (): void => {
    if (++this.#seen === this.#wanted) this.#wake()
  }

  /** Resolves when `more` events have happened, in addition to those that earlier calls have awaited. */
  until(more: number): Promise<void> {
    this.#wanted += more
    if (this.#seen >= this.#wanted) return Promise.resolve()
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }
}

/** Returns sides whose rounds make `count` calls, with `width` in flight. */
export function calls(
  count: number,
  width: number,
  { ours, theirs, floor, ...rounds }: { readonly [S in keyof Sides]: Prepare } & Rounds,
): Sides {
  const sideOf =
    (prepare: Prepare): Side =>
    async (tools) => {
      const call = await prepare(tools)
      return tools.measure(count, (round) => lanes(count, width, (index, lane) => call(index, round, lane)), rounds)
    }
  return { ours: sideOf(ours), theirs: sideOf(theirs), ...(floor && { floor: sideOf(floor) }) }
}
