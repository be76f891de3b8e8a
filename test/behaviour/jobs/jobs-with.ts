import type { RecipeContext } from '../../../lib/api/recipe-context.ts'
import type { Coord } from '../../../lib/index.ts'
import { Jobs } from '../../../lib/recipes/jobs/jobs.ts'

/** The queue `mails` through a session in which some properties are replaced. */
export function jobsWith(coord: Coord<unknown>, replaced: object): Jobs<unknown> {
  const context = coord.recipeContext()
  const session = new Proxy(context.session, {
    get: (target, key) => {
      const value: unknown = Reflect.get(key in replaced ? replaced : target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
  return new Jobs(Object.create(context, { session: { value: session } }) as RecipeContext, 'mails')
}
