import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type SessionStore, sessionStore } from '../../../adapters/session-store/index.ts'
import type { Coord } from '../../../lib/index.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { createTestEnsemble, joinEnsemble } from '../modes/mode.ts'

const minute = 60_000
const hour = 60 * minute

const saved = (store: SessionStore, maxAge: number): Promise<void> =>
  new Promise((resolve) => {
    store.set('id', { cookie: { originalMaxAge: maxAge } }, () => resolve())
  })

const isLoggedIn = (store: SessionStore): Promise<boolean> =>
  new Promise((resolve) => {
    store.get('id', (_, session) => resolve(session !== undefined))
  })

describe('the replicated log clock @slow', () => {
  it('keeps advancing during downtime, so a key expires on time despite repeated restarts', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, durable: true })
    let [coord] = ensemble.coords
    const claimedAt: number[] = []
    for (let now = 0; now <= 200; now += 25) {
      if (await ensemble.until(coord.claim('ann', { keptMs: hour }))) claimedAt.push(now)
      await ensemble.advance(5 * minute)
      ensemble.crash(coord)
      await ensemble.advance(20 * minute)
      coord = await ensemble.until(ensemble.restart(coord))
    }
    assert.deepEqual(claimedAt, [0, 75, 150])
  })

  it('expires every kind of TTL on time after hours of downtime, despite skewed wall clocks', async () => {
    for (const seed of [1, 2]) {
      await using ensemble = await createTestEnsemble({ size: 3, seed, durable: true, networkDelayMs: 1 })
      const jumps = [-30 * minute, -5 * hour, 0]
      for (const [index, coord] of ensemble.coords.entries()) ensemble.jumpWallClock(coord, jumps[index] as number)
      const keptMs = 8 * hour + 2 * minute
      const uses = (coord: Coord) => coord.rateLimit('logins', { limit: 1, perMs: keptMs })
      const begin = async (coord: Coord): Promise<void> => {
        assert.equal(await uses(coord).tryTake('ann'), true)
        await coord.create('/node', undefined, { mode: 'persistent-ttl', ttlMs: keptMs })
        await coord.claim('key', { keptMs })
        await coord.runOnce('once', () => {}, { keptMs })
        await saved(sessionStore(coord), keptMs)
      }
      await ensemble.until(begin(ensemble.coords[seed] as Coord))
      const since = ensemble.now
      await ensemble.advance(minute)
      for (const coord of ensemble.coords) ensemble.crash(coord)
      await ensemble.advance(8 * hour)
      const coords = await ensemble.until(Promise.all(ensemble.coords.map((coord) => ensemble.restart(coord))))
      const [first, , last] = coords as [Coord, Coord, Coord]
      await ensemble.advance(since + keptMs - 1000 - ensemble.now)
      assert.ok(await ensemble.until(isLoggedIn(sessionStore(first))))
      assert.equal(await ensemble.until(last.claim('key')), false)
      assert.equal(await ensemble.until(uses(first).tryTake('ann')), false)
      assert.equal(await ensemble.until(last.runOnce('once', () => {})), false)
      assert.notEqual(await first.exists('/node'), undefined)
      await ensemble.advance(2000)
      for (const coord of coords) assert.equal(await coord.exists('/node'), undefined)
      assert.equal(await ensemble.until(isLoggedIn(sessionStore(last))), false)
      assert.equal(await ensemble.until(first.claim('key')), true)
      assert.equal(await ensemble.until(first.runOnce('once', () => {})), true)
      // A permit counts for up to one extra second, to allow for a delayed reply.
      await ensemble.advance(1000)
      assert.equal(await ensemble.until(uses(last).tryTake('ann')), true)
    }
  })
})

describe('the replicated log clock in an idle ensemble @slow', () => {
  const folder = folderFor('all')
  const limitOf = (coord: Coord, perMs: number) => coord.rateLimit('logins', { limit: 1, perMs })
  /** Each kind starts something that expires after `ms`, and later reports whether it has expired. */
  const kinds = {
    "a job's delay": {
      start: (coord: Coord, ms: number) => coord.jobs('reminders').submit(undefined, { delayMs: ms }),
      isOver: async (coord: Coord) => {
        const runs: unknown[] = []
        await using _worker = await coord.jobs('reminders').work((value) => void runs.push(value))
        // Jobs start in submission order, so a due job runs before this marker.
        await (await coord.jobs('reminders').submit(undefined)).result()
        return runs.length > 1
      },
    },
    "a rate limit's period": {
      start: (coord: Coord, ms: number) => limitOf(coord, ms).take(),
      isOver: (coord: Coord, ms: number) => limitOf(coord, ms).tryTake('all'),
    },
    'the expiry of a key taken with claim()': {
      start: (coord: Coord, ms: number) => coord.claim('key', { keptMs: ms }),
      isOver: (coord: Coord) => coord.claim('key'),
    },
  }

  for (const [name, { start, isOver }] of Object.entries(kinds))
    it(`loses at most one minute of elapsed time in a power failure (checked with ${name})`, async () => {
      for (const [afterMs, expected] of [
        [2.5 * minute, true],
        [0.5 * minute, false],
      ] as const) {
        await using original = await createTestEnsemble({ size: 1, durable: true })
        const [before] = original.coords
        await original.until<unknown>(start(before, 5 * minute))
        await original.advance(3.5 * minute)
        original.crash(before)
        // A new world resets the machine's uptime, like a reboot, so the stored log clock cannot account for the
        // downtime.
        await using ensemble = await createTestEnsemble({ size: 1, durable: true })
        const [rebooted] = ensemble.coords
        ensemble.crash(rebooted)
        ensemble.restoreDisk(rebooted, original.imageOfDisk(before))
        const after = await ensemble.until(ensemble.restart(rebooted))
        await ensemble.advance(afterMs)
        assert.equal(await ensemble.until(isOver(after, 5 * minute)), expected, `after ${afterMs} ms`)
      }
    })

  for (const [idleMs, expected] of [
    [45_000, true],
    [5000, false],
  ] as const)
    it(`is up to date in a backup taken ${idleMs} ms after the last write`, async () => {
      const file = folder.at(`backup-${idleMs}`)
      await using ensemble = await createTestEnsemble({ size: 1, durable: true })
      const [before] = ensemble.coords
      const aging = [kinds["a job's delay"], kinds["a rate limit's period"]]
      for (const { start } of aging) await ensemble.until<unknown>(start(before, 40_000))
      await ensemble.advance(idleMs)
      const exporting = before.exportSnapshot(file).then(() => true)
      while (!(await Promise.race([exporting, nextTurn(false)]))) await ensemble.advance(0)
      await using restored = await joinEnsemble({ restoreFrom: file, storage: memoryStorage() })
      for (const { isOver } of aging) assert.equal(await isOver(restored, 40_000), expected)
    })

  it('appends no log entries while nothing can expire', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, durable: true })
    const [coord] = ensemble.coords
    const first = await ensemble.until(coord.createWithStat('/first'))
    await ensemble.advance(5 * minute)
    const second = await ensemble.until(coord.createWithStat('/second'))
    assert.equal(second.stat.czxid - first.stat.czxid, 1n)
  })
})
