/**
 * A scripted test in a simulated world. Many scenarios reproduce bugs that other coordination services have had, and
 * `play` throws if the bug occurs. `mutants` lists the mutants (test/simulation/mutants) that reintroduce the bug; the
 * scenario must fail with each of them.
 */
export interface Scenario {
  /** The upstream report of the bug, if any. */
  readonly origin?: string
  /** The ids of the faults in this folder's README.md that the scenario covers, such as 'MB7, MB13'. */
  readonly shows?: string
  /** The behaviour that the scenario verifies. */
  readonly title: string
  readonly mutants?: readonly string[]
  /** Whether the scenario is slow, in which case it runs in test/simulation/long instead of scenarios.test.ts. */
  readonly isLong?: boolean
  play(this: void): void
}

/** Returns a `play` function that runs `story` once for each of the first `count` seeds. */
export const forSeeds =
  (count: number, story: (seed: number) => void): Scenario['play'] =>
  () => {
    for (let seed = 1; seed <= count; seed += 1) story(seed)
  }
