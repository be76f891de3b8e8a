/** The layout of barriers. */
import { ordinaryNodes, type UnlistedLayout } from '../common/layout.ts'

/** A barrier is one node, and the participants of a double barrier are ephemeral. */
export const barrierLayout: UnlistedLayout = ordinaryNodes
