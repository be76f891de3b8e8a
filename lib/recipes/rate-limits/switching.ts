/**
 * Lets rate limit calls wait through a switch: a hand-over of the leader, or a reconnect of the client. In an outage they
 * reject at once instead, so that an application that fails open does not pause. Only unsent calls wait, so none can
 * count twice.
 */
import type { RecipeContext } from '../../api/recipe-context.ts'
import { whenAborted } from '../../system/aborts.ts'
import { atMost, untilAborted } from '../../system/bounded-waits.ts'
import { hasEnded } from '../common/lifetime.ts'

/** How long calls wait for the connection, if they are in flight or the client is switching. */
export const reconnectMsMax = 2_000

const switches = new WeakMap<object, Promise<void>>()

const leftMsOf = ({ session, clock }: RecipeContext): number =>
  (session.disconnectedAt ?? Number.NEGATIVE_INFINITY) + reconnectMsMax - clock.now()

/** Whether the client has just been disconnected, and knows of no outage. */
export function isSwitching(context: RecipeContext): boolean {
  if (context.state === 'connected' || hasEnded(context)) return false
  return context.session.outage?.aborted === false && leftMsOf(context) > 0
}

/**
 * Waits while {@link isSwitching}. All calls of a client share one timer. The wait also ends if a virtual clock stands
 * still, because a test that awaits a rejection directly would otherwise hang.
 */
export function untilSwitched(context: RecipeContext, signal?: AbortSignal): Promise<void> {
  const switched = switches.get(context.owner) ?? awaitSwitch(context)
  switches.set(context.owner, switched)
  return untilAborted(switched, signal)
}

async function awaitSwitch(context: RecipeContext): Promise<void> {
  let isStandstill = false
  do {
    let stops: (() => void)[] = []
    const changed = new Promise<void>((resolve) => {
      stops = [context.onState(() => resolve()), whenAborted(context.session.outage, resolve)]
      context.clock.onStandstill?.(() => {
        isStandstill = true
        resolve()
      })
    })
    await atMost(context.clock, Math.ceil(leftMsOf(context)), changed)
    for (const stop of stops) stop()
  } while (isSwitching(context) && !isStandstill)
  switches.delete(context.owner)
}
