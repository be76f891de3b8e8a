/**
 * The recipes that every process of a rehearsal uses all the time. Their data does not grow with time, so a slow machine
 * does not fill the budget. Waiting consumers have no time limit, which would hide a missed notification.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client, CoordError } from 'embedded-coord'
import type { Lock } from 'embedded-coord/recipes'
import { type Activity, Ledger } from './ledger.ts'

export const ledger: Ledger = new Ledger(`${process.env['FOLDER']}/ledger`)
export const promised = (...ids: string[]): void => {
  for (const id of ids) ledger.note({ type: 'promised', id })
}
export const happened = (id: string): void => ledger.note({ type: 'happened', id })
export const failed = (error: unknown): void => ledger.note({ type: 'failed', error: String((error as Error).stack) })

/** For each cache and view, the latest round of each process's announcements that it shows, by pid. */
export type Views = Readonly<Record<'openCache' | 'protectedCache' | 'group' | 'service', Record<string, number>>>

const stopping = new AbortController()
const loops: Promise<void>[] = []
/** They stop after the loops, which may be waiting for a consumer. */
const consumers: (() => Promise<unknown>)[] = []
const pauseMs = 500
/** Three processes hold a lock for longer than they pause, so it usually has waiters. */
const holdMs = 300

let stopped: Promise<void> | undefined

export function stopLoad(): Promise<void> {
  stopping.abort()
  stopped ??= Promise.all(loops).then(async () => void (await Promise.all(consumers.map((stop) => stop()))))
  return stopped
}

/** Repeats an action until the load stops. Each success of an `activity` counts as progress. */
export function repeat(activity: Activity | undefined, action: (id: string, round: number) => Promise<unknown>): void {
  const loop = async (): Promise<void> => {
    for (let round = 0; !stopping.signal.aborted; round += 1) {
      await action(`${activity}-${process.pid}-${round}`, round)
      if (activity !== undefined) ledger.note({ type: 'progressed', activity, round })
      await sleep(pauseMs)
    }
  }
  loops.push(loop().catch(failed))
}

export const unless =
  (code: string) =>
  (error: CoordError): undefined => {
    if (error.code !== code) throw error
  }

async function hold(lock: string, permits: number, ms: number): Promise<void> {
  ledger.note({ type: 'taken', lock, permits })
  await sleep(ms)
  ledger.note({ type: 'released', lock, permits })
}

/** Each holder of the lock increments `/turns`, so a second holder or a lost write repeats a turn. */
export function useLocks(client: Client<unknown>): void {
  const takeTurn = async (lock: Lock): Promise<void> => {
    const [{ data }] = await Promise.all([client.getData<number>('/turns'), hold('the lock', 1, holdMs)])
    const turn = (data as number) + 1
    await client.multi([{ type: 'setData', path: '/turns', data: turn }], { ifHeld: lock })
    promised(`turn ${turn}`)
  }
  repeat('lock', () => client.withLock('/lock', takeTurn))
  // This caller usually gives up, and leaves the middle of the wait queue.
  repeat(undefined, async () => {
    await using lock = await client.lock('/lock', { timeoutMs: holdMs }).catch(unless('COORD_TIMEOUT'))
    if (lock !== undefined) await takeTurn(lock)
  })
  repeat('lease', async () => {
    await using _ = await client.semaphore('/semaphore', 2).acquire()
    await hold('the semaphore', 2, 4 * holdMs)
  })
}

export function useQueue(client: Client<unknown>): void {
  const queue = client.queue<string>('/letters')
  const closing = new AbortController()
  const consume = async (): Promise<void> => {
    for (let round = 0; ; round += 1) {
      const item = await queue.take({ signal: closing.signal })
      happened(item.value)
      await item.done()
      ledger.note({ type: 'progressed', activity: 'take', round })
    }
  }
  const consuming = consume().catch((error: Error) => error.name === 'AbortError' || failed(error))
  consumers.push(() => {
    closing.abort()
    return consuming
  })
  repeat('put', (id) => queue.put(id).then(() => promised(id)))
}

/** An aborted `take` may lose a value, so the consumer stops after a value, which its own process supplies. */
export function useChannel(client: Client<unknown>): void {
  const channel = client.synchronousQueue<string>('/channel')
  const closed = new AbortController()
  let isClosing = false
  const consume = async (): Promise<void> => {
    for (let round = 0; !isClosing; round += 1) {
      const id = await channel.take()
      if (id !== 'filler') happened(id)
      ledger.note({ type: 'progressed', activity: 'receive', round })
    }
  }
  consume()
    .finally(() => closed.abort())
    .catch(failed)
  consumers.push(async () => {
    isClosing = true
    while (!closed.signal.aborted)
      await channel.put('filler', { signal: closed.signal }).catch((error) => closed.signal.aborted || failed(error))
  })
  repeat('send', (id) => channel.put(id).then(() => promised(id)))
}

/** Announces the process's round in two caches, a group and a service. Resolves with a function that reads the views. */
export async function useViews(open: Client<unknown>, payroll: Client<unknown>): Promise<() => Views> {
  const { pid } = process
  const caches = await Promise.all([open, payroll].map((client) => client.treeCache<number>('/announcements')))
  for (const cache of caches)
    cache.on('change', (key, next = -1, previous = -1) => {
      // The two keys of a process are published together.
      const [own, copy] = [key.replace('-copy', ''), `${key.replace('-copy', '')}-copy`]
      if (next < previous || cache.get(own) !== cache.get(copy))
        failed(new Error(`${key} has changed from ${previous} to ${next} in ${JSON.stringify(cache.entries())}`))
    })
  const membership = await payroll.group<number>('/crew').join(-1, { name: `${pid}` })
  const registration = await open.services.register('crew', { url: 'http://127.0.0.1:1', meta: { pid, round: -1 } })
  const service = await open.services.watch('crew')
  repeat('announcement', async (_, round) => {
    for (const cache of caches) {
      await cache.publish({ [pid]: round, [`${pid}-copy`]: round })
      if (!cache.stale) assert.equal(cache.get(`${pid}`), round)
    }
    await Promise.all([membership.update(round), registration.update({ meta: { pid, round } })])
    await sleep(pauseMs)
  })
  return () => {
    const [openCache = {}, protectedCache = {}] = caches.map((cache) => Object.fromEntries(cache.entries()))
    return {
      openCache,
      protectedCache,
      group: Object.fromEntries(membership.members.map(({ name, data }) => [name, data as number])),
      service: Object.fromEntries(service.instances.map(({ meta }) => [meta?.['pid'], meta?.['round']])),
    }
  }
}
