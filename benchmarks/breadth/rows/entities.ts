/** Entities. The transport between two owners is the application's, so it is a function call on both sides. */
import { until } from '../../processes.ts'
import { hourMs } from '../fixtures.ts'
import { calls, check, counted, pick, range, several } from '../load.ts'
import { type Call, type Row, row } from '../row.ts'

interface Room {
  visits: number
}

/** Visits a room through one of the owners, and resolves with the number of its visits. */
type Visit = (owner: number, key: string) => Promise<number>

const owners = 2

/** The peer has no idle entities to unload, and does not renew its keys or move them. */
const routing = row(
  {
    name: 'entity-calls',
    via: 'share',
    peer: 'Redis SET NX, with the owners cached',
    sizes: [20, 1000],
    missingFrom: '0.14.0',
  },
  (visits) => {
    const visiting =
      (visit: Visit): Call =>
      async (index, round) => {
        const key = `room-${round}-${index}`
        for (let done = 0; done < visits; done += 1) check((await visit(index + done, key)) === done + 1, 'the visits')
      }
    return {
      input: `load an entity, and call it ${counted(visits)} times through two owners in turn, 20 in flight`,
      ...calls(Math.ceil(20_000 / visits), 20, {
        async ours({ client }) {
          const options = { load: (): Room => ({ visits: 0 }), unload: () => {}, idleMs: hourMs }
          const all = await several(owners, async (at) =>
            (await client()).entities('/rooms', { ...options, address: `${at}` }),
          )
          const probes = range(2000).map((at) => `room-${at}`)
          const shareOf = (owner: number): number => probes.filter((key) => pick(all, owner).owns(key)).length
          await until('even shares', async () => shareOf(0) + shareOf(1) === probes.length && shareOf(1) > 900)
          const here = (owner: number, key: string) => pick(all, owner).use(key, (room) => ++room.visits)
          return visiting((owner, key) =>
            pick(all, owner).route(
              key,
              () => here(owner, key),
              ({ address }) => here(Number(address), key),
            ),
          )
        },
        async theirs({ redis }) {
          const all = await several(owners, async () => ({
            server: await redis(),
            known: new Map<string, number>(),
            rooms: new Map<string, Room>(),
          }))
          async function here(owner: number, key: string): Promise<number> {
            const { rooms } = pick(all, owner)
            const room = rooms.get(key) ?? { visits: 0 }
            rooms.set(key, room)
            return ++room.visits
          }
          return visiting(async (owner, key) => {
            const { server, known } = pick(all, owner)
            if (!known.has(key))
              known.set(key, Number((await server.set(key, owner, 'NX', 'GET', 'PX', hourMs)) ?? owner))
            return here(known.get(key) as number, key)
          })
        },
      }),
    }
  },
)

export const entityRows: readonly Row[] = [routing]
