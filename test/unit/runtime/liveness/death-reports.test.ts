import assert from 'node:assert/strict'
import type { SessionOwner } from '../../../../lib/core/tree/operation.ts'
import { sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { DeathReports } from '../../../../lib/runtime/liveness/death-reports.ts'
import type { LivenessProbe, LivenessState } from '../../../../lib/runtime/liveness/liveness-probe.ts'
import { VirtualProcess } from '../../../../lib/testing/process.ts'
import { Scheduler } from '../../../../lib/testing/scheduler.ts'

/** A liveness probe whose states the test controls. Every incarnation has a crash delay of 1 s. */
class ScriptedLiveness implements LivenessProbe {
  readonly watched = new Map<string, (state: LivenessState) => void>()

  own(): undefined {}

  left = 0

  leave(): void {
    this.left += 1
  }

  crashDelayMsOf(): number {
    return 1000
  }

  watch(life: string, found: (state: LivenessState) => void): () => void {
    this.watched.set(life, found)
    return () => this.watched.delete(life)
  }

  tell(life: string, state: LivenessState): void {
    this.watched.get(life)?.(state)
  }
}

interface Bench {
  readonly scheduler: Scheduler
  readonly lives: ScriptedLiveness
  readonly deaths: DeathReports
  /** The incarnation and virtual time of each report. */
  readonly reports: [string, number][]
}

function bench(): Bench {
  const scheduler = new Scheduler()
  const { clock } = new VirtualProcess('a', scheduler, { offsetMs: 0, rate: 1, timersFirst: true })
  const lives = new ScriptedLiveness()
  const reports: [string, number][] = []
  const report = (life: string): void => void reports.push([life, Math.round(scheduler.now)])
  return { scheduler, lives, reports, deaths: new DeathReports({ liveness: lives, own: 'self', clock, report }) }
}

const [one, two] = [sessionIdFrom(1n), sessionIdFrom(2n)]
const ownedBy = (life: string, more: Partial<SessionOwner> = { endsWithLife: true }) => ({
  owner: { id: life, life, ...more },
  earlier: undefined,
})

describe('the process crash reporter', () => {
  it("reports a dead process after a delay, and repeats the report until all of the process's sessions have ended", async () => {
    const { scheduler, lives, reports, deaths } = bench()
    deaths.note(one, ownedBy('a'))
    deaths.note(two, ownedBy('a'))
    lives.tell('a', 'alive')
    await scheduler.advance(5000)
    assert.deepEqual(reports, [])
    lives.tell('a', 'dead')
    await scheduler.advance(2500)
    assert.deepEqual(reports, [
      ['a', 6000],
      ['a', 7000],
    ])
    deaths.note(one, undefined)
    await scheduler.advance(1000)
    assert.equal(reports.length, 3)
    deaths.note(two, undefined)
    await scheduler.advance(5000)
    assert.equal(reports.length, 3)
    assert.equal(lives.watched.size, 0)
  })

  it('staggers its report, so that members on the same machine do not all report a crash at once', async () => {
    const { scheduler, lives, reports, deaths } = bench()
    deaths.note(one, ownedBy('a'))
    deaths.note(two, ownedBy('dead'))
    lives.tell('a', 'alive')
    lives.tell('dead', 'dead')
    await scheduler.advance(1500)
    assert.deepEqual(reports, [['dead', 1025]])
  })

  it('does not report a process unless its death is confirmed', async () => {
    const { scheduler, lives, reports, deaths } = bench()
    deaths.note(one, ownedBy('a'))
    for (const state of ['unsure', 'alive', 'unseen'] as const) lives.tell('a', state)
    await scheduler.advance(10_000)
    assert.deepEqual(reports, [])
  })

  it('does not report a dead process whose session has been taken over by another process', async () => {
    const { scheduler, lives, reports, deaths } = bench()
    deaths.note(one, ownedBy('a'))
    lives.tell('a', 'dead')
    deaths.note(one, ownedBy('b'))
    await scheduler.advance(10_000)
    assert.deepEqual(reports, [])
    assert.deepEqual([...lives.watched.keys()], ['b'])
  })

  it("reports the crash of a session's previous owner while a takeover is still in progress", async () => {
    const { scheduler, lives, reports, deaths } = bench()
    const earlier = { generation: 1, timeoutMs: 4000, owner: { id: 'a', life: 'a' } }
    deaths.note(one, { ...ownedBy('b'), earlier })
    lives.tell('a', 'dead')
    await scheduler.advance(1500)
    assert.deepEqual(reports, [['a', 1000]])
  })

  it('does not monitor sessions that may outlive their process', () => {
    const { lives, deaths } = bench()
    deaths.note(one, ownedBy('a', {}))
    deaths.note(two, { owner: undefined, earlier: undefined })
    assert.equal(lives.watched.size, 0)
  })

  it("switches to monitoring the snapshot's sessions after a snapshot is installed", async () => {
    const { scheduler, lives, reports, deaths } = bench()
    deaths.note(one, ownedBy('a'))
    deaths.reset([{ id: two, ...ownedBy('b') }])
    assert.deepEqual([...lives.watched.keys()], ['b'])
    lives.tell('b', 'dead')
    await scheduler.advance(1500)
    assert.deepEqual(reports, [['b', 1000]])
    deaths.close()
    await scheduler.advance(5000)
    assert.equal(reports.length, 1)
  })

  it("leaves its process's liveness probe in place on shutdown if sessions are still open, so that peers can detect the exit", () => {
    for (const isClosed of [true, false]) {
      const { lives, deaths } = bench()
      deaths.note(one, ownedBy('self'))
      if (isClosed) deaths.note(one, undefined)
      deaths.close()
      assert.equal(lives.left, isClosed ? 1 : 0)
    }
  })

  it('lets a starting process wait until the sessions of dead processes have ended', async () => {
    const { scheduler, lives, deaths } = bench()
    deaths.note(one, ownedBy('dead'))
    deaths.note(two, ownedBy('alive'))
    let isSettled = false
    void deaths.settled(new AbortController().signal).then(() => {
      isSettled = true
    })
    await scheduler.settle()
    assert.equal(isSettled, false, 'nothing is known yet')
    lives.tell('dead', 'dead')
    lives.tell('alive', 'alive')
    await scheduler.settle()
    assert.equal(isSettled, false)
    deaths.note(one, undefined)
    await scheduler.settle()
    assert.equal(isSettled, true)
  })
})
