import type { RecipeContext } from '../../../lib/api/recipe-context.ts'
import type { Coord } from '../../../lib/index.ts'
import { Jobs } from '../../../lib/recipes/jobs/jobs.ts'
import { withZooKeeperBackends } from '../../support/zookeeper-backends.ts'

/** The queue `mails` through a session in which some properties are replaced. Level 0 selects ZooKeeper's backend. */
export function jobsWith(coord: Coord<unknown>, replaced: object): Jobs<unknown> {
  const isZooKeeper = 'level' in replaced && replaced.level === 0
  const context = isZooKeeper ? withZooKeeperBackends(coord.recipeContext()) : coord.recipeContext()
  const proxies = new WeakMap<object, object>()
  const get = (): object => {
    const { session } = context
    const proxy =
      proxies.get(session) ??
      new Proxy(session, {
        get: (target, key) => {
          const value: unknown = Reflect.get(key in replaced ? replaced : target, key)
          return typeof value === 'function' ? value.bind(target) : value
        },
      })
    proxies.set(session, proxy)
    return proxy
  }
  return new Jobs(Object.create(context, { session: { get } }) as RecipeContext, 'mails')
}
