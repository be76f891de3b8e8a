import assert from 'node:assert/strict'
import { EventDispatcher, type Notification } from '../../../lib/api/events/event-dispatcher.ts'
import { holdMsMax, itemsAtOnce, TurnBudget } from '../../../lib/api/events/turn-budget.ts'
import { zxidZero } from '../../../lib/base/zxid.ts'
import type { SessionItem } from '../../../lib/ports/session-link.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { until } from '../../support/until.ts'
import { ManualClock } from '../runtime/manual-clock.ts'

const reply = (id: number): SessionItem => ({ kind: 'reply', id, result: { type: 'done' }, zxid: zxidZero })
const event = (path: string): SessionItem => ({ kind: 'event', event: { type: 'changed', path, zxid: zxidZero } })

describe('the event dispatcher', () => {
  const clock = new SystemClock()

  /**
   * Delivers items and returns the order in which the application observes them. Each reply resolves a promise with a
   * long chain of continuations. The `later` items arrive as soon as the microtask queue is empty.
   */
  async function orderOf(items: readonly SessionItem[], later: readonly SessionItem[] = []): Promise<string[]> {
    const seen: string[] = []
    const deliver = (item: SessionItem): undefined => {
      if (item.kind === 'reply') {
        void Promise.resolve()
          .then(async () => {
            for (let hop = 0; hop < 10; hop++) await Promise.resolve()
          })
          .then(() => seen.push(`reply ${item.id}`))
      } else {
        seen.push(item.kind === 'event' ? `event ${item.event.path}` : item.kind === 'state' ? item.state : item.kind)
      }
    }
    const dispatcher = new EventDispatcher(
      deliver,
      (callback) => clock.afterMicrotasks(callback),
      new TurnBudget(clock),
    )
    clock.afterMicrotasks(() => {
      for (const item of later) dispatcher.push(item)
    })
    for (const item of items) dispatcher.push(item)
    // On a busy machine, the budget spreads the items over several turns.
    await until('every item is delivered', () => seen.length >= items.length + later.length)
    return seen
  }

  it('delivers an event synchronously when nothing is queued', async () => {
    assert.deepEqual(await orderOf([event('/a'), reply(1)]), ['event /a', 'reply 1'])
  })

  it('runs the promise continuations of a reply before delivering the next event', async () => {
    assert.deepEqual(await orderOf([reply(1), event('/a'), reply(2), event('/b')]), [
      'reply 1',
      'event /a',
      'reply 2',
      'event /b',
    ])
  })

  it('delivers replies in order, ahead of a later state change', async () => {
    const state: SessionItem = { kind: 'state', state: 'lost', reason: 'test', seen: zxidZero }
    assert.deepEqual(await orderOf([reply(1), reply(2), state]), ['reply 1', 'reply 2', 'lost'])
  })

  it('holds an event back for a reply that arrives just before the wait for an earlier reply ends', async () => {
    assert.deepEqual(await orderOf([reply(1)], [reply(2), event('/a')]), ['reply 1', 'reply 2', 'event /a'])
  })

  it('reports idle only after the code that awaits the last reply has resumed', async () => {
    let dispatcher: EventDispatcher | undefined
    const seen: boolean[] = []
    const isIdle = (): void => void seen.push(dispatcher?.isIdle === true)
    let settle = (): void => undefined
    // A call's promise, returned by a session's method, returned by a client's async method.
    const promise = new Promise<void>((resolve) => (settle = resolve))
    const ofClient = async (): Promise<void> => promise
    const caller = ofClient().then(() => seen.push(true))
    dispatcher = new EventDispatcher(
      () => {
        settle()
        return undefined
      },
      (callback) => clock.afterMicrotasks(callback),
      new TurnBudget(clock),
    )
    dispatcher.push(reply(1))
    isIdle()
    await Promise.resolve().then(isIdle)
    await caller
    await Promise.resolve().then(isIdle)
    assert.deepEqual(seen, [false, false, true, true])
  })

  describe('the event dispatcher with a time budget per event-loop turn', () => {
    const callMs = 0.25
    let loop: ManualClock
    let budget: TurnBudget

    beforeEach(() => {
      loop = new ManualClock()
      budget = new TurnBudget(loop)
    })

    const dispatcherOf = (deliver: (item: SessionItem) => Notification | undefined): EventDispatcher =>
      new EventDispatcher(deliver, (callback) => clock.afterMicrotasks(callback), budget)

    /**
     * Runs turns until `isOver`, and asserts that none exceeds the budget by more than the items delivered between two
     * clock reads.
     */
    async function runTurns(isOver: () => boolean, atOnce: number): Promise<number> {
      let count = 0
      for (let since = 0; !isOver(); since = loop.time, count += 1) {
        await new Promise((resolve) => setImmediate(resolve))
        assert.ok(loop.time - since <= holdMsMax + atOnce * callMs, `the loop was held for ${loop.time - since} ms`)
        loop.deferred.shift()?.()
      }
      return count
    }

    it('spreads a large backlog over several turns and preserves the order within each session', async () => {
      const sessions = Array.from({ length: 100 }, () => {
        const seen: string[] = []
        const take = (item: SessionItem): undefined => {
          if (item.kind === 'event') loop.time += callMs
          seen.push(item.kind === 'event' ? item.event.path : item.kind)
        }
        return { seen, dispatcher: dispatcherOf(take) }
      })
      for (const { dispatcher } of sessions) for (const path of ['/a', '/b']) dispatcher.push(event(path))
      for (const { dispatcher } of sessions) dispatcher.push(reply(1))
      assert.equal(sessions.at(-1)?.dispatcher.isIdle, false)
      const count = await runTurns(() => sessions.every(({ seen }) => seen.length === 3), 1)
      assert.ok(count >= (200 * callMs) / holdMsMax - 1)
      for (const { seen } of sessions) assert.deepEqual(seen, ['/a', '/b', 'reply'])
    })

    it('runs deliveries deferred from the previous turn before it delivers new replies', async () => {
      const seen: string[] = []
      for (let item = 0; item < itemsAtOnce; item += 1) assert.ok(budget.mayReply())
      loop.time += holdMsMax
      assert.equal(budget.mayReply(), false)
      budget.later(() => seen.push('first'))
      await new Promise((resolve) => setImmediate(resolve))
      assert.equal(budget.mayReply(), false)
      assert.deepEqual(seen, [])
      loop.deferred.shift()?.()
      assert.deepEqual(seen, ['first'])
      assert.ok(budget.mayReply())
    })

    it('calls all listeners of an event before it delivers the next message, even if that takes several turns', async () => {
      const seen: string[] = []
      const dispatcher = dispatcherOf((item) => {
        if (item.kind !== 'event') {
          seen.push(item.kind)
          return undefined
        }
        return (function* () {
          for (let index = 0; index < 100; index += 1) {
            loop.time += callMs
            // An item that a listener produces is delivered only after all listeners have run.
            if (index === 3) dispatcher.push(reply(1))
            seen.push(`${index}`)
            yield
          }
        })()
      })
      dispatcher.push(event('/a'))
      assert.ok(seen.length > 0 && seen.length <= holdMsMax / callMs)
      dispatcher.push({ kind: 'state', state: 'lost', reason: 'test', seen: zxidZero })
      const count = await runTurns(() => seen.length === 102, 1)
      assert.ok(count >= (100 * callMs) / holdMsMax - 1)
      assert.deepEqual(seen, [...Array.from({ length: 100 }, (_, index) => `${index}`), 'reply', 'state'])
      assert.equal(dispatcher.isNotifying, false)
    })

    it('delivers an event triggered by a listener only after that listener returns', () => {
      const seen: string[] = []
      const dispatcher = dispatcherOf((item) => {
        if (item.kind !== 'event') return undefined
        const { path } = item.event
        seen.push(`${path} begins`)
        if (path === '/a') dispatcher.push(event('/b'))
        seen.push(`${path} ends`)
        return (function* () {
          seen.push(`${path} listener`)
          yield
        })()
      })
      dispatcher.push(event('/a'))
      assert.deepEqual(seen, ['/a begins', '/a ends', '/a listener', '/b begins', '/b ends', '/b listener'])
    })

    it('counts the time spent in promise callbacks against the budget', async () => {
      const seen: number[] = []
      const dispatcher = dispatcherOf((item) => {
        void Promise.resolve()
          .then(() => {})
          .then(() => {
            loop.time += callMs
            seen.push(item.kind === 'reply' ? item.id : -1)
          })
        return undefined
      })
      for (let id = 0; id < 500; id += 1) dispatcher.push(reply(id))
      const count = await runTurns(() => seen.length === 500, itemsAtOnce)
      assert.ok(count >= (500 * callMs) / (holdMsMax + itemsAtOnce * callMs) - 1)
      assert.deepEqual(
        seen,
        Array.from({ length: 500 }, (_, id) => id),
      )
    })
  })
})
