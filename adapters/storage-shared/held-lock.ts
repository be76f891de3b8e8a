/** The parts that all lock mechanisms share. */
import { CoordError } from '../../lib/base/errors.ts'

export interface HeldLock {
  release(): Promise<void>
}

/** Stands in for a lock that this system cannot provide. */
export const noLock: HeldLock = { release: () => Promise.resolve() }

export async function releaseAll(locks: readonly HeldLock[]): Promise<void> {
  await Promise.all(locks.map((each) => each.release()))
}

/** `what` describes the locked resource. */
export function lockedError(what: string, cause?: unknown): CoordError {
  return new CoordError('COORD_STORE_LOCKED', `another process uses ${what}`, { cause })
}
