/**
 * Tests `lock.held` while the application's event loop is blocked and its member runs in another thread. Each case
 * would have two holders if shared memory did not reveal the loss of the lock in time.
 */
import assert from 'node:assert/strict'
import type { Lock } from '../../../../lib/recipes/locks/held.ts'
import { Threaded, type ThreadedOptions } from './threaded.ts'

/** Sets up an application that holds the lock and another client that waits for it. */
async function contended(options: ThreadedOptions = {}) {
  const threaded = await Threaded.start({ stallAllowanceMs: 60_000, ...options })
  const lock = await threaded.until(threaded.client.lock('/lock'))
  let next: Lock | undefined
  void threaded.other.lock('/lock').then((held) => {
    next = held
  })
  await threaded.advance(200)
  assert.equal(next, undefined)
  return {
    threaded,
    lock,
    isPassedOn: () => next !== undefined,
    /** Waits until the other client has acquired the lock. Returns how long the application continued to hold it. */
    passOn: async (): Promise<number> => {
      let heldMs = 0
      for (let ms = 0; next === undefined; ms += 10) {
        assert.ok(ms < 20_000, 'the other client does not get the lock')
        if (lock.held) heldMs = ms
        await threaded.advance(10)
      }
      assert.equal(lock.held, false, 'two clients hold the lock')
      return heldMs
    },
  }
}

describe('a lock acquired through a member that runs in a worker thread @slow', () => {
  it('stays held while the event loop is blocked for longer than the session timeout', async () => {
    const { threaded, lock, isPassedOn } = await contended()
    await using _ = threaded
    const { id } = threaded.client.session
    threaded.app.pause(5_000)
    for (let ms = 0; ms < 5_000; ms += 50) {
      assert.equal(lock.held, true, `after ${ms} ms`)
      await threaded.advance(50)
    }
    await threaded.advance(2_000)
    assert.deepEqual([lock.held, isPassedOn(), threaded.client.session.id], [true, false, id])
    assert.deepEqual(threaded.states, ['connected'])
  })

  it('never has two holders when the main thread stalls for longer than stallAllowanceMs', async () => {
    const { threaded, lock, passOn } = await contended({ stallAllowanceMs: 2_000 })
    await using _ = threaded
    threaded.app.pause(6_000)
    const heldMs = await passOn()
    assert.ok(heldMs >= 2_000 && heldMs < 3_500, `${heldMs}`)
    await threaded.advance(6_000)
    assert.deepEqual([lock.signal.aborted, threaded.states.includes('lost')], [true, true])
  })

  it('is already lost when the application resumes from a stall that exceeded stallAllowanceMs', async () => {
    const { threaded, lock } = await contended({ stallAllowanceMs: 1_000 })
    await using _ = threaded
    threaded.app.pause(4_000)
    await threaded.advance(3_999)
    let isHeld: boolean | undefined
    threaded.app.enter('timer', () => {
      isHeld = lock.held
    })
    await threaded.advance(1)
    assert.equal(isHeld, false)
  })

  it('never has two holders when the worker thread dies while the main thread is stalled', async () => {
    const { threaded, passOn } = await contended({ members: 3, delayMs: { min: 50, max: 100 } })
    await using _ = threaded
    threaded.app.pause(10_000)
    await threaded.advance(1_000)
    threaded.world.crash(threaded.machines[0] as (typeof threaded.machines)[number])
    await passOn()
  })

  it('never has two holders when a member with slow network links is partitioned while the main thread is stalled', async () => {
    const { threaded, passOn } = await contended({ members: 3, delayMs: { min: 60, max: 80 } })
    await using _ = threaded
    const { network } = threaded.world
    for (const name of ['b', 'c']) network.delay(name, 'a', { min: 400, max: 400 })
    threaded.app.pause(10_000)
    await threaded.advance(1_000)
    for (const name of ['b', 'c']) {
      network.block('a', name)
      network.block(name, 'a')
    }
    await passOn()
  })

  it('is reported as lost on wake-up if another client acquired it while the machine was asleep', async () => {
    const { threaded, lock, isPassedOn } = await contended({ members: 3 })
    await using _ = threaded
    const { app, machines } = threaded
    for (const process of [app, machines[0]?.process]) process?.suspendHost(6_000)
    await threaded.advance(5_999)
    assert.equal(isPassedOn(), true)
    await threaded.advance(1)
    assert.equal(lock.held, false)
  })

  it('stays lost after its session expires, even once the client has opened a new session', async () => {
    const { threaded, lock, passOn } = await contended()
    await using _ = threaded
    const second = await threaded.until(threaded.client.openSession())
    threaded.app.pause(3_000)
    assert.equal(threaded.world.expireSession(threaded.client.session.id), true)
    await passOn()
    assert.equal(second.hasLease, true)
    await threaded.advance(3_000)
    const renewed = await threaded.until(threaded.client.lock('/renewed'))
    assert.deepEqual([lock.held, renewed.held], [false, true])
  })

  it('is lost when an operator deletes its node, while the session’s other locks stay held', async () => {
    const { threaded, lock, passOn } = await contended()
    await using _ = threaded
    const kept = await threaded.until(threaded.client.lock('/kept'))
    threaded.app.pause(3_000)
    void threaded.other.delete(lock.path)
    await passOn()
    assert.equal(kept.held, true)
  })

  it('stays held through a brief loss of quorum, without reconnecting', async () => {
    const { threaded, lock } = await contended({ members: 3, sessionTimeoutMs: 20_000 })
    await using _ = threaded
    const { network } = threaded.world
    for (const name of ['b', 'c']) network.block(name, 'a')
    await threaded.advance(8_000)
    assert.equal(threaded.client.state, 'suspended')
    network.heal()
    await threaded.until(threaded.client.sync())
    assert.deepEqual([threaded.client.state, lock.held, threaded.dials], ['connected', true, 1])
  })

  it('is lost immediately when the application learns that the thread has exited', async () => {
    const { threaded, lock } = await contended()
    await using _ = threaded
    threaded.sessionFactory.close('the thread has ended')
    assert.equal(lock.held, false)
    await threaded.advance(100)
    assert.deepEqual(threaded.losses, [['stopped', 'the thread has ended']])
  })
})
