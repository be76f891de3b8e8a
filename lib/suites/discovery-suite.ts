/**
 * Conformance tests for `Discovery` adapters. An adapter must return the current addresses, reject with an error if its
 * address source is unavailable, and honour abort signals.
 */
import assert from 'node:assert/strict'
import type { Discovery } from '../ports/index.ts'
import { fixtureTests, type TestFunction } from './runner.ts'

/** A test fixture that provides a discovery adapter and controls the adapter's address source, such as a file. */
export interface DiscoveryFixture {
  /** The adapter under test. */
  readonly discovery: Discovery
  /**
   * Sets the addresses that the adapter should discover. The list is never empty, and each address has the form
   * `ws://127.0.0.1:port`.
   */
  set(addresses: readonly string[]): Promise<void>
  /** Breaks or removes the adapter's address source, so that `find` fails until the next `set`. */
  fail(): Promise<void>
  /** Cleans up after the test. */
  dispose?(): Promise<void>
}

/** Options of {@link discoverySuite}. */
export interface DiscoverySuiteOptions {
  /** The test runner's function for registering a test. */
  readonly test: TestFunction
  /** Creates a fresh fixture for each test. */
  readonly factory: () => DiscoveryFixture | Promise<DiscoveryFixture>
}

const single = ['ws://127.0.0.1:7400']
const three = ['ws://127.0.0.1:7400', 'ws://127.0.0.1:7401', 'ws://127.0.0.1:7402']

/** Registers the conformance tests for a `Discovery` adapter with a test runner. */
export function discoverySuite({ test, factory }: DiscoverySuiteOptions): void {
  const withFixture = fixtureTests(test, factory)

  withFixture('find returns the current addresses on every call', async (fixture) => {
    for (const addresses of [three, single, three]) {
      await fixture.set(addresses)
      assert.deepEqual(await find(fixture), addresses)
    }
  })

  withFixture('find rejects while the source is broken, and recovers afterwards', async (fixture) => {
    await fixture.fail()
    await assert.rejects(find(fixture), Error)
    await fixture.set(single)
    assert.deepEqual(await find(fixture), single)
  })

  withFixture('find can be aborted', async (fixture) => {
    await fixture.set(single)
    await assert.rejects(fixture.discovery.find(AbortSignal.abort(new Error('enough'))))
    const controller = new AbortController()
    const pending = fixture.discovery.find(controller.signal)
    controller.abort(new Error('enough'))
    // Accept success as well as a rejection, because `find` may have resolved before the abort.
    await pending.catch((error: unknown) => assert(error instanceof Error))
    assert.deepEqual(await find(fixture), single)
  })

  withFixture('has a non-empty description', async ({ discovery }) => {
    assert.equal(typeof discovery.description, 'string')
    assert.notEqual(discovery.description, '')
  })
}

async function find({ discovery }: DiscoveryFixture): Promise<readonly string[]> {
  return [...(await discovery.find(new AbortController().signal))].sort()
}
