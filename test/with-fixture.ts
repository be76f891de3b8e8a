type Run<A extends unknown[]> = (this: Mocha.Context, ...given: A) => unknown

/** Mocha's `it`, with a function that is given something. */
export type TestWith<A extends unknown[]> = (title: string, run: Run<A>) => Mocha.Test

/**
 * For tests that begin alike: each gets a fixture of its own, which ends with the test. `partOf` gives it a second
 * argument: what of the fixture most of them need.
 */
export function testWith<F extends AsyncDisposable, P = undefined>(
  open: () => F | Promise<F>,
  partOf?: (fixture: F) => P,
): TestWith<[fixture: F, part: P]> {
  return (title, run) =>
    it(title, async function () {
      await using fixture = await open()
      await run.call(this, fixture, partOf?.(fixture) as P)
    })
}
