/** Operations on all data at once. */
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { endProcess } from '../../processes.ts'
import { bullBacklog, fillEtcd, fillRedis, ourBacklog, plant } from '../fixtures.ts'
import { check, counted } from '../load.ts'
import { storeIn } from '../member.ts'
import { type Row, row } from '../row.ts'
import { coldRounds, fewRounds } from '../tools.ts'

const deletion = row(
  { name: 'delete-recursive', via: 'remote', peer: 'etcd delete of a prefix', sizes: [10_000, 500] },
  (size) => ({
    input: `delete a node of a tree of ${counted(size)}`,
    async ours(tools) {
      const client = await tools.client()
      return tools.measure(size, () => client.delete('/t', { recursive: true }), {
        before: () => plant(client, '/t', size),
        after: async () => check((await client.exists('/t')) === undefined, 'the deletion'),
        ...fewRounds,
      })
    },
    async theirs({ etcd, measure }) {
      const server = await etcd()
      const remove = async () =>
        check(Number((await server.delete().prefix('t/').exec()).deleted) === size, 'the deletion')
      return measure(size, remove, { before: () => fillEtcd(server, 't/', size), ...fewRounds })
    },
  }),
)

const snapshot = row(
  { name: 'export-snapshot', via: 'member', vias: ['member', 'share'], peer: 'Redis SAVE', sizes: [30_000, 1000] },
  (size) => ({
    input: `export a node of a tree of ${counted(size)}`,
    async ours({ coord, folder, measure }) {
      const member = await coord()
      await plant(member, '/t', size)
      const fileOf = (round: number): string => join(folder, `backup${round}`)
      const after = async (round: number) => check(statSync(fileOf(round)).size > size * 200, 'the size of the file')
      return measure(size, (round) => member.exportSnapshot(fileOf(round)), { after, ...fewRounds })
    },
    async theirs({ redis, measure }) {
      const server = await redis()
      await fillRedis(server, size, (index) => `k:${index}`)
      return measure(size, async () => check((await server.save()) === 'OK', 'the save'), fewRounds)
    },
  }),
)

const startUp = row(
  {
    name: 'start-up',
    via: 'member',
    vias: ['member'],
    peer: 'Redis, and a process that loads BullMQ',
    sizes: [30_000, 100],
  },
  (size) => {
    const checkCount = (output: string): void => check(Number(output) === size, 'the number of jobs')
    return {
      input: `a start in a new process, with ${counted(size)} waiting jobs`,
      async ours({ coord, folder, node, measure }) {
        const first = await coord()
        await ourBacklog(first, size)
        await first.close()
        const program = `import { joinEnsemble } from 'embedded-coord'
          import { FileStorage } from 'embedded-coord/adapters/storage-file'
          const coord = await joinEnsemble({ name: 'one', storage: new FileStorage(process.argv[1]) })
          console.log((await coord.jobs('q').counts()).waiting)
          await coord.close()`
        const start = async () => checkCount(await node('--input-type=module', '-e', program, storeIn(folder)))
        return measure(1, start, coldRounds)
      },
      async theirs(tools) {
        await (await bullBacklog(tools, size)).close()
        await endProcess((await tools.redisServer()).server, 'SIGTERM')
        const program = `import { createRequire } from 'node:module'
          const { Queue } = createRequire(process.argv[1])('bullmq')
          const queue = new Queue('q', { connection: JSON.parse(process.argv[2]) })
          console.log((await queue.getJobCounts('waiting')).waiting)
          await queue.close()`
        const start = async (): Promise<void> => {
          const { server, connection } = await tools.redisServer()
          const args = [join(tools.installed, 'package.json'), JSON.stringify(connection)]
          checkCount(await tools.node('--input-type=module', '-e', program, ...args))
          await endProcess(server, 'SIGTERM')
        }
        return tools.measure(1, start, coldRounds)
      },
    }
  },
)

export const wholeTreeRows: readonly Row[] = [deletion, snapshot, startUp]
