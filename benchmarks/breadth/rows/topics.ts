/** Topics, and the Socket.IO adapter. */
import type { Server, ServerOptions } from 'socket.io'
import { until } from '../../processes.ts'
import { calls, check, counted, lanes, type Order, order, pick, range, several, Tally } from '../load.ts'
import { type Call, type Heading, type Row, row } from '../row.ts'
import type { Tools } from '../tools.ts'

interface Messages {
  readonly input: string
  readonly count: number
  readonly clients?: number
  readonly topics?: number
  readonly bytes?: number
}

const publishing = (heading: Omit<Heading, 'peer'>, messagesOf: (size: number) => Messages): Row =>
  row({ ...heading, peer: 'Redis pub/sub, which stores nothing' }, (size) => {
    const { input, count, clients = 1, topics = 1, bytes = 300 } = messagesOf(size)
    const [message, seen] = [{ text: 'x'.repeat(bytes) }, new Tally()]
    const receive = (value: unknown): void => {
      check((value as typeof message).text.length === bytes, 'a message')
      seen.add()
    }
    const round = (publish: (topic: number) => Promise<unknown>) => () =>
      Promise.all([seen.until(count * clients), lanes(count, 10, (at) => publish(at % topics))])
    return {
      input: `${input}, 10 in flight`,
      async ours({ client, measure }) {
        const sender = await client()
        for (const receiver of await several(clients, client))
          await lanes(topics, 200, (topic) => receiver.topic(`/users/${topic}`).subscribe(receive))
        return measure(
          count,
          round((topic) => sender.topic(`/users/${topic}`).publish(message)),
        )
      },
      async theirs({ redis, measure }) {
        const sender = await redis()
        for (const receiver of await several(clients, redis)) {
          receiver.on('message', (_, data) => receive(JSON.parse(data)))
          await receiver.subscribe(range(topics).map((topic) => `users/${topic}`))
        }
        return measure(
          count,
          round((topic) => sender.publish(`users/${topic}`, JSON.stringify(message))),
        )
      },
    }
  })

/** The size is the number of servers. `call` uses the first of them. */
const betweenServers = (
  name: string,
  input: string,
  call: (io: Server, index: number, size: number) => Promise<void>,
): Row =>
  row({ name, via: 'share', peer: '@socket.io/redis-adapter', sizes: [3, 10] }, (size) => {
    async function start({ load }: Tools, adapterOf: () => Promise<ServerOptions['adapter']>): Promise<Call> {
      const servers = await several(size, async () => new (load('socket.io').Server)({ adapter: await adapterOf() }))
      for (const io of servers) io.on('ask', (value: Order, answer: (id: number) => void) => answer(value.id))
      await Promise.all(servers.map(async (io) => io.sockets.adapter.init()))
      const first = pick(servers, 0)
      await until('all servers', async () => (await first.sockets.adapter.serverCount()) === size)
      return (index) => call(first, index, size)
    }
    return {
      input: `${input}, with ${size} servers, 10 in flight`,
      ...calls(300, 10, {
        async ours(tools) {
          const { createAdapter } = await import('embedded-coord/adapters/socket.io')
          return start(tools, async () => createAdapter(await tools.client()))
        },
        theirs(tools) {
          const { createAdapter } = tools.load('@socket.io/redis-adapter')
          return start(tools, async () => createAdapter(await tools.redis(), await tools.redis()))
        },
      }),
    }
  })

export const topicRows: readonly Row[] = [
  publishing({ name: 'topic-fan-out', via: 'remote', sizes: [30, 3] }, (clients) => ({
    input: `a message to ${clients} clients`,
    count: 200,
    clients,
  })),
  publishing({ name: 'topic-per-user', via: 'share', sizes: [2000, 20] }, (topics) => ({
    input: `a message to one of ${counted(topics)} topics`,
    count: 2000,
    topics,
  })),
  publishing({ name: 'topic-large', via: 'remote', sizes: [100_000, 10_000] }, (bytes) => ({
    input: `a message of ${counted(bytes)} bytes to three clients`,
    count: 60,
    clients: 3,
    bytes,
  })),
  betweenServers('socket-io-ask', 'serverSideEmitWithAck', async (io, index, size) =>
    check((await io.serverSideEmitWithAck('ask', order(index))).length === size - 1, 'the answers'),
  ),
  betweenServers('socket-io-fetch', 'fetchSockets of an empty room', async (io, index) =>
    check((await io.in(`room${index}`).fetchSockets()).length === 0, 'the sockets'),
  ),
]
