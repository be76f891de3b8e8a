import assert from 'node:assert/strict'
import type { Lock } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { lateFollower } from '../recipes/late-follower.ts'

describe('runOnce', () => {
  it('runs in one process, and resolves in the others once that run has succeeded', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    let runs = 0
    let isDone = false
    const migrate = async (): Promise<void> => {
      runs += 1
      await ensemble.sleep(2_000)
      isDone = true
    }
    const calls = ensemble.coords.map(async (coord) => {
      const isHere = await coord.runOnce('migrate 42', migrate)
      assert.equal(isDone, true)
      return isHere
    })
    const here = await ensemble.until(Promise.all(calls))
    assert.equal(here.filter((isHere) => isHere).length, 1)
    assert.equal(await ensemble.until(ensemble.coords[2].runOnce('migrate 42', migrate)), false)
    assert.equal(runs, 1)
    assert.equal(await ensemble.until(ensemble.coords[0].runOnce('migrate/43', () => {})), true)
  })

  it('applies timeoutMs to its first read and its wait for the lock together', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 60_000 })
    const leader = ensemble.coords.find(({ member }) => member.role === 'leader')!
    const follower = ensemble.coords.find((coord) => coord !== leader)!
    await ensemble.until(leader.lock('/once/migrate/lock'))
    ensemble.partition(
      [follower],
      ensemble.coords.filter((coord) => coord !== follower),
    )
    // The read waits behind this write.
    const written = follower.create('/earlier')
    void ensemble.sleep(3000).then(() => ensemble.heal())
    const began = ensemble.now
    await assert.rejects(ensemble.until(follower.runOnce('migrate', () => {}, { timeoutMs: 8000 })), {
      code: 'COORD_TIMEOUT',
    })
    assert.ok(ensemble.now - began < 8100, `${ensemble.now - began} ms`)
    await written
  })

  it('rejects if the function fails, and lets the next caller run its function', async () => {
    await using ensemble = await createTestEnsemble({ size: 2 })
    const [a, b] = ensemble.coords
    const failing = a.runOnce('k', async () => {
      await ensemble.sleep(1_000)
      throw new Error('the table is locked')
    })
    const next = b.runOnce('k', () => 'done')
    await assert.rejects(ensemble.until(failing), /the table is locked/)
    assert.equal(await ensemble.until(next), true)
  })

  it('runs again in another process if the first process dies or loses its lock', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b, c] = ensemble.coords
    const began = new Promise<Lock>((resolve) => {
      void a.runOnce('k', (lock) => {
        resolve(lock)
        return new Promise(() => {})
      })
    })
    await ensemble.until(began)
    const signalled = b.runOnce('k', (lock) => new Promise((resolve) => lock.signal.addEventListener('abort', resolve)))
    ensemble.crash(a)
    await ensemble.advance(30_000)
    ensemble.expireSession(b)
    // The function returned early because its signal aborted, so the run must not count.
    await assert.rejects(ensemble.until(signalled), { code: 'COORD_LOCK_LOST' })
    assert.equal(await ensemble.until(c.runOnce('k', () => {})), true)
  })

  it('does not mark a run as complete if its lock is no longer held, even if the lock node still exists', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [a] = ensemble.coords
    const ended = a.runOnce('k', async (lock) => {
      const aborted = new Promise((resolve) => lock.signal.addEventListener('abort', resolve))
      await a.setData(lock.path, { pid: 1, release: { mustEnd: true } })
      await aborted
    })
    await assert.rejects(ensemble.until(ended), { code: 'COORD_LOCK_LOST' })
    assert.equal(await ensemble.until(a.runOnce('k', () => {})), true)
  })

  it('does not mark a run as complete if its lock node was deleted, even on a lagging member', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [late, other] = await lateFollower(ensemble)
    const run = late.runOnce('k', async (lock) => {
      await other.delete(lock.path)
    })
    await assert.rejects(ensemble.until(run), { code: 'COORD_LOCK_LOST' })
    assert.equal(await ensemble.until(other.runOnce('k', () => {})), true)
  })

  it('resolves to true for exactly one caller, even if the lock node is deleted while its holder is on a lagging follower @slow', async () => {
    for (const deletedAfterMs of [0, 50, 150, 250]) {
      await using ensemble = await createTestEnsemble({ size: 3 })
      const [late, other] = await lateFollower(ensemble)
      let path = ''
      const first = late.runOnce('k', async (lock) => {
        path = lock.path
        await ensemble.sleep(200)
      })
      while (path === '') await ensemble.advance(10)
      const second = other.runOnce('k', () => {})
      await ensemble.advance(deletedAfterMs)
      await ensemble.until(other.delete(path).catch(() => {}))
      const outcomes = await ensemble.until(Promise.allSettled([first, second]))
      const told = outcomes.filter((outcome) => outcome.status === 'fulfilled' && outcome.value)
      assert.equal(told.length, 1, `deleted after ${deletedAfterMs} ms`)
    }
  })
})
