/** When a store counts as stalled, and how warnings, errors, the CLI and the dashboard say so. */

export const storeStallMs = 10_000

/**
 * Only the member itself knows `ms`, the duration of its stall. Do not reword the text without `ms`: `noQuorumReason`
 * searches for it in the reply of the leader, which may run another release.
 */
export function stalledStoreText(name: string, ms?: number): string {
  const seconds = ms === undefined ? `at least ${storeStallMs / 1000}` : Math.round(ms / 1000)
  return `the store of ${name} has not completed a write for ${seconds} s: check its disk`
}
