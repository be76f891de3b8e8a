/** The regressions that planted.ts builds, each with sample scenarios and the line that they must report. */
export const regressions = [
  {
    title: 'a counter update sleeps for a second',
    file: 'lib/recipes/counters/counter.ts',
    find: 'for (let conflicts = 0; ; conflicts += 1) {',
    replace: 'await sleep(this.#context.clock, 1000); for (let conflicts = 0; ; conflicts += 1) {',
    family: 'calls',
    grep: 'after a crash',
    report: /^FAIL .* Counter\.\w+, ms until ok/m,
  },
  {
    title: 'close() aborts running work at once',
    file: 'lib/api/closing/shutdown.ts',
    find: "'finish', this.clock, timeoutMs - restMs - stopMs",
    replace: "'finish', this.clock, 0",
    family: 'shutdowns',
    grep: 'sigterm',
    report: /^FAIL .* signal aborts: \d{3,} -> \d$/m,
  },
  {
    title: 'claim() answers false in an outage',
    file: 'lib/recipes/locks/claim.ts',
    find: "ignoring('COORD_NODE_EXISTS')",
    replace: "ignoring('COORD_NODE_EXISTS', 'COORD_NO_QUORUM', 'COORD_CONNECTION_LOSS')",
    family: 'calls',
    grep: 'long outage . early',
    report: /^FAIL .* Client\.claim: COORD_\w+ -> ok: false$/m,
  },
  {
    title: 'an aborted take() or acquire() keeps its waiter node',
    file: 'lib/recipes/locks/take-or-wait.ts',
    find: "if (taken === undefined || taken === 'lost') void waiter.leave()",
    replace: "if (taken === 'lost') void waiter.leave()",
    family: 'interruptions',
    grep: 'abort',
    report: /^FAIL .* next caller: ok -> pending$/m,
  },
]
