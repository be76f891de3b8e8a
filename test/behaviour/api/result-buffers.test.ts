/** The application may overwrite or detach the whole buffer of any bytes that it receives. */
import assert from 'node:assert/strict'
import { type Client, joinEnsemble, type ValueEncoding } from '../../../lib/index.ts'
import { createTestEnsemble as createEmbedded } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { leaderFirst } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'

type Bytes = Uint8Array
type Read = (client: Client, value: Bytes) => Promise<Bytes | undefined>

const bytesOf = (length: number): Bytes => Uint8Array.from({ length }, (_, index) => index % 200)
const received = (start: (resolve: (value: Bytes) => void) => unknown): Promise<Bytes> =>
  new Promise((resolve, reject) => void Promise.resolve(start(resolve)).catch(reject))

const ofNode =
  (read: (client: Client) => Promise<unknown>): Read =>
  async (client, value) => {
    await client.create('/node', value)
    return Object(await read(client)).data
  }
const ofKey =
  (consistency: 'session' | 'linearizable'): Read =>
  async (client, value) => {
    await client.keyValue('store').set('key', value)
    return client.keyValue<Bytes>('store').get('key', { consistency })
  }

/** These results may share a buffer with each other. */
const plainReads: Readonly<Record<string, Read>> = {
  getData: ofNode((client) => client.getData('/node')),
  'a batched getData': ofNode((client) => Promise.all([client.sync(), client.getData('/node')]).then(([, it]) => it)),
  multiRead: ofNode((client) => client.multiRead([{ type: 'getData', path: '/node' }]).then(([first]) => first)),
  'a local keyValue.get': ofKey('session'),
  'a linearizable getData': ofNode((client) => client.getData('/node', { consistency: 'linearizable' })),
  'keyValue.get': ofKey('linearizable'),
}

const otherResults: Readonly<Record<string, Read>> = {
  watch: ofNode(async (client) => (await client.watch('/node', { includeData: true }).next()).value),
  cache: ofNode(async (client) => ({ data: (await client.cache('/node')).value })),
  queue: async (client, value) => {
    await client.queue('/queue').put(value)
    return (await client.queue<Bytes>('/queue').take()).value
  },
  synchronousQueue: async (client, value) => {
    const queue = client.synchronousQueue<Bytes>('/queue')
    return (await Promise.all([queue.put(value), queue.take()]))[1]
  },
  topic: (client, value) =>
    received(async (resolve) => {
      await client.topic<Bytes>('/topic').subscribe(resolve)
      await client.topic('/topic').publish(value)
    }),
  group: async (client, value) => (await client.group<Bytes>('/group').join(value)).members[0]?.data,
  election: (client, data) =>
    received((resolve) =>
      client.elect('/leader', { data, onElected: () => {}, onLeader: (leader) => leader && resolve(leader.data) }),
    ),
  task: (client, value) =>
    received(async (resolve) => {
      await client.workers('/pool').submit(value)
      await client.workers<Bytes>('/pool').work(resolve)
    }),
  "a job's parse": (client, value) =>
    received((resolve) => client.jobs('jobs', { parse: (found) => resolve(found as Bytes) }).submit(value as never)),
  'job.result': async (client, value) => {
    await client.jobs<Bytes, Bytes>('jobs').work((found) => found)
    return (await client.jobs<Bytes, Bytes>('jobs').submit(value)).result()
  },
}

const identity = { name: 'identity', encode: (bytes: Bytes) => bytes, decode: (bytes: Bytes) => bytes }
const encodings: readonly ValueEncoding[] = ['view', 'buffer', identity]

