/**
 * Fixtures for the `joinEnsemble` tests: free ports, in-process ensembles on real sockets, and helpers that wait for a
 * condition instead of a fixed time.
 */
import assert from 'node:assert/strict'
import { type Coord, CoordError, type ErrorCode, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { reasonOf } from '../../support/outcomes.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import type { TestWith } from '../../support/with-fixture.ts'
import { testWith } from '../../support/with-fixture.ts'

export { until }

export const addressAt = (port: number): string => `ws://127.0.0.1:${port}`

/** Short timeouts, so that tests detect failures quickly. */
export const quick = { pingIntervalMs: 100, syncLimitMs: 600 } as const

/** Returns the join options for a founder on each of `ports`. */
export function founders(ports: readonly number[], options: JoinOptions = {}): JoinOptions[] {
  return ports.map((port, index) => ({
    name: `member-${index + 1}`,
    listen: { port },
    peers: ports.map(addressAt),
    storage: 'memory',
    timing: quick,
    ...options,
  }))
}

/** Tracks coords and temporary directories, and cleans them up after the test, whatever its outcome. */
export class World implements AsyncDisposable {
  readonly #coords: Coord<unknown>[] = []
  readonly #folders: TempFolder[] = []
  readonly #deferred: (() => unknown)[] = []

  /** A member keeps its data in memory, unless `options` give it a store. */
  async join(options: JoinOptions = {}): Promise<Coord> {
    const mayHaveStore = options.storage !== undefined || options.share !== undefined || options.thread instanceof URL
    const coord = (await joinEnsemble(mayHaveStore ? options : { ...options, storage: 'memory' })) as Coord
    this.#coords.push(coord as Coord<unknown>)
    return coord
  }

  /** Bootstraps an ensemble of `count` members. */
  async found(count: number, options?: JoinOptions): Promise<Coord[]> {
    return Promise.all(founders(await freePorts(count), options).map((each) => this.join(each)))
  }

  /** Registers a cleanup function to run after the test. */
  defer(end: () => unknown): void {
    this.#deferred.push(end)
  }

  folder(): string {
    const folder = new TempFolder()
    this.#folders.push(folder)
    return folder.path
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#coords.map((coord) => coord.close({ timeoutMs: 200 })))
    for (const end of this.#deferred) end()
    for (const folder of this.#folders) folder[Symbol.dispose]()
  }
}

/** Defines a test that gets a fresh `World`. */
export const test: TestWith<[World]> = testWith(() => new World())

/** Asserts that `promise` rejects with `code`, and returns the error. */
export async function rejectsWith(code: ErrorCode, promise: Promise<unknown>, text?: RegExp): Promise<CoordError> {
  const error = await reasonOf(promise, code)
  assert.ok(error instanceof CoordError, `not a CoordError: ${String(error)}`)
  assert.equal(error.code, code, error.message)
  if (text !== undefined) assert.match(error.message, text)
  return error
}

/** Asserts a rejection with a TypeError, or the given error class, whose message matches `text`. */
export async function refusesMisuse(
  text: RegExp,
  promise: Promise<unknown>,
  kind: typeof TypeError | typeof RangeError = TypeError,
): Promise<void> {
  const error = await reasonOf(promise, text)
  assert.ok(error instanceof kind, `not a ${kind.name}: ${String(error)}`)
  assert.match(error.message, text)
}

export function leaderOf(coords: readonly Coord[]): Coord | undefined {
  return coords.find(({ member }) => member.role === 'leader')
}

export function followersOf(coords: readonly Coord[]): Coord[] {
  return coords.filter(({ member }) => member.role === 'follower')
}
