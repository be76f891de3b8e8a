/**
 * Conformance tests for `BootstrapLease` adapters. The most important requirement is that `replace` is atomic, even
 * for the first write, because two successful writers could bootstrap two ensembles.
 */
import assert from 'node:assert/strict'
import type { BootstrapLease } from '../ports/index.ts'
import { eventually, fixtureTests, type TestFunction } from './runner.ts'

/**
 * A test fixture that provides adapters for a single bootstrap lease record. The record does not exist when the test
 * starts.
 */
export interface BootstrapFixture {
  /**
   * Creates a new adapter for the same lease record, as another process would. Adapters must not share cached state.
   */
  lease(): BootstrapLease
  /** Deletes the lease record directly in the backing store, as an operator would. */
  remove(): Promise<void>
  /** Makes the store unavailable, so that every call fails until `recover` is called. */
  fail(): Promise<void>
  /** Makes the backing store available again, with the lease record unchanged. */
  recover(): Promise<void>
  /** Cleans up after the test. */
  dispose?(): Promise<void>
}

/** Options of {@link bootstrapSuite}. */
export interface BootstrapSuiteOptions {
  /** The test runner's function for registering a test. */
  readonly test: TestFunction
  /** Creates a fresh fixture for each test. */
  readonly factory: () => BootstrapFixture | Promise<BootstrapFixture>
}

const writerCount = 6
const raceCount = 10

/** Registers the conformance tests for a `BootstrapLease` adapter with a test runner. */
export function bootstrapSuite({ test, factory }: BootstrapSuiteOptions): void {
  const withFixture = fixtureTests(test, factory)

  withFixture('read returns undefined before the first write, and the latest value afterwards', async (fixture) => {
    const [writer, reader] = [fixture.lease(), fixture.lease()]
    assert.equal(await reader.read(neverAborted()), undefined)
    assert.equal(await replace(writer, undefined, 'first'), true)
    await expectText(reader, 'first')
    assert.equal(await replace(writer, 'first', 'second'), true)
    await expectText(reader, 'second')
    await expectText(writer, 'second')
  })

  withFixture('replace stores the text unchanged', async (fixture) => {
    const text = ` ${JSON.stringify({ quotes: `'"\\`, unicode: 'é世🙂', long: 'x'.repeat(16_384) })}\n`
    assert.equal(await replace(fixture.lease(), undefined, text), true)
    await expectText(fixture.lease(), text)
    assert.equal(await replace(fixture.lease(), text, 'next'), true)
  })

  withFixture('replace writes nothing if the stored text differs from the expected text', async (fixture) => {
    const [lease, other] = [fixture.lease(), fixture.lease()]
    assert.equal(await replace(lease, undefined, 'first'), true)
    assert.equal(await replace(other, 'first', 'second'), true)
    for (const expected of ['first', undefined, 'SECOND', 'second '])
      assert.equal(await replace(lease, expected, `after ${expected}`), false, `replace expected ${expected}`)
    assert.equal(await replace(other, 'second', 'third'), true)
  })

  withFixture('replace can overwrite a value written by another process without reading it first', async (fixture) => {
    const [lease, other] = [fixture.lease(), fixture.lease()]
    assert.equal(await replace(lease, undefined, 'first'), true)
    assert.equal(await replace(other, 'first', 'second'), true)
    assert.equal(await replace(lease, 'second', 'third'), true)
  })

  withFixture('replace with an expected value does not recreate a deleted record', async (fixture) => {
    const lease = fixture.lease()
    assert.equal(await replace(lease, undefined, 'first'), true)
    await fixture.remove()
    assert.equal(await replace(lease, 'first', 'second'), false)
    await expectText(lease, undefined)
    assert.equal(await replace(lease, undefined, 'third'), true)
  })

  withFixture('exactly one concurrent writer creates the record', async (fixture) => {
    const writers = Array.from({ length: writerCount }, () => fixture.lease())
    for (let round = 0; round < raceCount; round += 1) {
      await race(writers, undefined, round)
      await fixture.remove()
    }
  })

  withFixture('exactly one of several concurrent writers replaces the record', async (fixture) => {
    const writers = Array.from({ length: writerCount }, () => fixture.lease())
    let text = 'first'
    assert.equal(await replace(fixture.lease(), undefined, text), true)
    for (let round = 0; round < raceCount; round += 1) text = await race(writers, text, round)
  })

  withFixture('calls reject while the store is unavailable, and succeed afterwards', async (fixture) => {
    const lease = fixture.lease()
    assert.equal(await replace(lease, undefined, 'first'), true)
    await fixture.fail()
    // Read through a new adapter. An existing adapter could legitimately return a stale cached value instead of
    // failing.
    await assert.rejects(fixture.lease().read(neverAborted()), Error, 'read must not report an outage as undefined')
    await assert.rejects(replace(lease, 'first', 'second'), Error, 'replace must not report an outage as false')
    await fixture.recover()
    await expectText(lease, 'first')
    assert.equal(await replace(lease, 'first', 'third'), true)
  })

  withFixture('calls reject if their signal is already aborted', async (fixture) => {
    const lease = fixture.lease()
    const signal = AbortSignal.abort(new Error('aborted by the test'))
    await assert.rejects(lease.read(signal))
    await assert.rejects(lease.replace(undefined, 'first', signal))
  })

  withFixture('has a non-empty description', async (fixture) => {
    const { description } = fixture.lease()
    assert.equal(typeof description, 'string')
    assert.notEqual(description, '')
  })
}

const neverAborted = (): AbortSignal => new AbortController().signal

const replace = (lease: BootstrapLease, expected: string | undefined, next: string): Promise<boolean> =>
  lease.replace(expected, next, neverAborted())

/** Polls until `read` returns `text`. Polling is needed because a `BootstrapLease` may return stale values. */
function expectText(lease: BootstrapLease, text: string | undefined): Promise<void> {
  return eventually(`read returns ${text?.slice(0, 40)}`, async () => (await lease.read(neverAborted())) === text)
}

/**
 * Races all writers to replace `expected`, asserts that exactly one succeeds, and returns the text that the winner
 * wrote.
 */
async function race(writers: readonly BootstrapLease[], expected: string | undefined, round: number): Promise<string> {
  await Promise.all(writers.map((writer) => expectText(writer, expected)))
  const textOf = (index: number): string => `round ${round}, writer ${index}`
  const results = await Promise.all(writers.map((writer, index) => replace(writer, expected, textOf(index))))
  const winners = results.flatMap((isWritten, index) => (isWritten ? [textOf(index)] : []))
  assert.equal(winners.length, 1, `${winners.length} of ${writers.length} concurrent writers succeeded`)
  await Promise.all(writers.map((writer) => expectText(writer, winners[0])))
  return winners[0] as string
}