describe('the buffer of a result @slow', () => {
  for (const [name, read] of Object.entries(otherResults))
    it(`holds nothing else after ${name}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      for (const [index, length] of [16, 100, 5000, 20_000].flatMap((each) => encodings.map(() => each)).entries()) {
        await ensemble.until(ensemble.coords[0].create(`/${index}`))
        const valueEncoding = encodings[index % encodings.length]
        const client = ensemble.coords[0].namespace(`/${index}`, { valueEncoding })
        const result = await ensemble.until(read(client, bytesOf(length)))
        assert.deepEqual(new Uint8Array(result?.buffer as ArrayBuffer), bytesOf(length))
      }
    })

  it("can be overwritten by a job's parse without changing the job", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.jobs('jobs', { parse: (found) => (found as Bytes).fill(0) }).submit(bytesOf(20_000)))
    assert.deepEqual(
      await ensemble.until(received((resolve) => coord.jobs<Bytes>('jobs').work(resolve))),
      bytesOf(20_000),
    )
  })

  // Such values have been copied only once. Those that do not fill a block would come from the results' pool, as do the
  // values that arrive over a connection.
  it('is shared with no other reply after a long multiRead from an embedded member', async () => {
    await using ensemble = await createEmbedded({ size: 1 })
    const [coord] = ensemble.coords
    const lengths = [1001, 0, 64, 65, 4096, 300, 4097, 2048, 1001, 3000, 1001, 3168, 4096, 4096]
    for (const [index, length] of lengths.entries()) await ensemble.until(coord.create(`/${index}`, bytesOf(length)))
    const reads = lengths.map((_, index) => ({ type: 'getData', path: `/${index}` }) as const)
    const readAll = async () => (await coord.multiRead(reads)).map((result) => Object(result).data as Bytes)
    const overwritten = readAll().then((values) => {
      assert.deepEqual(values, lengths.map(bytesOf))
      for (const value of values) new Uint8Array(value.buffer).fill(63)
    })
    const [other] = await ensemble.until(Promise.all([readAll(), overwritten]))
    assert.deepEqual(other, lengths.map(bytesOf))
    const lone = async () => (await ensemble.until(coord.getData('/3'))).data?.buffer
    const [before, values, after] = [await lone(), await ensemble.until(readAll()), await lone()]
    assert.deepEqual(values, lengths.map(bytesOf))
    assert.ok(values.every(({ buffer }) => buffer !== before && buffer !== after))
  })

  it('can be overwritten after a multiRead of any mix of lengths', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const random = new Random(1, 'lengths')
    // These lie on both sides of the limits for pooling a value and for filling a block.
    const lengths = [0, 1, 64, 65, 72, 100, 1000, 1024, 2040, 2048, 2049, 4088, 4095, 4096, 4097, 8192]
    const nodes = lengths.map((length) => ({ path: `/${length}`, data: new Uint8Array(random.bytes(length)) }))
    for (const { path, data } of nodes) await ensemble.until(coord.create(path, data.slice()))
    for (let round = 0; round < 300; round += 1) {
      const chosen = Array.from({ length: 1 + (round % 24) }, () => random.pick(nodes))
      const results = await ensemble.until(coord.multiRead(chosen.map(({ path }) => ({ type: 'getData', path }))))
      const values = results.map((result) => Object(result).data as Bytes)
      assert.deepEqual(
        values,
        chosen.map(({ data }) => data),
      )
      const text = `round ${round}`
      const written = coord.namespace('/', { valueEncoding: 'utf8' }).create(`/round-${round}`, text)
      for (const { buffer } of values) new Uint8Array(buffer).fill(63)
      assert.equal(
        new TextDecoder().decode((await ensemble.until(coord.getData(await ensemble.until(written)))).data),
        text,
      )
    }
  })

  it('can be transferred if a value of a batch of reads fills it', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    for (const length of [2048, 3000, 4096]) {
      const queue = coord.queue<Bytes>(`/queue-${length}`)
      const five = <T>(call: () => Promise<T>) => ensemble.until(Promise.all(Array.from({ length: 5 }, call)))
      await five(() => queue.put(bytesOf(length)))
      await ensemble.until(coord.create(`/${length}`, bytesOf(length)))
      const values = (await five(() => queue.take())).map(({ value }) => value)
      for (const count of [1, 3, 5]) {
        const reads = Array.from({ length: count }, () => ({ type: 'getData', path: `/${length}` }) as const)
        for (const result of await ensemble.until(coord.multiRead(reads))) values.push(Object(result).data)
      }
      for (const value of values.filter(({ buffer }) => buffer.byteLength === length)) {
        assert.deepEqual(structuredClone(value, { transfer: [value.buffer as ArrayBuffer] }), bytesOf(length))
        assert.equal(value.length, 0)
      }
    }
  })

  it('can be transferred after a long multiRead from a member in a thread', async () => {
    await using coord = await joinEnsemble({ thread: true })
    await coord.create('/node', bytesOf(600))
    const results = await coord.multiRead(
      Array.from({ length: 40 }, () => ({ type: 'getData', path: '/node' }) as const),
    )
    const values = results.map((result) => Object(result).data as Bytes)
    const transfer = [...new Set(values.map(({ buffer }) => buffer as ArrayBuffer))]
    assert.deepEqual(structuredClone(values, { transfer }), Array(40).fill(bytesOf(600)))
    assert.ok(values.every(({ length }) => length === 0))
    assert.deepEqual((await coord.getData('/node')).data, bytesOf(600))
  })

  it('is not mostly empty if a multiRead has one long value and many short ones', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(Promise.all([coord.create('/profile', bytesOf(200)), coord.create('/flag', bytesOf(1))]))
    const reads = ['/profile', ...Array(40).fill('/flag')].map((path) => ({ type: 'getData', path }) as const)
    const kept = new Set<ArrayBuffer>()
    for (let round = 0; round < 200; round += 1)
      kept.add(Object((await ensemble.until(coord.multiRead(reads)))[0]).data.buffer)
    const keptBytes = [...kept].reduce((sum, { byteLength }) => sum + byteLength, 0)
    assert.ok(keptBytes < 2 * 200 * 200, `${keptBytes} bytes are kept`)
  })

  for (const [name, read] of Object.entries(plainReads)) {
    it(`can be overwritten after ${name}, while writes are being replicated`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: 5 })
      const [leader] = leaderFirst(ensemble.coords)
      const buffers = new Set<ArrayBufferLike | undefined>()
      const texts = ensemble.coords.map((coord) => coord.namespace<string>('/', { valueEncoding: 'utf8' }))
      // The second round shares a block with its write even if the first has filled one.
      for (const root of ['/first', '/second']) {
        await ensemble.until(leader.create(root))
        buffers.add((await ensemble.until(read(leader.namespace(root), bytesOf(100))))?.buffer)
        const written = leader.namespace('/', { valueEncoding: 'utf8' }).setData(root, 'some text')
        for (const buffer of buffers) new Uint8Array(buffer as ArrayBuffer).fill(63)
        await ensemble.until(written)
        for (const client of texts)
          assert.equal((await ensemble.until(client.getData(root, { consistency: 'linearizable' }))).data, 'some text')
      }
    })

    it(`can be passed to a byte stream after ${name}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const [coord] = ensemble.coords
      const result = await ensemble.until(read(coord, bytesOf(500)))
      try {
        new ReadableStream({ type: 'bytes', start: (controller) => controller.enqueue(result as never) })
      } catch (error) {
        // From Node.js 24 on, a stream does not detach a pooled block.
        assert.equal(result?.length, 500, String(error))
      }
      assert.equal(await ensemble.until(coord.counter('/count').add()), 1)
      await ensemble.until(coord.create('/again'))
      assert.deepEqual(await ensemble.until(read(coord.namespace('/again'), bytesOf(500))), bytesOf(500))
    })
  }
})
