/**
 * Calls every asynchronous method of the public API without a quorum. It must settle within the request timeout, unless
 * the manual lists it as a call that waits. Every new method needs a row in public-calls.ts.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'
import { rows } from '../../support/public-calls.ts'

const nothing = () => {}

/** The calls that wait through an outage. The manual lists each of them by its method name. */
const waiting = `
  Barrier.wait Client.cache Client.lock Client.lockAll Client.runOnce Client.treeCache Client.withLock
  Coord.ready DoubleBarrier.enter DoubleBarrier.leave Group.join Group.watch GroupMembership.update Job.result JobRun.child
  JobRun.sleep JobRun.step JobRun.waitFor Jobs.work Names.watch Queue.take QueueItem.done RateLimit.take
  Registration.drain Registration.resume Registration.update Semaphore.acquire ServiceView.pick Services.register
  Services.watch SubmittedTask.finished SynchronousQueue.take Topic.subscribe Watch.next Workers.work
`
  .trim()
  .split(/\s+/)

const isShutdown = (name: string): boolean => /\.(?:close|release|resign|return)\b|Membership\.leave|graceMs/.test(name)

/** Makes every call `afterMs` into an outage. Returns how and when each has settled, or undefined if it has not. */
async function outcomesOf(sessionTimeoutMs: number, afterMs: number) {
  await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', sessionTimeoutMs })
  const [a, b, c] = ensemble.coords
  const opening = Array.from(rows, async ([name, { open, call }]) => {
    const handle = await open(a.namespace(`/${name}`), a)
    return { name, start: () => call(handle) }
  })
  const calls = await ensemble.until(Promise.all(opening))
  await ensemble.advance(500)
  ensemble.partition([a], [b, c])
  await ensemble.advance(afterMs)
  const began = ensemble.now
  const outcomes = new Map<string, { ms: number; error: Error | undefined } | undefined>()
  for (const { name, start } of calls) {
    outcomes.set(name, undefined)
    const settle = (error: Error | undefined) => outcomes.set(name, { ms: ensemble.now - began, error })
    start().then(() => settle(undefined), settle)
  }
  await ensemble.advance(25_000)
  const settled = [...outcomes]
  await ensemble.until(a.leave().catch(nothing), 10_500)
  return settled
}

describe('a public method without a quorum @slow', () => {
  before(() => setWarningHandler(nothing))
  after(() => setWarningHandler(undefined))

  for (const sessionTimeoutMs of [10_000, 600_000])
    for (const afterMs of [0, 15_000])
      it(`settles within the request timeout, ${afterMs} ms into an outage, with sessions of ${sessionTimeoutMs} ms`, async () => {
        const outcomes = await outcomesOf(sessionTimeoutMs, afterMs)
        const problems = outcomes.flatMap(([name, outcome]) => {
          if (outcome?.error instanceof TypeError) return `${name} is called wrongly: ${outcome.error.message}`
          if (waiting.includes(name)) return []
          // A remote session that is opening waits longer while its member still claims to have a quorum.
          const limitMs = name === 'Client.openSession' ? 15_200 : 10_200
          if (outcome === undefined || outcome.ms > limitMs)
            return `${name} took ${outcome?.ms ?? 'more than 25000'} ms`
          if (!isShutdown(name)) return []
          if (outcome.error !== undefined) return `${name} rejected: ${outcome.error.message}`
          // The waits of one shutdown must not add up, but running work keeps its grace period.
          const addsUp = afterMs > 0 && outcome.ms > 2000 && !name.includes('graceMs')
          return addsUp ? `${name} waited ${outcome.ms} ms again` : []
        })
        assert.deepEqual(problems, [])
      })

  it('is listed in the manual if it waits', () => {
    const manual = readFileSync('docs/guides/recipes.md', 'utf8')
    const listed = manual.split('\n').filter((line) => /^- \*\*(?:Pending|Long-lived) calls/.test(line))
    const isListed = (name: string) => new RegExp(`[\`.]${name.split('.')[1]}\``).test(listed.join())
    assert.deepEqual(
      waiting.filter((name) => !isListed(name)),
      [],
    )
  })

  it('has a row', () => {
    const report = readFileSync('api/current.txt', 'utf8')
    const methods = report.matchAll(/^\.(?:\/recipes)? type (\w+) \{\} \.(\w+) \(\)(?:#\d)? returns Promise/gm)
    // The application implements these types. `outcomesOf` ends with `leave`, and `exportSnapshot` needs only the disk.
    const others =
      /^(?:AnyRecipeTarget|Archive|AuthScheme|BootstrapLease|ChildJobQueue|JoinOptions|LevelDatabase)\.|^Coord\.(?:leave|exportSnapshot)/
    const forgotten = Array.from(methods, ([, type, method]) => `${type}.${method}`).filter(
      (name) => !rows.has(name) && !rows.has(name.replace(/^(?:Coord|Session)\./, 'Client.')) && !others.test(name),
    )
    assert.deepEqual([...new Set(forgotten)], [])
  })
})
