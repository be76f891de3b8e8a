/** The exceptions to the invariants of interrupted calls. Each quotes the guide that states it. */
export const exceptions = {
  lateSecond: ['recipes', 'A call can end up to a second late'],
  releaseWaits: ['recipes', 'can last `requestTimeoutMs` in an outage, also in `withLock` and `runOnce`'],
  emptySession: ['recipes', 'An aborted `openSession` can leave an empty session until it expires.'],
  handoverOverruns: ['queues', 'a timed-out `take` waits up to `requestTimeoutMs`'],
  handoverUnknown: [
    'queues',
    'After `COORD_CONNECTION_LOSS`, `COORD_CLOSED`, an aborted `put`, or an abort in an outage, the value may have been delivered or lost.',
  ],
  closeFailsItem: ['queues', 'or closes with `timeoutMs: 0` or while a `take` is claiming the item'],
  itemReturns: [
    'queues',
    'An item returns to the queue if its consumer calls `release()`, closes, crashes or loses its session.',
  ],
  permitKept: [
    'rate-limits',
    'A call that an outage or `close()` interrupts may use up a permit, even if it times out.',
  ],
  leftAlready: [
    'barriers',
    'A `leave` that times out or is aborted has still left, and any further `leave` resolves at once.',
  ],
  abortedFiring: ['schedules', 'A firing can start with an aborted signal'],
} as const

/** Marks `applies` as the condition of a documented exception, and returns it. */
export const allowed = (_name: keyof typeof exceptions, applies: unknown): boolean => Boolean(applies)
