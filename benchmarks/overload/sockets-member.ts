/** A member process of sockets.ts. It makes the calls of each order, and answers with how many it has served per second. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { WaitOptions } from '../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../lib/index.ts'
import type { StorageChange } from '../../lib/ports/storage.ts'
import type { Load } from './measure.ts'
import type { Scene } from './scenario.ts'

export interface Start {
  readonly wallOffsetMs: number
  readonly ports: readonly number[]
  readonly index: number
  readonly storage: string
}

export interface Order {
  readonly row: string
  /** Without a limit, a few callers keep the resource busy, and `perSecond` is ignored. */
  readonly limit: Load['limit'] | undefined
  readonly perSecond: number
  readonly spanMs: number
}

/**
 * Holds and limits are this many times as long as on the virtual clock. A call that gives up costs up to 2 ms of CPU time,
 * so two cores could not otherwise make 50 times as many calls as a row serves.
 */
const slowdownOf = (row: string): number => ({ semaphore: 10, setData: 2 })[row] ?? 5

const { wallOffsetMs, ports, index, storage }: Start = JSON.parse(process.argv[2] as string)
// The library captures `Date.now` when it is loaded.
const trueNow = Date.now
Date.now = () => trueNow() + wallOffsetMs
const { joinEnsemble, setWarningHandler } = await import('../../lib/index.ts')
const { scenarios } = await import('./scenarios.ts')
const { FileStorage } = await import('../../adapters/storage-file/index.ts')

let diskBytesPerMs = Number.POSITIVE_INFINITY

class SlowStorage extends FileStorage {
  override async commit(change: StorageChange): Promise<void> {
    const ms = (change.append ?? []).reduce((sum, { bytes }) => sum + bytes.length, 0) / diskBytesPerMs
    await Promise.all([super.commit(change), ms > 0 ? sleep(ms) : undefined])
  }
}

setWarningHandler(() => {})
const coord = await joinEnsemble({
  name: `member-${index}`,
  listen: { port: ports[index] as number, host: '127.0.0.1' },
  peers: ports.map((port) => `ws://127.0.0.1:${port}`),
  secret: 'a secret that is only for this benchmark',
  storage: new SlowStorage(storage),
  valueEncoding: 'json',
})
const client = coord as Client<unknown>

async function serve({ row, limit, perSecond, spanMs }: Order): Promise<number> {
  const scenario = scenarios[row]
  if (scenario === undefined) throw new Error(`there is no row ${row}`)
  const { saturating = 8, warmUp = 2.5 } = scenario
  const slowdown = slowdownOf(row)
  const limitMs = slowdown * (scenario.limitMs ?? 200)
  diskBytesPerMs = Number.POSITIVE_INFINITY
  const limitDisks = (bytesPerMs: number): void => {
    diskBytesPerMs = bytesPerMs / slowdown
  }
  const scene: Omit<Scene, 'fleet'> = {
    clients: [client],
    other: client,
    limitDisks,
    sleep: (ms) => sleep(slowdown * ms),
  }
  // Only rows that do not use the simulated fleet can run here.
  const call = await scenario.prepare(scene as Scene)
  const from = performance.now() + warmUp * limitMs
  const to = from + spanMs
  let served = 0
  const callWith = async (limits: WaitOptions): Promise<void> => {
    await call(client, limits)
    if (performance.now() > from && performance.now() <= to) served += 1
  }
  const callAgain = async (): Promise<void> => {
    while (performance.now() < to) await callWith({})
  }
  const requireGiveUp = (error: Error & { readonly code?: string }): void => {
    if (error.code !== 'COORD_TIMEOUT' && error.name !== 'AbortError') throw error
  }
  const calls = Array.from({ length: limit === undefined ? Math.ceil(saturating / ports.length) : 0 }, callAgain)
  for (
    let at = performance.now();
    limit !== undefined && at < to;
    at -= (Math.log(1 - Math.random()) * 1000) / perSecond
  ) {
    const earlyMs = at - performance.now()
    if (earlyMs > 0) await sleep(earlyMs)
    const limits = limit === 'timeout' ? { timeoutMs: limitMs } : { signal: AbortSignal.timeout(limitMs) }
    calls.push(callWith(limits).catch(requireGiveUp))
  }
  await Promise.all(calls)
  // Let the surge be forgotten, so that each load begins alike.
  await sleep(2100)
  return (1000 * served) / spanMs
}

process.on('message', (order: Order) => {
  serve(order)
    .then((served) => process.send?.(served))
    .catch((error: unknown) => {
      console.error(error)
      process.exit(1)
    })
})
process.on('disconnect', () => process.exit())
process.send?.(0)
