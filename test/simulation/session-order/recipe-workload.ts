/** Uses the recipes that are built on watches and streams, and records every call of their listeners. */
import type { Client } from '../../../lib/index.ts'
import type { Random } from '../../../lib/testing/random.ts'
import type { ClientRecord, Entries, Views } from './records.ts'

export interface Surroundings {
  readonly log: (record: ClientRecord) => void
  readonly sleep: (ms: number) => Promise<void>
  readonly now: () => number
}

export interface RecipeWorkload {
  /** Resolves once `isStopped` has become true, and the last write has settled. */
  readonly stopped: Promise<void>
  views(): Views
}

export async function startRecipes(
  client: Client<string>,
  name: string,
  random: Random,
  { log, sleep }: Surroundings,
  isStopped: () => boolean,
): Promise<RecipeWorkload> {
  const space = client.namespace('/t/x')

  const cache = await space.cache('/value')
  if (cache.value !== undefined) log({ type: 'cache', next: cache.value })
  cache.on('change', (next, previous) => log({ type: 'cache', next, previous }))

  const tree = await space.treeCache('/tree')
  const entries = (): Entries => tree.entries().map(([key, value]) => [key, value])
  log({ type: 'tree', entries: entries(), zxid: tree.zxid })
  tree.on('update', (changes, zxid) => log({ type: 'tree', entries: entries(), changes, zxid }))

  const group = await space.group('/group').join('data', { name })
  const idOf = (member: { name?: string | undefined; id: string }): string => `${member.name}~${member.id}`
  const members = (): string[] => group.members.map(idOf).sort()
  log({ type: 'group', members: members(), zxid: group.zxid })
  for (const event of ['joined', 'left', 'updated'] as const)
    group.on(event, (member: Parameters<typeof idOf>[0]) =>
      log({ type: 'group', event, id: idOf(member), members: members(), zxid: group.zxid }),
    )

  const service = await space.services.watch('api')
  for (const { id } of service.instances) log({ type: 'service', event: 'added', id })
  for (const event of ['added', 'removed', 'updated'] as const)
    service.on(event, ({ id }: { id: string }) => log({ type: 'service', event, id }))
  const registration = await space.services.register('api', { address: name, port: 1 })

  const topic = space.topic('/topic')
  const onGap = (): void => log({ type: 'messageGap' })
  await topic.subscribe((token, { offset }) => log({ type: 'message', token, zxid: offset }), { onGap })
  await topic.publish(`${name}:m0`)

  let count = 0
  const nextToken = (): string => `${name}:m${++count}`
  let port: number | undefined
  let guest: { leave(): Promise<void> } | undefined
  const publish = (): Promise<unknown> => Promise.all([topic.publish(nextToken()), topic.publish(nextToken())])
  const actions: (() => Promise<unknown>)[] = [
    publish,
    publish,
    async () => {
      const token = nextToken()
      await cache.set(token)
      if (!cache.stale) log({ type: 'ownValue', token, value: cache.value })
    },
    () => {
      const token = nextToken()
      return tree.publish({ a: token, b: token, c: random.chance(0.5) ? token : undefined })
    },
    async () => {
      const leaving = guest
      guest = undefined
      if (leaving === undefined) guest = await space.group('/group').join('data', { name: `${name}+` })
      else await leaving.leave()
    },
    async () => {
      const next = random.between(1, 60_000)
      port = undefined
      await registration.update({ port: next })
      port = next
    },
  ]
  const act = async (): Promise<void> => {
    while (!isStopped()) {
      // Calls may fail in an outage. The rules concern the listeners.
      await random
        .pick(actions)()
        .catch(() => {})
      await sleep(random.between(10, 30))
    }
    await guest?.leave().catch(() => {})
  }
  const views = (): Views => {
    const instances = service.instances.map(({ id, address, port }) => ({ id, address, port }))
    return { value: cache.value, entries: entries(), members: members(), instances, port }
  }
  return { stopped: act(), views }
}
