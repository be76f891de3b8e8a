/**
 * The test runner interface and the waiting helpers that the conformance suites share.
 *
 * Adapters are asynchronous, so the suites never expect an immediate result. They poll for expected outcomes with a
 * timeout that suits slow machines, and wait briefly before asserting that something did not happen.
 */
import assert from 'node:assert/strict'

/** A function that registers one test, such as Mocha's `it` or `test` from `node:test`. */
export type TestFunction = (name: string, run: () => Promise<void>) => unknown

class Unchecked extends Error {}

/** Ends a test whose requirement cannot be checked with this fixture or adapter. */
export function skip(reason: string): never {
  throw new Unchecked(reason)
}

type TestContext = { skip?: (reason: string) => void } | undefined

/**
 * Registers a test that may call {@link skip}. Mocha passes its context as `this`, and `node:test` and Vitest as an
 * argument. Jest cannot skip a running test, so the reason is printed instead.
 */
export function skippable(test: TestFunction, name: string, run: () => Promise<void>): unknown {
  // Mocha and Jest would take a declared parameter for a `done` callback.
  return test(name, async function (this: TestContext, ...args: TestContext[]) {
    try {
      await run()
    } catch (error) {
      if (!(error instanceof Unchecked)) throw error
      const context = [args[0], this].find((candidate) => typeof candidate?.skip === 'function')
      if (context === undefined) process.stderr.write(`skipped: ${name}: ${error.message}\n`)
      else context.skip?.(error.message)
    }
  })
}

/** Returns a function that registers a test with a fresh fixture, and disposes of the fixture after the test. */
export function fixtureTests<F extends { dispose?(): Promise<void> }>(
  test: TestFunction,
  factory: () => F | Promise<F>,
): (name: string, run: (fixture: F) => Promise<void>) => unknown {
  return (name, run) =>
    test(name, async () => {
      const fixture = await factory()
      try {
        await run(fixture)
      } finally {
        await fixture.dispose?.()
      }
    })
}

/** Polls until `condition` holds. On timeout, fails with `description` in the message. */
export async function eventually(
  description: string,
  condition: () => boolean | Promise<boolean>,
  patienceMs: number = 5_000,
): Promise<void> {
  const deadline = performance.now() + patienceMs
  while (!(await condition())) {
    assert(performance.now() < deadline, `condition not met within ${patienceMs} ms: ${description}`)
    await pause(1)
  }
}

/** Waits briefly, to give an unwanted event the chance to occur. */
export function settle(): Promise<void> {
  return pause(25)
}

function pause(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs))
}
