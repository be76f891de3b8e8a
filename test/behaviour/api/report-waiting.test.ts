import assert from 'node:assert/strict'
import { reportOutages, reportWaiting, waitListenerOf } from '../../../lib/api/waiting/report-waiting.ts'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'

/** Returns the messages of the process warnings emitted while `act` runs. */
const warningsOf = async (act: () => Promise<void>): Promise<string[]> =>
  (await warningsDuring(act)).map(({ message }) => message)

/** Simulates a wait and returns the warnings that it causes. */
async function told(
  reasonAt: (ms: number) => string,
  forMs: number,
  listener?: (reason: string) => void,
): Promise<string[]> {
  await using ensemble = await createTestEnsemble({ size: 1 })
  const { clock } = (ensemble.coords[0] as Coord).hosting
  return await warningsOf(async () => {
    const began = clock.now()
    const stop = reportWaiting(clock, () => reasonAt(clock.now() - began), waitListenerOf(listener, 'it has waited'))
    await ensemble.advance(forMs)
    stop()
    await ensemble.advance(60_000)
  })
}

describe('progress reporting during a long wait', () => {
  it('logs warnings at increasing intervals, with the elapsed time and the current reason', async () => {
    const warnings = await told((ms) => (ms < 10_000 ? 'for a' : 'for b'), 100_000)
    assert.deepEqual(warnings, [
      'it has waited for 3 s: for a',
      'it has waited for 13 s: for b',
      'it has waited for 43 s: for b',
    ])
  })

  it('notifies a listener whenever the reason changes, instead of logging', async () => {
    const heard: string[] = []
    const warnings = await told(
      (ms) => (ms < 10_000 ? 'a' : 'b'),
      100_000,
      (reason) => heard.push(reason),
    )
    assert.deepEqual([heard, warnings], [['a', 'b'], []])
  })
})

describe('outage reporting @slow', () => {
  const service = { by: 'quorum', whom: 'process' } as const

  /** Partitions a process away for each of the given durations in turn. */
  async function cutOff(times: readonly number[], listener?: (reason: string) => void): Promise<string[]> {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [one, ...others] = ensemble.coords
    const context = (one as Coord).recipeContext()
    const served = { clock: context.clock, listener, onState: context.onState.bind(context) }
    reportOutages(served, service, () => 'the others are gone')
    return await warningsOf(async () => {
      for (const ms of times) {
        ensemble.partition([one as Coord], others)
        await ensemble.advance(ms)
        ensemble.heal()
        await ensemble.advance(30_000)
      }
    })
  }

  it('logs a prolonged outage once when it starts and once when it ends', async () => {
    const warnings = await cutOff([300_000, 300, 20_000])
    const texts = warnings.map((text) => text.replace(/\d+ s/, 'N s'))
    const [begun, over] = [
      'this process has had no quorum for N s, so its calls are failing: the others are gone',
      'a quorum serves this process again, after N s',
    ]
    assert.deepEqual(texts, [begun, over, begun, over])
    assert.match(warnings[1] ?? '', /after (?:29[5-9]|30\d) s$/)
  })

  it('notifies a listener, if there is one, instead of logging', async () => {
    const heard: string[] = []
    assert.deepEqual(await cutOff([300_000, 20_000], (reason) => heard.push(reason)), [])
    assert.deepEqual(heard, ['the others are gone', 'the others are gone'])
  })
})

describe('a member warning', () => {
  it("is logged once, and only if there is no 'warning' listener", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const { member, hosting } = ensemble.coords[0] as Coord
    const warnings = await warningsOf(async () => {
      member.logUnhandledWarnings(hosting.clock)
      for (const text of ['the disk is slow', 'the disk is slow', 'the disk is full'])
        member.onWarning(text, 'COORD_WARN_STORE')
      member.on('warning', () => {})
      member.onWarning('heard', 'COORD_WARN_STORE')
      await ensemble.advance(10_000)
    })
    assert.deepEqual(warnings, ['the disk is slow', 'the disk is full'])
  })
})
