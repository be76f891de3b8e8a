/**
 * Removes two sources of variance that change the CPU time of identical builds by up to 50 %: V8's pretenuring
 * decisions, which are fixed in the first seconds, and the number of full collections, which depends on the size of
 * the young generation.
 */
export const steadyHeapFlags: readonly string[] = [
  '--no-allocation-site-pretenuring',
  '--min-semi-space-size=16',
  '--max-semi-space-size=16',
]
