/** Retry backoff for recipes. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { backoffMs } from '../../base/backoff.ts'
import { sleep } from '../../system/sleep.ts'

export const backOffMsMax = 2000

/** Sleeps with exponential backoff: 50 ms after the first consecutive failure, doubling up to 2 s. */
export function backOff(context: Pick<RecipeContext, 'clock'>, failures: number, signal?: AbortSignal): Promise<void> {
  return sleep(context.clock, backoffMs({ first: 50, max: backOffMsMax }, failures - 1), signal)
}
