/** `resign()` hands over once the leader's callback has settled. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { capturedWarnings } from '../../support/system-faults.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(() => createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 1 }))

describe('resign()', () => {
  test('aborts the term at once, and hands over after the callback', async (ensemble) => {
    const events: string[] = []
    const first = ensemble.coords[0].singleton('mailer', async ({ signal }) => {
      await once(signal, 'abort')
      events.push('aborted')
      await ensemble.sleep(2000)
      events.push('flushed')
    })
    await ensemble.advance(1000)
    ensemble.coords[1].singleton('mailer', () => void events.push('next'))
    await ensemble.advance(1000)
    await ensemble.until(first.resign().then(() => events.push('resolved')))
    await ensemble.advance(3000)
    assert.deepEqual(events, ['aborted', 'resolved', 'flushed', 'next'])
  })

  test('may be awaited by the callback', async (ensemble) => {
    const first = ensemble.coords[0].singleton('mailer', () => ensemble.sleep(2000).then((): unknown => first.resign()))
    await ensemble.advance(1000)
    const next = ensemble.coords[1].singleton('mailer', () => {})
    await ensemble.advance(2000)
    assert.ok(next.isLeader)
  })

  test('hands over after 30 s if the callback hangs', async (ensemble) => {
    using warnings = capturedWarnings()
    const first = ensemble.coords[0].singleton('mailer', () => new Promise(() => {}))
    await ensemble.advance(1000)
    const next = ensemble.coords[1].singleton('mailer', () => {})
    await ensemble.until(first.resign(), 1000)
    await ensemble.advance(28_000)
    assert.deepEqual([first.isLeader, next.isLeader], [false, false])
    await ensemble.advance(3000)
    assert.ok(next.isLeader)
    assert.match(warnings.messages.join(), /still running/)
  })

  test('leaves a leader if the process exits as soon as it has resolved', async (ensemble) => {
    const [a, b] = ensemble.coords.filter(({ member }) => member.role !== 'leader')
    assert.ok(a !== undefined && b !== undefined)
    const first = a.singleton('mailer', ({ signal }) => once(signal, 'abort').then(() => ensemble.sleep(100)))
    await ensemble.advance(1000)
    const next = b.singleton('mailer', () => {})
    await ensemble.advance(1000)
    await ensemble.until(first.resign().then(() => ensemble.crash(a, { silently: true })))
    await ensemble.advance(500)
    assert.ok(next.isLeader)
  })
})
