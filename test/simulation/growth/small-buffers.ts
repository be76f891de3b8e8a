import { defaultLimits, type MemberLimits } from '../../../lib/runtime/limits.ts'

/** Limits with which a few writes fill a member's bounded buffers, so that any further growth is a leak. */
export const smallBuffers: MemberLimits = {
  ...defaultLimits,
  tail: { entries: 20, bytes: 0x1_0000 },
  session: { ...defaultLimits.session, window: { changes: 20, bytes: 0x1_0000 } },
}
