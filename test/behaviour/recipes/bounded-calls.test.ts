/**
 * Calls every asynchronous method of the public API without a quorum. It must settle within the request timeout, unless
 * the manual lists it as a call that waits. Every new method needs a row in public-calls.ts.
 */

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { setWarningHandler } from '../../../lib/index.ts'
import type { WaitOptions } from '../../../lib/recipes/index.ts'
import { rows } from '../../support/public-calls.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const nothing = () => {}
const [seed] = seedsToRun(1)

/** A member's timeout starts when a call arrives. A remote client allows it a tenth more, for its more precise error. */
const requestLimitMs = process.env['MEMBER'] === 'remote' ? 11_050 : 10_200

/** The calls that wait through an outage. The manual lists each of them by its method name. */
const waiting = `
  Barrier.wait Client.cache Client.entities Client.lock Client.lockAll Client.runOnce Client.treeCache Client.withLock
  Coord.ready DoubleBarrier.enter DoubleBarrier.leave Entities.route Group.join Group.watch GroupMembership.update Job.result JobRun.child
  JobRun.sleep JobRun.step JobRun.waitFor Jobs.work Names.watch Queue.take QueueItem.done RateLimit.take
  Registration.drain Registration.resume Registration.update Semaphore.acquire ServiceView.pick Services.register
  Services.watch SubmittedTask.finished SynchronousQueue.take Topic.subscribe Watch.next Workers.work
`
  .trim()
  .split(/\s+/)

/** Durable steps have their own limits, and the `timeoutMs` of `work` applies to each run. */
const takesLimit = (name: string, limit: keyof WaitOptions): boolean =>
  [...waiting, 'SynchronousQueue.put'].includes(name) &&
  !name.startsWith('JobRun.') &&
  (limit === 'signal' || !name.endsWith('.work'))

const isShutdown = (name: string): boolean => /\.(?:close|release|resign|return)\b|Membership\.leave|graceMs/.test(name)

/** Makes every call `afterMs` into an outage. Returns how and when each has settled, or undefined if it has not. */
async function outcomesOf(sessionTimeoutMs: number, afterMs: number, limit?: keyof WaitOptions) {
  await using ensemble = await createTestEnsemble({ size: 3, seed, valueEncoding: 'json', sessionTimeoutMs })
  const [a, b, c] = ensemble.coords
  const chosen = [...rows].filter(([name]) => limit === undefined || takesLimit(name, limit))
  const opening = chosen.map(async ([name, { open, call }]) => {
    const handle = await open(a.namespace(`/${name}`), a)
    return { name, start: (options?: WaitOptions) => call(handle, options) }
  })
  const calls = await ensemble.until(Promise.all(opening))
  await ensemble.advance(500)
  ensemble.partition([a], [b, c])
  await ensemble.advance(afterMs)
  const began = ensemble.now
  const controller = new AbortController()
  void ensemble.sleep(2000).then(() => controller.abort())
  const limits = { timeoutMs: 2000, signal: controller.signal }
  const outcomes = new Map<string, { ms: number; error: Error | undefined } | undefined>()
  for (const { name, start } of calls) {
    outcomes.set(name, undefined)
    const settle = (error: Error | undefined) => outcomes.set(name, { ms: ensemble.now - began, error })
    start(limit && { [limit]: limits[limit] }).then(() => settle(undefined), settle)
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
          const limitMs = name === 'Client.openSession' ? 15_200 : requestLimitMs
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

  for (const [limit, code] of [
    ['timeoutMs', 'COORD_TIMEOUT'],
    ['signal', 'ABORT_ERR'],
  ] as const)
    it(`rejects with ${code} when its ${limit} ends the wait`, async () => {
      const outcomes = await outcomesOf(600_000, 15_000, limit)
      assert.deepEqual(
        outcomes.map(
          ([name, outcome]) => `${name} ${Object(outcome?.error).code} ${Math.round((outcome?.ms ?? 0) / 100)}`,
        ),
        outcomes.map(([name]) => `${name} ${code} 20`),
      )
    })

  it('keeps to its timeoutMs before the outage is known, apart from a second to describe the outcome', async () => {
    const outcomes = await outcomesOf(600_000, 0, 'timeoutMs')
    assert.deepEqual(
      outcomes.filter(([, outcome]) => outcome === undefined || outcome.ms > 3100),
      [],
    )
  })

  it('belongs to an object that works in a reactive Proxy', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const opening = Array.from(rows, async ([name, { open }]) => await open(coord.namespace(`/${name}`), coord))
    // Vue wraps what has the tag `Object`. Only instances of classes have private fields.
    const wrapped = (await ensemble.until(Promise.all(opening)))
      .filter((handle) => Object.prototype.toString.call(handle) === '[object Object]')
      .map((handle) => (handle as object).constructor.name)
    assert.deepEqual([...new Set(wrapped)], ['Object'])
  })

  it('is listed in the manual if it waits', () => {
    const manual = readFileSync('docs/guides/timeouts.md', 'utf8')
    const [listed = ''] = /^The following calls wait through an outage.*?(?=^\*\*)/ms.exec(manual) ?? []
    const isListed = (name: string) => new RegExp(`[\`.]${name.split('.')[1]}\``).test(listed)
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
      /^(?:AnyRecipeTarget|Archive|AuthScheme|BootstrapLease|ChildJobQueue|EntitiesOptions|JoinOptions|LevelDatabase)\.|^Coord\.(?:leave|exportSnapshot)/
    const forgotten = Array.from(methods, ([, type, method]) => `${type}.${method}`).filter(
      (name) => !rows.has(name) && !rows.has(name.replace(/^(?:Coord|Session)\./, 'Client.')) && !others.test(name),
    )
    assert.deepEqual([...new Set(forgotten)], [])
  })
})
