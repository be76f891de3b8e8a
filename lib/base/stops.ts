/** What the leader and the operator's tools share about a planned stop (core/zab/membership/stops.ts). */

/** A member that has reserved a stop counts again after this time, unless it has begun to close. */
export const stopReservedMs = 60_000

export const stoppingText = (name: string): string => `${name} is closing, or has reserved a stop`

export const noFounderText = 'every quorum must include a founding member, and none would remain'
