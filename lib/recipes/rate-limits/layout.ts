/** The layout of rate limits. */
import { ordinaryNodes, type UnlistedLayout } from '../common/layout.ts'

/** A restore treats the usage of a key as a value. */
export const rateLimitLayout: UnlistedLayout = ordinaryNodes
