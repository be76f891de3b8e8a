import assert from 'node:assert/strict'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { Scheduler } from '../../../lib/testing/scheduler.ts'

describe('the timers of a virtual process', () => {
  let scheduler: Scheduler
  let virtual: VirtualProcess
  beforeEach(() => {
    scheduler = new Scheduler()
    virtual = new VirtualProcess('a', scheduler, { offsetMs: 0, rate: 1, timersFirst: true })
  })

  it('leave the scheduler when they are cancelled', () => {
    virtual.clock.setTimer(2000, () => {})
    virtual.clock.setTimer(1000, () => {}).cancel()
    assert.equal(Math.round(scheduler.next), 2000)
  })

  it('leave the scheduler when the process dies, and never enter it afterwards', () => {
    virtual.clock.setTimer(1000, () => {})
    virtual.kill()
    virtual.clock.setTimer(2000, () => {})
    assert.equal(scheduler.next, Number.POSITIVE_INFINITY)
  })

  it('can be cancelled after they have become due during a pause', async () => {
    const fired: string[] = []
    const timer = virtual.clock.setTimer(10, () => fired.push('cancelled'))
    virtual.clock.setTimer(20, () => fired.push('kept'))
    virtual.pause(100)
    await scheduler.advance(50)
    timer.cancel()
    await scheduler.advance(100)
    assert.deepEqual(fired, ['kept'])
  })
})
