/**
 * Counts the calls of a build's own functions per operation, in three members on the virtual clock. The counts include
 * the simulated network and disk, and are the same in every run.
 */
import { Session } from 'node:inspector/promises'
import { pathToFileURL } from 'node:url'
import type { Coord } from 'embedded-coord'
import type * as testing from 'embedded-coord/testing'

/** Calls per operation, by function name. */
export type Calls = ReadonlyMap<string, number>

type Operation = () => Promise<unknown>

const warmUpCount = 10
const measuredCount = 100
const value = new Uint8Array(1024)

/** Each function prepares an operation, which then runs on a follower, one at a time. */
const operations: Readonly<Record<string, (coord: Coord) => Promise<Operation>>> = {
  async write(coord) {
    await coord.create('/key', value)
    return () => coord.setData('/key', value)
  },
  async read(coord) {
    await coord.create('/key', value)
    return () => coord.getData('/key')
  },
  async lock(coord) {
    return async () => (await coord.lock('/lock')).release()
  },
  async job(coord) {
    const jobs = coord.jobs('jobs')
    await jobs.work(() => value)
    return async () => (await jobs.submit(value)).result()
  },
}

export const operationNames: readonly string[] = Object.keys(operations)

/** Counts the named operations in the built package in `folder`, which this process must not have imported yet. */
export async function countCalls(folder: string, names: readonly string[]): Promise<ReadonlyMap<string, Calls>> {
  const dist = pathToFileURL(`${folder}/dist/`).href
  const inspector = new Session()
  inspector.connect()
  await inspector.post('Profiler.enable')
  await inspector.post('Profiler.startPreciseCoverage', { callCount: true })
  const { createTestEnsemble }: typeof testing = await import(`${dist}lib/testing/index.js`)
  const counted = new Map<string, Calls>()
  for (const name of names) {
    const ensemble = await createTestEnsemble({ size: 3, seed: 1, durable: true, networkDelayMs: 0.5, syncMs: 2 })
    const follower = ensemble.coords.find(({ member }) => member.role !== 'leader') as Coord
    const operation = await ensemble.until(operations[name]?.(follower) as Promise<Operation>)
    await ensemble.until(repeat(operation, warmUpCount))
    await takeCalls(inspector, dist)
    await ensemble.until(repeat(operation, measuredCount))
    counted.set(name, await takeCalls(inspector, dist))
    await ensemble[Symbol.asyncDispose]()
  }
  inspector.disconnect()
  return counted
}

async function repeat(operation: Operation, count: number): Promise<void> {
  for (let done = 0; done < count; done += 1) await operation()
}

/** Returns the calls since the previous call of this function. */
async function takeCalls(inspector: Session, dist: string): Promise<Calls> {
  const { result } = await inspector.post('Profiler.takePreciseCoverage')
  const calls = new Map<string, number>()
  for (const { functionName, ranges } of result.flatMap(({ url, functions }) =>
    url.startsWith(dist) ? functions : [],
  )) {
    const name = functionName || '(anonymous)'
    calls.set(name, (calls.get(name) ?? 0) + (ranges[0]?.count ?? 0) / measuredCount)
  }
  return calls
}
