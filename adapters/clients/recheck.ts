/** Authenticates a connected client again from time to time, so that an expired or revoked token loses its access. */
import type { Clock, Timer } from '../../lib/ports/clock.ts'
import type { Grant } from '../../lib/remote/server/grant.ts'

const recheckMs = 60_000
/**
 * An error may mean an expired token, as from a JWT library, or an outage of the application's database. A short outage
 * must not cost every client its locks.
 */
const failingMaxMs = 600_000

interface RecheckSteps {
  readonly grantNow: () => Promise<object | undefined>
  readonly revoke: () => void
}

/** Calls `revoke` once `grantNow` no longer confirms `grant`. Returns a function that stops the checks. */
export function recheckGrant(clock: Clock, grant: Grant, { grantNow, revoke }: RecheckSteps): () => void {
  const granted = JSON.stringify(grant)
  let confirmedAt = clock.now()
  const isStillGranted = async (): Promise<boolean> => {
    try {
      if (JSON.stringify(await grantNow()) !== granted) return false
      confirmedAt = clock.now()
      return true
    } catch {
      return clock.now() - confirmedAt < failingMaxMs
    }
  }
  const check = async (): Promise<void> => {
    const isGranted = await isStillGranted()
    if (timer === undefined) return
    if (isGranted) timer = schedule()
    else revoke()
  }
  // The check never rejects.
  const schedule = (): Timer => clock.setTimer(recheckMs, () => void check())
  let timer: Timer | undefined = schedule()
  return () => {
    timer?.cancel()
    timer = undefined
  }
}
