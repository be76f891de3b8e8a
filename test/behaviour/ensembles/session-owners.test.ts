/**
 * A session takeover waits for the previous owner, so that two processes never hold the session at once. The tests use
 * virtual time and read `held` at every step, as an application would.
 */
import assert from 'node:assert/strict'
import type { Coord, Session } from 'embedded-coord'
import { type Held, lock } from 'embedded-coord/recipes'
import { createTestEnsemble, type TestEnsemble } from 'embedded-coord/testing'
import { leaderFirst } from '../../support/coords.ts'

const stepMs = 50

type Ensemble = Pick<TestEnsemble<number, Uint8Array>, 'now' | 'seed' | 'advance' | 'until'>

/**
 * Advances time until the promise settles, asserting at every step that there are not two owners. Returns the value and
 * the elapsed time.
 */
async function watched<T>(ensemble: Ensemble, promise: Promise<T>, isBoth: () => boolean, limitMs = 120_000) {
  let isSettled = false
  promise.then(
    () => (isSettled = true),
    () => (isSettled = true),
  )
  const begun = ensemble.now
  while (!isSettled) {
    assert.ok(ensemble.now - begun < limitMs, 'it takes too long')
    await ensemble.advance(stepMs)
    assert.ok(!isBoth(), `two owners, ${ensemble.now - begun} ms after it began (seed ${ensemble.seed})`)
  }
  return { value: await promise, tookMs: ensemble.now - begun }
}

async function neverBoth(ensemble: Ensemble, forMs: number, first: Held, next: Held): Promise<void> {
  for (let ms = 0; ms < forMs; ms += stepMs) {
    assert.ok(!(first.held && next.held), `two hold the lock after ${ms} ms (seed ${ensemble.seed})`)
    await ensemble.advance(stepMs)
  }
}

const ticketOf = ({ id, password }: Session) => ({ id, password })

