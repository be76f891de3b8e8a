/**
 * Tests that apply only to clients on their member's event loop, by title. Each entry needs a reason, which the
 * documentation must also state.
 */
const exceptions: Readonly<Record<string, string>> = {
  'reject calls with COORD_THROTTLED when a session, or a member as a whole, has too many outstanding calls':
    'in other modes, a client limits its own calls, and calls to a busy member wait',
  'SE-16, differs: with readOnly, reads are answered from the replica while suspended; writes and sync wait':
    'in other modes, a write that has reached a member may still be applied: COORD_CONNECTION_LOSS instead of COORD_NO_QUORUM',
}

export const mochaHooks: Mocha.RootHookObject = {
  beforeEach(this: Mocha.Context): void {
    if (Object.hasOwn(exceptions, this.currentTest?.title.replace(' @slow', '') ?? '')) this.skip()
  },
}
