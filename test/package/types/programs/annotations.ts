/** The exported types can annotate the values that the library returns and accepts. */
import type * as api from 'embedded-coord'
import { type ConnectOptions, connect } from 'embedded-coord/client'
import type * as recipes from 'embedded-coord/recipes'

interface Settings {
  readonly max: number
}
declare const parse: (value: unknown) => Settings

export async function annotate(coord: api.Coord<unknown>): Promise<readonly unknown[]> {
  const settings: api.Cache<Settings> = await coord.cache('/settings', { parse, default: { max: 5 } })
  // @ts-expect-error max is a number
  await settings.set({ max: 'six' })
  const tenants: recipes.TreeCache<Settings> = await coord.treeCache('/tenants', { parse })
  const jobs: recipes.Jobs<Settings> = coord.jobs('changes', { parse })
  const worker: recipes.Worker = await jobs.work(({ max }) => max)
  const group: recipes.GroupView<Settings> = await coord.group<Settings>('/group').watch()
  return [tenants, worker, group]
}

export const open = (url: string, options: ConnectOptions): Promise<api.Client> => connect(url, options)
export const openText = (url: string): Promise<api.Client<string>> => connect(url, { valueEncoding: 'utf8' })
export const encodingOf = (...[, options]: Parameters<typeof connect>): api.ValueEncoding => options.valueEncoding