describe('a session takeover @slow', () => {
  /** Creates an ensemble in which one process holds a lock through a dedicated session. */
  async function holding(size: 3 | 5, options: { readonly durable?: boolean; readonly timeoutMs?: number } = {}) {
    const ensemble = await createTestEnsemble({ size, seed: 5, durable: options.durable ?? false })
    const [leader, a, b, ...others] = leaderFirst(ensemble.coords)
    const session = await ensemble.until(a.openSession({ timeoutMs: options.timeoutMs ?? 10_000 }))
    const first = await ensemble.until(lock(session, '/ledger'))
    return { ensemble, leader, a, b, others, session, first, attach: ticketOf(session) }
  }

  /** Releases the lock through the new owner and acquires it from a third process. */
  async function passOn(ensemble: Ensemble, moved: Session, first: Held, third: Coord): Promise<void> {
    assert.equal(first.held, false)
    await ensemble.until(moved.delete(first.path))
    await neverBoth(ensemble, 40_000, first, await ensemble.until(third.lock('/ledger')))
  }

  it('completes immediately if the previous owner is reachable', async () => {
    const { ensemble, b, first, leader, attach } = await holding(3)
    const { value: moved, tookMs } = await watched(ensemble, b.openSession({ attach }), () => false)
    assert.ok(tookMs <= stepMs, `it took ${tookMs} ms`)
    await passOn(ensemble, moved, first, leader)
  })

  it('waits a full session timeout if the previous owner is partitioned', async () => {
    const { ensemble, leader, a, b, first, attach } = await holding(3)
    ensemble.partition([a], [leader, b])
    const { value: moved, tookMs } = await watched(ensemble, b.openSession({ attach }), () => false)
    assert.ok(tookMs >= 9_900 && tookMs < 11_000, `it took ${tookMs} ms`)
    await passOn(ensemble, moved, first, leader)
  })

  it("waits for a previous owner whose disk hangs, and ignores that owner's heartbeats", async () => {
    const { ensemble, leader, a, b, first, attach } = await holding(3, { durable: true })
    ensemble.slowDisk(a, 10 * 60_000)
    const { value: moved } = await watched(ensemble, b.openSession({ attach }), () => false)
    await passOn(ensemble, moved, first, leader)
  })

  it('does not complete until a stalled previous owner has lost the session', async () => {
    const { ensemble, leader, a, b, first, attach } = await holding(3)
    ensemble.pause(a, 20_000)
    const { value: moved } = await watched(ensemble, b.openSession({ attach }), () => false)
    await passOn(ensemble, moved, first, leader)
  })

  it("keeps the session's lock until the previous owner times out, even if a new owner with a shorter timeout crashes", async () => {
    for (const diesAtOnce of [false, true]) {
      const { ensemble, leader, a, b, others, first, attach } = await holding(5, { timeoutMs: 30_000 })
      ensemble.partition([a], [leader, b, ...others])
      const opening = b.openSession({ timeoutMs: 4_000, attach })
      if (diesAtOnce) await ensemble.advance(1_000)
      else await watched(ensemble, opening, () => false)
      ensemble.crash(b)
      const next = leader.lock('/ledger')
      let second: Held | undefined
      void next.then((held) => (second = held))
      const { value } = await watched(ensemble, next, () => first.held && second?.held === true)
      await neverBoth(ensemble, 40_000, first, value)
    }
  })

  it('waits another full session timeout if the leader changes while the takeover is pending', async () => {
    const { ensemble, leader, a, b, others, first, attach } = await holding(5)
    ensemble.partition([a], [leader, b, ...others])
    const opening = b.openSession({ attach })
    await ensemble.advance(6_000)
    ensemble.crash(leader)
    const { value: moved, tookMs } = await watched(ensemble, opening, () => false)
    assert.ok(tookMs >= 9_900, `it took ${tookMs} ms more`)
    await passOn(ensemble, moved, first, others[0] as Coord)
  })

  it('leaves exactly one owner when several processes compete for the session', async () => {
    const { ensemble, leader, a, b, others, first, attach } = await holding(5)
    ensemble.partition([a], [leader, b, ...others])
    const openings = [b, others[0] as Coord].map((coord) => coord.openSession({ attach }))
    await ensemble.advance(2_000)
    ensemble.heal()
    const back = await ensemble.until(a.openSession({ attach }))
    const waited = await ensemble.until(Promise.all(openings))
    await ensemble.advance(1_000)
    const states = [back, ...waited].map(({ state }) => state)
    assert.deepEqual(states.toSorted(), ['connected', 'lost', 'lost'])
    assert.equal(first.held, false)
  })

  it('leaves exactly one owner when the same process takes over the session twice concurrently', async () => {
    const { ensemble, b, attach } = await holding(3)
    const both = await ensemble.until(Promise.all([b.openSession({ attach }), b.openSession({ attach })]))
    await ensemble.advance(1_000)
    assert.deepEqual(both.map(({ state }) => state).toSorted(), ['connected', 'lost'])
  })

  it('is unaffected by a concurrent attempt with the wrong password', async () => {
    const { ensemble, leader, a, b, others, attach } = await holding(5)
    ensemble.partition([a], [leader, b, ...others])
    const opening = b.openSession({ attach })
    await ensemble.advance(100)
    const wrong = { ...attach, password: new Uint8Array(16) }
    await assert.rejects(ensemble.until(b.openSession({ attach: wrong })), { code: 'COORD_SESSION_EXPIRED' })
    assert.equal((await ensemble.until(opening)).state, 'connected')
  })
})

describe('a standalone member whose disk hangs', () => {
  it('expires only the sessions that hold locks, and only after the session timeout', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, durable: true, sessionTimeoutMs: 10_000 })
    const [coord] = ensemble.coords
    const reader = await ensemble.until(coord.openSession())
    const held = await ensemble.until(coord.lock('/ledger'))
    await ensemble.advance(30_000)
    assert.equal(held.held, true, 'nothing else is written, and the disk is well')
    ensemble.slowDisk(coord, 60 * 60_000)
    coord.create('/written-meanwhile').catch(() => {})
    await ensemble.advance(9_000)
    const begun = ensemble.now
    while (held.held && ensemble.now - begun < 60_000) await ensemble.advance(stepMs)
    assert.ok(ensemble.now - begun <= 1_000, `held for ${ensemble.now - begun + 9_000} ms`)
    await ensemble.advance(30_000)
    assert.equal(reader.state, 'connected')
    assert.equal((await reader.exists('/ledger'))?.version, 0)
  })

  it('keeps locks held as long as each disk write takes less than a third of the session timeout', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, durable: true, sessionTimeoutMs: 10_000 })
    const [coord] = ensemble.coords
    const held = await ensemble.until(coord.lock('/ledger'))
    ensemble.slowDisk(coord, 3_000)
    await ensemble.advance(120_000)
    assert.equal(held.held, true)
  })
})
