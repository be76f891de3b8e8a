/** Service discovery and tree caches. */
import type { Client, TreeCache } from 'embedded-coord'
import { fillEtcd, leavesPerParent, plant } from '../fixtures.ts'
import { calls, check, counted, lanes, pick, Tally } from '../load.ts'
import { type Prepare, type Row, row } from '../row.ts'

const services = row(
  { name: 'services-update', via: 'remote', peer: 'etcd put and watch', sizes: [1000, 200] },
  (size) => ({
    input: `update one of ${counted(size)} instances, then pick one in a watching client`,
    ...calls(200, 1, {
      async ours({ client }) {
        const [owner, seen] = [await client(), new Tally()]
        const registrations: Awaited<ReturnType<typeof owner.services.register>>[] = []
        await lanes(size, 100, async (at) =>
          registrations.push(await owner.services.register('api', { address: `10.0.${at}.1`, port: 80 })),
        )
        const view = await (await client()).services.watch('api')
        view.on('updated', seen.add)
        return async (index, round) => {
          await Promise.all([seen.until(1), pick(registrations, index).update({ meta: { round } })])
          const picked = view.pickNow()
          check(picked !== undefined, 'the picked instance')
          picked?.release()
        }
      },
      async theirs({ etcd }) {
        const [owner, seen, instances] = [await etcd(), new Tally(), new Map<string, { meta: { round: number } }>()]
        await fillEtcd(owner, 'api/', size)
        const watcher = await (await etcd()).watch().prefix('api/').create()
        watcher.on('put', ({ key, value }) => {
          instances.set(`${key}`, JSON.parse(value))
          seen.add()
        })
        return async (index, round) => {
          const key = `api/0/${index}`
          await Promise.all([
            seen.until(1),
            owner
              .put(key)
              .value(JSON.stringify({ port: 80, meta: { round } }))
              .exec(),
          ])
          check(instances.get(key)?.meta.round === round, 'the instance')
        }
      },
    }),
  }),
)

const open = row({ name: 'config-open', via: 'remote', peer: 'etcd range and watch', sizes: [3000, 100] }, (keys) => ({
  input: `open a tree cache of ${counted(keys)} keys`,
  ...calls(3000 / keys, 1, {
    async ours(tools) {
      const client = await tools.client()
      await plant(client, '/config', keys)
      return async () => {
        const cache = await client.treeCache('/config')
        check(cache.size >= keys, 'the keys')
        await cache.close()
      }
    },
    async theirs({ etcd }) {
      const server = await etcd()
      await fillEtcd(server, 'config/', keys)
      return async () => {
        check(Object.keys(await server.getAll().prefix('config/').json()).length === keys, 'the keys')
        await (await server.watch().prefix('config/').create()).cancel()
      }
    },
  }),
}))

type Write = (cache: TreeCache<unknown>, client: Client<unknown>, key: string, value: number) => Promise<unknown>

const publish = row(
  { name: 'config-publish', via: 'share', peer: 'our setData', isPeerOurs: true, sizes: [3000, 200] },
  (keys) => {
    const writing =
      (write: Write): Prepare =>
      async ({ client }) => {
        const [writer, seen] = [await client(), new Tally()]
        await plant(writer, '/config', keys)
        const [own, other] = [await writer.treeCache('/config'), await (await client()).treeCache('/config')]
        other.on('update', seen.add)
        return async (index, round) => {
          await Promise.all([seen.until(1), write(own, writer, `p1/n${index}`, round)])
          check(other.get(`p1/n${index}`) === round, 'the received value')
        }
      }
    return {
      input: `publish one key of ${counted(keys)}, which one other cache receives`,
      ...calls(leavesPerParent, 1, {
        ours: writing((cache, _, key, value) => cache.publish({ [key]: value })),
        theirs: writing((_, client, key, value) => client.setData(`/config/${key}`, value)),
      }),
    }
  },
)

export const configurationRows: readonly Row[] = [services, open, publish]
