import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { pathToFileURL } from 'node:url'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'
import { built } from '../../../support/bundle.ts'
import { printedBy } from '../../../support/children.ts'
import { warningsDuring } from '../../../support/uncaught.ts'

describe('the system clock', () => {
  it('keeps running under fake timers', async () => {
    const clock = new SystemClock()
    mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate', 'Date'], now: 0 })
    try {
      const since = clock.now()
      assert.notEqual(clock.wallNow(), 0)
      await new Promise<void>((resolve) => clock.setTimer(20, resolve))
      await new Promise<void>((resolve) => clock.defer(resolve))
      await new Promise<void>((resolve) => clock.afterMicrotasks(resolve))
      assert.ok(clock.now() - since >= 20)
    } finally {
      mock.timers.reset()
    }
  })

  it('uses the real timers even if fake timers were installed before the module was loaded @slow', async () => {
    // The program runs without tsx, whose loader needs the real `Date` on Node.js 22 and later.
    const clock = pathToFileURL(await built('lib/runtime/time/system-clock.ts')).href
    // Mimic Jest, Vitest and sinon, whose fake clock keeps the original functions.
    const program = `
      const { setTimeout: sleep } = require('node:timers')
      const places = { setTimeout: globalThis, setImmediate: globalThis, queueMicrotask: globalThis, nextTick: process, Date: globalThis }
      for (const [name, place] of Object.entries(places)) {
        const fake = Object.assign(() => {}, { clock: { ['_' + name]: place[name] } })
        place[name] = fake
      }
      import(${JSON.stringify(clock)}).then(({ SystemClock }) => {
        const clock = new SystemClock()
        clock.setTimer(1, () => clock.defer(() => clock.afterMicrotasks(() => console.log(clock.wallNow() > 0))))
      })
      sleep(() => {}, 10)`
    assert.equal(await printedBy(program, []), 'true\n')
  })

  it('never passes a negative delay to setTimeout', async () => {
    const clock = new SystemClock()
    const warnings = await warningsDuring(async () => {
      for (const delayMs of [-5, 0]) await new Promise<void>((resolve) => clock.setTimer(delayMs, resolve))
    })
    assert.deepEqual(warnings, [])
  })

  it('fires timers on time after system sleep, even if nothing reads the clock @slow', async () => {
    // Run in a separate process, so that the time sources can be replaced before the clock is loaded.
    const system = JSON.stringify(new URL('../../../../lib/runtime/time/system-clock.ts', import.meta.url).href)
    const program = `
      const os = require('node:os')
      const { uptime } = os
      let asleepMs = 0
      os.uptime = () => uptime() + asleepMs / 1000
      require('node:module').syncBuiltinESMExports()
      import(${system}).then(({ SystemClock }) => {
        let fired = 0
        new SystemClock().setTimer(3_600_000, () => {
          fired += 1
          setTimeout(() => console.log('fired', fired), 50)
        })
        asleepMs = 7_200_000
      })`
    assert.equal(await printedBy(program), 'fired 1\n')
  })

  it('does not wake the process at the original deadline of a postponed timer @slow', async () => {
    const system = JSON.stringify(new URL('../../../../lib/runtime/time/system-clock.ts', import.meta.url).href)
    const program = `
      const { setTimeout } = globalThis
      let alarms = 0
      globalThis.setTimeout = (...timer) => {
        alarms += 1
        return setTimeout(...timer)
      }
      import(${system}).then(({ SystemClock }) => {
        const clock = new SystemClock()
        clock.setTimer(200, () => {
          console.log('alarms', alarms)
          process.exit()
        })
        let other = clock.setTimer(250, () => {})
        for (let turn = 0; turn < 100; turn += 1) {
          other.cancel()
          other = clock.setTimer(250 + turn, () => {})
        }
      })`
    assert.equal(await printedBy(program), 'alarms 1\n')
  })

  it('runs the microtasks of each timer before the next timer, and skips timers cancelled in between', async () => {
    const clock = new SystemClock()
    const ran: string[] = []
    const end = clock.now() + 5
    await new Promise<void>((resolve) => {
      clock.setTimer(1, () => {
        ran.push('first')
        queueMicrotask(() => ran.push('its microtask'))
        second.cancel()
      })
      const second = clock.setTimer(2, () => ran.push('cancelled'))
      clock.setTimer(3, () => {
        ran.push('third')
        resolve()
      })
      // Block until all timers are due at once.
      while (clock.now() < end);
    })
    assert.deepEqual(ran, ['first', 'its microtask', 'third'])
  })
})
