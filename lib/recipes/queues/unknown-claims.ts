/** Withdraws the claims that may have been applied although their calls failed. A claim's data is its nonce. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { Limiter } from '../../api/waiting/limiter.ts'
import { fromJson } from '../common/json.ts'
import { readPaths } from '../common/parents.ts'
import { nameOf } from '../common/paths.ts'
import { retryThroughOutages } from '../common/retries.ts'
import { Shared } from '../common/shared.ts'
import { flushWrites } from '../locks/waiter-nodes.ts'
import { withdrawClaim } from './queue-item.ts'
import { claimOn, type QueuePaths } from './queue-tree.ts'

export interface UnknownClaim {
  readonly nonce: string
  /** The item's name, unless the state machine has chosen the item. */
  readonly name?: string
}

/** For each queue, the claims that the next sweep looks for. An outage ends many takes together. */
const sweeps = new Shared<RecipeSession, { readonly claims: UnknownClaim[]; readonly turns: Limiter }>()

/** Never rejects. */
export function withdrawIfApplied(
  context: RecipeContext,
  session: RecipeSession,
  paths: QueuePaths,
  claim: UnknownClaim,
): Promise<void> {
  const sweep = async (claims: readonly UnknownClaim[]): Promise<void> => {
    if (claims.length === 0) return
    const nonces = new Set<unknown>(claims.map(({ nonce }) => nonce))
    await retryThroughOutages(context, session, async () => {
      await flushWrites(session)
      const named = claims.flatMap(({ name }) => name ?? [])
      const held = named.length < claims.length ? await session.getEphemerals(`${paths.taken}/`) : []
      const names = [...new Set([...named, ...held.map(nameOf)])]
      const markers = names.map((name) => claimOn(paths, name))
      const withdrawals = (await readPaths(session, markers, 'getData')).map(async (found, index) => {
        if (found.type === 'error' || !nonces.has(fromJson(found.data))) return
        const [name, path] = [names[index] as string, markers[index] as string]
        await withdrawClaim(context, paths, { name, session, path, token: found.stat.czxid })
      })
      await Promise.all(withdrawals)
    })
  }
  return sweeps.use(
    session,
    paths.items,
    () => ({ claims: [], turns: new Limiter(1) }),
    ({ claims, turns }) => {
      claims.push(claim)
      return turns.run(() => sweep(claims.splice(0)))
    },
  )
}
