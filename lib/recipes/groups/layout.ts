/** The layout of groups. */
import { ordinaryNodes, type UnlistedLayout } from '../common/layout.ts'

/** The members of a group are ephemeral. */
export const groupLayout: UnlistedLayout = ordinaryNodes
