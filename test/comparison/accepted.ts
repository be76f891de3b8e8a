/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = []
