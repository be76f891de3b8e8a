/** Key-value stores, HTTP sessions, counters and claims. */
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { fillRedis, hourMs } from '../fixtures.ts'
import { calls, check, counted, isOrder, lanes, order, range, Tally } from '../load.ts'
import { type Call, type Heading, type Prepare, type Row, row } from '../row.ts'
import type { Tools } from '../tools.ts'

interface Text {
  readonly text: string
}

interface Store {
  set(key: string, value: Text): Promise<unknown>
  get(key: string): Promise<Text | undefined>
}

/** Returns a row that writes values, and one that reads them. */
function setAndGet(suffix: string, heading: Pick<Heading, 'via' | 'sizes'>, count: number, width: number): Row[] {
  const set = row({ ...heading, name: `kv-set${suffix}`, peer: 'Redis SET' }, (bytes) => {
    const value: Text = { text: 'x'.repeat(bytes) }
    const write = (put: (key: string) => Promise<unknown>) => () =>
      lanes(count, width, (index) => put(`user:${index % 100}`))
    const writing = (store: Store, { measure }: Tools): Promise<number> => {
      const after = async () => check((await store.get('user:1'))?.text === value.text, 'the stored value')
      return measure(
        count,
        write((key) => store.set(key, value)),
        { after },
      )
    }
    return {
      input: `overwrite one of 100 keys with ${counted(bytes)} bytes, ${width} in flight`,
      ours: async (tools) => writing((await tools.client()).keyValue<Text>('s'), tools),
      floor: async (tools) => writing(await tools.floor(), tools),
      async theirs({ redis, measure }) {
        const server = await redis()
        const after = async () => check((await server.get('user:1')) === JSON.stringify(value), 'the stored value')
        return measure(
          count,
          write((key) => server.set(key, JSON.stringify(value))),
          { after },
        )
      },
    }
  })
  const get = row({ ...heading, name: `kv-get${suffix}`, peer: 'Redis GET' }, (bytes) => {
    const value: Text = { text: 'x'.repeat(bytes) }
    const checkRead = (found: Text | undefined): void => check(found?.text.length === bytes, 'the value')
    const reading = async (store: Store): Promise<Call> => {
      await lanes(20, 4, (index) => store.set(`user:${index}`, value))
      return async (index) => checkRead(await store.get(`user:${index % 20}`))
    }
    return {
      input: `read ${counted(bytes)} bytes, ${width} in flight`,
      ...calls(count, width, {
        ours: async ({ client }) => reading((await client()).keyValue<Text>('s')),
        floor: async ({ floor }) => reading(await floor()),
        async theirs({ redis }) {
          const server = await redis()
          await lanes(20, 4, (index) => server.set(`user:${index}`, JSON.stringify(value)))
          return async (index) => checkRead(JSON.parse(await server.get(`user:${index % 20}`)))
        },
      }),
    }
  })
  return [set, get]
}

const ttl = row({ name: 'kv-ttl', via: 'member', peer: 'Redis SET PX', sizes: [1000, 30_000] }, (keys) => {
  const count = 3000
  const keyOf = (index: number, round: number): string => `a/${(round * count + index) % keys}@example.org`
  const ttlOf = (index: number, round: number): number => 600_000 + index + round
  return {
    input: `set one of ${counted(keys)} keys with a different TTL each time, 50 in flight`,
    ...calls(count, 50, {
      async ours({ client }) {
        const store = (await client()).keyValue('s')
        return async (at, round) => check(await store.set(keyOf(at, round), at, { ttlMs: ttlOf(at, round) }), 'a set')
      },
      async theirs({ redis }) {
        const server = await redis()
        return async (at, round) =>
          check((await server.set(keyOf(at, round), at, 'PX', ttlOf(at, round))) === 'OK', 'a set')
      },
    }),
  }
})

/** Checks that each add returns a sum that the adds so far allow, with `width` in flight. */
function adding(width: number, add: () => Promise<number>): Call {
  let begun = 0
  return async () => {
    const turn = ++begun
    check(Math.abs((await add()) - turn) < width, 'the sum')
  }
}

function additions(name: string, input: string, countMax: number, ours: (width: number) => Prepare): Row {
  return row({ name, via: 'remote', peer: 'Redis INCR', sizes: [50, 1] }, (width) => ({
    input: `${input}, ${width} in flight`,
    ...calls(Math.min(countMax, 100 * width), width, {
      ours: ours(width),
      async theirs({ redis }) {
        const server = await redis()
        return adding(width, () => server.incr('hits'))
      },
    }),
  }))
}

const add = additions('kv-add', 'add to one key', 3000, (width) => async ({ client }) => {
  const store = (await client()).keyValue('s')
  return adding(width, async () => (await store.add('hits', 1)).value)
})

const counterAdd = additions('counter-add', 'add to one counter', 1000, (width) => async ({ client }) => {
  const counter = (await client()).counter('/hits')
  return adding(width, () => counter.add(1))
})

const keyList = row({ name: 'kv-keys', via: 'remote', peer: 'Redis SCAN', sizes: [20_000, 200] }, (keys) => {
  const keyOf = (index: number): string => `user/${index}@example.org`
  return {
    input: `list ${counted(keys)} keys`,
    ...calls(Math.ceil(40_000 / keys), 1, {
      async ours({ client }) {
        const store = (await client()).keyValue('s')
        await lanes(keys, 500, (index) => store.set(keyOf(index), index))
        return async () => check((await store.keys()).length === keys, 'the keys')
      },
      async theirs({ redis }) {
        const server = await redis()
        await fillRedis(server, keys, keyOf)
        return async () => {
          const pages: string[][] = await server.scanStream({ count: 1000 }).toArray()
          check(pages.reduce((sum, page) => sum + page.length, 0) >= keys, 'the keys')
        }
      },
    }),
  }
})

const watch = row({ name: 'kv-watch', via: 'remote', peer: 'etcd put and watch', sizes: [3, 20] }, (streams) => {
  const [count, seen] = [500, new Tally()]
  const receive = (value: unknown): void => {
    check(isOrder(value), 'a change')
    seen.add()
  }
  const round = (set: (index: number) => Promise<unknown>) => () =>
    Promise.all([seen.until(count * streams), lanes(count, 20, set)])
  return {
    input: `a set that ${streams} streams receive, 20 in flight`,
    async ours({ client, measure }) {
      const store = (await client()).keyValue('s')
      await lanes(50, 50, (index) => store.set(`k${index}`, 0))
      for (const _ of range(streams)) {
        const stream = (await client()).watch('/key-value/s', { recursive: true, includeData: true })
        void (async () => {
          for await (const change of stream)
            if (change.type === 'synced') seen.add()
            else if (change.type === 'changed') receive(change.data)
        })()
      }
      await seen.until(streams)
      return measure(
        count,
        round((at) => store.set(`k${at % 50}`, order(at))),
      )
    },
    async theirs({ etcd, measure }) {
      const writer = await etcd()
      for (const _ of range(streams)) {
        const watcher = await (await etcd()).watch().prefix('s/').create()
        watcher.on('put', ({ value }) => receive(JSON.parse(value)))
      }
      return measure(
        count,
        round((at) =>
          writer
            .put(`s/${at % 50}`)
            .value(JSON.stringify(order(at)))
            .exec(),
        ),
      )
    },
  }
})

const sessions = row(
  { name: 'session-store', via: 'share', peer: 'Redis GET and EXPIRE', sizes: [8000, 100] },
  (size) => {
    const count = 600
    const idOf = (index: number, round = 0): string => `id${(round * count + index) % size}`
    return {
      input: `get and touch one of ${counted(size)} HTTP sessions, 20 in flight`,
      ...calls(count, 20, {
        // A touch right after a write may be skipped, so pause before each pass over all sessions.
        before: (round) => sleep(round === 0 || (size > count && (round * count) % size < count) ? 1000 : 0),
        async ours({ client }) {
          const store = (await import('embedded-coord/adapters/session-store')).sessionStore(await client())
          const get = promisify<string, unknown>(store.get.bind(store))
          const set = promisify<string, object, void>(store.set.bind(store))
          const touch = promisify<string, object, void>(store.touch.bind(store))
          const cookie = { originalMaxAge: hourMs, maxAge: hourMs }
          await lanes(size, 200, (index) => set(idOf(index), { cookie, ...order(index) }))
          return async (index, round) => {
            const session = await get(idOf(index, round))
            check(isOrder(session), 'the session')
            await touch(idOf(index, round), session as object)
          }
        },
        async theirs({ redis }) {
          const server = await redis()
          await fillRedis(server, size, idOf, 'EX', 3600)
          return async (index, round) => {
            check(isOrder(JSON.parse(await server.get(idOf(index, round)))), 'the session')
            await server.expire(idOf(index, round), 3600)
          }
        },
      }),
    }
  },
)

const claim = row({ name: 'claim', via: 'share', peer: 'Redis SET NX PX', sizes: [20, 1] }, (width) => ({
  input: `claim a new key, ${width} in flight`,
  ...calls(50 * width, width, {
    async ours(tools) {
      const client = await tools.client()
      return async (index, round) => check(await client.claim(`event ${round} ${index}`), 'the claim')
    },
    async theirs({ redis }) {
      const server = await redis()
      return async (index, round) =>
        check((await server.set(`event ${round} ${index}`, 1, 'PX', 24 * hourMs, 'NX')) === 'OK', 'the claim')
    },
  }),
}))

export const keyValueRows: readonly Row[] = [
  ...setAndGet('', { via: 'remote', sizes: [4000, 100] }, 2000, 20),
  ...setAndGet('-large', { via: 'share', sizes: [200_000, 20_000] }, 60, 4),
  ttl,
  add,
  keyList,
  watch,
  sessions,
  counterAdd,
  claim,
]
