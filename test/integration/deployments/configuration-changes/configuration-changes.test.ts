/** No change of a configuration harms a healthy member, or is silent although a process could detect it. */
import assert from 'node:assert/strict'
import { setWarningHandler } from '../../../../lib/index.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { type Change, changes } from './changes.ts'
import { Rollout } from './rollout.ts'

/** A rollout mostly waits, so each test also starts the rollouts of the next few tests. */
const concurrency = 16

describe('a change of the configuration', () => {
  const printed: string[] = []
  const started = new Map<Change, Promise<void>>()
  before(() => setWarningHandler(({ code, message }) => printed.push(`${code}: ${message}`)))
  after(async () => {
    await Promise.allSettled(started.values())
    setWarningHandler(undefined)
  })

  async function check(change: Change): Promise<void> {
    await using rollout = new Rollout(change, await freePorts(6))
    const outcome = await rollout.run(printed)
    assert.ok(change.accepts.includes(outcome), [outcome, ...rollout.errors, ...rollout.warnings].join('\n'))
  }

  for (const [index, change] of changes.entries())
    it(`${change.name}: ${change.accepts.join(' or ')}`, async () => {
      for (const next of changes.slice(index, index + concurrency)) {
        if (!started.has(next)) started.set(next, check(next))
        started.get(next)?.catch(() => {})
      }
      await started.get(change)
    })
})
