import assert from 'node:assert/strict'
import { AsyncLocalStorage, createHook } from 'node:async_hooks'
import { setImmediate } from 'node:timers/promises'
import { queueMicrotask } from '../../../lib/system/ambient.ts'
import { printedBy } from '../../support/children.ts'

describe("the library's queueMicrotask", () => {
  it('takes its turn among global microtasks and promise reactions', async () => {
    const ran: number[] = []
    globalThis.queueMicrotask(() => ran.push(1))
    queueMicrotask(() => {
      ran.push(2)
      queueMicrotask(() => ran.push(5))
      globalThis.queueMicrotask(() => ran.push(6))
    })
    void Promise.resolve().then(() => ran.push(3))
    globalThis.queueMicrotask(() => ran.push(4))
    assert.deepEqual(ran, [])
    await setImmediate()
    assert.deepEqual(ran, [1, 2, 3, 4, 5, 6])
  })

  it("runs the callback in the caller's async context", async () => {
    const storage = new AsyncLocalStorage<string>()
    const seen = new Promise((resolve) => storage.run('mine', queueMicrotask, () => resolve(storage.getStore())))
    assert.equal(await seen, 'mine')
    storage.disable()
  })

  it('creates no async resource other than promises', () => {
    const types = new Set<string>()
    const hook = createHook({ init: (_id, type) => types.add(type) }).enable()
    queueMicrotask(() => {})
    hook.disable()
    assert.deepEqual([...types], ['PROMISE'])
  })

  it("reports the callback's error as an uncaught exception, and not as a rejection @slow", async () => {
    const program = `
      process.on('uncaughtException', ({ message }, origin) => console.log(origin, message))
      import(${JSON.stringify(new URL('../../../lib/system/ambient.ts', import.meta.url).href)})
        .then(({ queueMicrotask }) => queueMicrotask(() => { throw new Error('thrown') }))`
    assert.equal(await printedBy(program), 'uncaughtException thrown\n')
  })
})
