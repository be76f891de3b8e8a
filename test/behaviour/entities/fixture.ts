/** Processes that count visits per key in memory, and save the counts to a fenced store when they unload them. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { type Entities, type EntitiesOptions, type Held, sqlGuard } from '../../../lib/recipes/index.ts'
import type { TestEnsemble, TestEnsembleOptions } from '../../../lib/testing/index.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { createTestEnsemble } from '../modes/mode.ts'

export interface Room {
  visits: number
  readonly run: Held
}

export type Rooms = Entities<Room>

export interface Fleet extends AsyncDisposable {
  readonly ensemble: TestEnsemble<number, unknown>
  readonly coords: [Coord<unknown>, Coord<unknown>, Coord<unknown>, ...Coord<unknown>[]]
  readonly warnings: readonly string[]
  readonly saved: Map<string, number>
  readonly events: string[]
  readonly start: (coord: Coord<unknown>, more?: Partial<EntitiesOptions<Room>>) => Promise<Rooms>
  readonly visit: (rooms: Rooms, key: string) => Promise<number>
  /** Visits every key, and resolves with the distinct counts. */
  readonly visitAll: (rooms: Rooms) => Promise<number[]>
  readonly keyOf: (rooms: Rooms) => string
}

export const keys = Array.from({ length: 300 }, (_, index) => `room ${index}`)
export const addressOf = (coord: Coord<unknown>): string => `http://${coord.member.name}.example`
export const untilAborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => (signal.aborted ? resolve(undefined) : signal.addEventListener('abort', resolve)))
export const never = (): never => assert.fail('must not be called')

export async function createFleet(options: TestEnsembleOptions<number, 'json'> = {}): Promise<Fleet> {
  const ensemble = await createTestEnsemble({ size: 5, valueEncoding: 'json', networkDelayMs: 1, ...options })
  const warnings = capturedWarnings()
  const saved = new Map<string, number>()
  const events: string[] = []
  const byAddress = new Map<string, Rooms>()

  async function start(coord: Coord<unknown>, more: Partial<EntitiesOptions<Room>> = {}): Promise<Rooms> {
    const { name } = coord.member
    const starting = coord.entities<Room>('/rooms', {
      address: addressOf(coord),
      load: (key, run) => {
        events.push(`${name} loads ${key}`)
        return { visits: saved.get(key) ?? 0, run }
      },
      unload: async ({ visits }, key, run) => {
        sqlGuard(run)
        await ensemble.sleep(20)
        saved.set(key, visits)
        events.push(`${name} has saved ${key}`)
      },
      ...more,
    })
    const rooms = await ensemble.until(starting)
    byAddress.set(addressOf(coord), rooms)
    return rooms
  }

  const visitHere = (rooms: Rooms, key: string): Promise<number> => rooms.use(key, (room) => ++room.visits)
  const visit = (rooms: Rooms, key: string): Promise<number> =>
    rooms.route(
      key,
      () => visitHere(rooms, key),
      ({ address }) => visitHere(byAddress.get(address) as Rooms, key),
    )

  return {
    ensemble,
    coords: ensemble.coords as Fleet['coords'],
    warnings: warnings.messages,
    saved,
    events,
    start,
    visit,
    visitAll: async (rooms: Rooms) => [
      ...new Set(await ensemble.until(Promise.all(keys.map((key) => visit(rooms, key))))),
    ],
    keyOf: (rooms: Rooms): string => keys.find((key) => rooms.owns(key)) ?? assert.fail('owns no key'),
    async [Symbol.asyncDispose]() {
      await ensemble[Symbol.asyncDispose]()
      warnings[Symbol.dispose]()
    },
  }
}
