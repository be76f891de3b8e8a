/** The exceptions to the invariants of interrupted calls. Each quotes the guide or source file that states it. */
export const exceptions = {
  lateSecond: ['lib/coord/client.ts', 'A timeout can be up to a second late'],
  releaseWaits: [
    'timeouts',
    'In an outage, it can take [10 s by default](#during-an-outage), which also delays `withLock` and `runOnce`',
  ],
  emptySession: ['lib/coord/client.ts', 'An aborted `openSession` can leave an empty session until it expires.'],
  handoverOverruns: ['queues', 'a `take` can exceed its timeout by up to `requestTimeoutMs`'],
  handoverUnknown: [
    'queues',
    'The value may have been delivered or lost if a call rejects with `COORD_CONNECTION_LOSS` or `COORD_CLOSED`, if you abort a `put`, or if you abort a `take` during an outage.',
  ],
  closeFailsItem: ['lib/recipes/queues/queue-item.ts', 'with `timeoutMs: 0`, or if the `take` has not resolved yet'],
  itemReturns: [
    'queues',
    'An item returns to the queue if its consumer calls `release()`, closes, crashes or loses its session.',
  ],
  permitKept: [
    'rate-limits',
    'A call that an outage or `close()` interrupts may have used up a permit, although it rejects or times out.',
  ],
  closedParticipant: ['lib/recipes/barriers/double-barrier.ts', 'Leaves without waiting for the other participants.'],
  abortedFiring: ['schedules', 'A firing can start with an aborted signal'],
} as const

/** Marks `applies` as the condition of a documented exception, and returns it. */
export const allowed = (_name: keyof typeof exceptions, applies: unknown): boolean => Boolean(applies)
