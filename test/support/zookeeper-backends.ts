/** Runs the backends for ZooKeeper's servers on any client, for example on the virtual clock. */
import { zooKeeperBackends } from '../../adapters/zookeeper/recipes/backends.ts'
import type { RecipeContext } from '../../lib/api/recipe-context.ts'
import type { Client } from '../../lib/coord/client.ts'
import { RateLimit, type RateLimitOptions } from '../../lib/recipes/rate-limits/rate-limit.ts'

export const withZooKeeperBackends = <V>(context: RecipeContext<V>): RecipeContext<V> =>
  Object.create(context, { backends: { value: zooKeeperBackends } })

export const zooKeeperLimit = (context: RecipeContext, name: string, options: RateLimitOptions): RateLimit =>
  new RateLimit(withZooKeeperBackends(context), name, options)

/** Makes all recipes of a client act as on ZooKeeper, for as long as its session lasts. Call it before the first recipe. */
export function actAsOnZooKeeper<V>(client: Client<V>): void {
  const contextOf = client.recipeContext.bind(client)
  client.recipeContext = (options) => Object.assign(contextOf(options), { backends: zooKeeperBackends })
  Object.defineProperty(client.session, 'level', { value: 0 })
}
