/**
 * Runs the same scripts in real deployment modes, and compares their results with those of a member in memory. The
 * suites that `MEMBER` repeats already cover errors, events and their order. These scripts add unusual values and
 * names, `share`, real sockets, and data that is read after a restart or on another member.
 */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { serveClients } from 'embedded-coord/adapters/clients'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { connect } from 'embedded-coord/client'
import { type Client, type JoinOptions, setWarningHandler, type ValueEncoding } from '../../lib/index.ts'
import { test, World } from '../integration/sockets/fixture.ts'
import { freePorts } from '../support/free-ports.ts'

interface Script<T> {
  write(client: Client, input: T): Promise<unknown>
  read(client: Client, input: T): Promise<unknown>
}

const scratch = Buffer.alloc(64)
const reusingCodec = {
  name: 'reusing',
  encode: (text: string) => scratch.subarray(0, scratch.write(text)),
  decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
}

const values: readonly (readonly [ValueEncoding, () => unknown])[] = [
  ['view', () => new Uint8Array()],
  ['view', () => Buffer.from('abcdefgh').subarray(3)],
  ['view', () => new Uint8Array(20_000).fill(7)],
  ['buffer', () => new Uint8Array(1000).fill(7)],
  ['utf8', () => ''],
  ['utf8', () => '\ufeff\0é😀'],
  ['json', () => null],
  ['json', () => ({ at: new Date(5), absent: undefined, cut: '\ud83d', zero: -0 })],
  ['cbor', () => ({ at: new Date(5), map: new Map([[1, new Set([2n ** 70n])]]), floats: Float64Array.of(1.5) })],
  [reusingCodec, () => 'abcdefgh'],
]

const create = (client: Client, value: unknown) => client.create('/node', value)
const valueScripts: Readonly<Record<string, Script<unknown>>> = {
  getData: { write: create, read: async (client) => (await client.getData('/node')).data },
  cache: { write: create, read: async (client) => (await client.cache('/node')).value },
  watch: {
    write: create,
    read: async (client) => Object((await client.watch('/node', { includeData: true }).next()).value).data,
  },
  keyValue: {
    write: (client, value) => client.keyValue('store').set('key', value),
    read: (client) => client.keyValue('store').get('key'),
  },
  queue: {
    write: (client, value) => client.queue('/queue').put(value),
    read: async (client) => {
      const item = await client.queue('/queue').take()
      await item.done()
      return item.value
    },
  },
  step: {
    write: (client, value) => client.jobs('jobs').submit(value, { id: 'id' }),
    read: async (client) => {
      await client.jobs('jobs').work((value, run) => run.step('echo', () => value), { attempts: 1 })
      return client.jobs('jobs').job('id').result()
    },
  },
}

const names = [
  'a/b',
  '..',
  ' a b ',
  '50%',
  '::1',
  'Zoë 日本',
  'a😀',
  'a\ud83d',
  '\ufeffa',
  'a\0\n',
  '__proto__',
  '',
  'é'.repeat(400),
  'x'.repeat(20_000),
]

const limitOf = (client: Client) => client.rateLimit('limit', { limit: 1, perMs: 3_600_000 })
const nameScripts: Readonly<Record<string, Script<string>>> = {
  path: {
    write: (client, name) => client.create(`/${name}`, 1, { parents: true }),
    read: async (client) => (await client.getChildren('/')).children,
  },
  key: {
    write: (client, name) => client.keyValue('store').set(name, 1),
    read: (client) => client.keyValue('store').keys(),
  },
  limit: {
    write: (client, name) => limitOf(client).tryTake(name),
    read: (client, name) => limitOf(client).tryTake(name),
  },
  claim: { write: (client, name) => client.claim(name), read: (client, name) => client.claim(name) },
  binding: {
    write: (client, name) => client.names('/names').bind(name, name),
    read: (client, name) => client.names('/names').resolve(name),
  },
  job: {
    write: (client, name) => client.jobs('jobs').submit(1, { id: name, group: name }),
    read: async (client) => (await client.jobs('jobs').list('waiting')).map(({ id }) => id),
  },
  configuration: {
    write: async (client, name) => (await client.treeCache('/flags')).publish({ [name]: 1 }),
    read: async (client) => (await client.treeCache('/flags')).entries(),
  },
}

const cases = [
  ...Object.entries(valueScripts).flatMap(([title, script]) =>
    values.map(([valueEncoding, make]) => ({ title, script, valueEncoding, make })),
  ),
  ...Object.entries<Script<unknown>>(nameScripts).flatMap(([title, script]) =>
    names.map((name) => ({ title, script, valueEncoding: 'json' as const, make: (): unknown => name })),
  ),
]

/** Starts a deployment, calls `write` with a client, and returns the client that reads. */
type Mode = (world: World, write: (client: Client) => Promise<Client>) => Promise<Client>

const joined =
  (options: JoinOptions): Mode =>
  async (world, write) =>
    write(await world.join(options))

const modes: Readonly<Record<string, Mode>> = {
  'in a thread': joined({ thread: true }),
  'in a remote client with a root': async (world, write) => {
    const coord = await world.join()
    const root = await coord.create('/tenant')
    const { address } = await serveClients(coord, { port: 0, authenticate: () => ({ root, access: 'write' }) })
    return write(await connect(address))
  },
  'with share, before and after a change of host': async (world, write) => {
    const share = world.folder()
    const host = await world.join({ share })
    const guest = await write(await world.join({ share }))
    await host.close()
    return guest
  },
  'after a restart': async (world, write) => {
    const folder = world.folder()
    await (await write(await world.join({ storage: new FileStorage(folder) }))).close()
    return world.join({ storage: new FileStorage(folder) })
  },
  'on an observer that joins later': async (world, write) => {
    const first = await world.join({ listen: { port: 0 } })
    await write(first)
    return world.join({ listen: { port: 0 }, peers: [first.member.address], role: 'observer' })
  },
}

async function resultsIn(world: World, mode: Mode): Promise<string[]> {
  const errors: (string | undefined)[] = []
  await using reader = await mode(world, async (writer) => {
    for (const [index, { script, valueEncoding, make }] of cases.entries()) {
      await using client = writer.namespace(await writer.create(`/${index}`), { valueEncoding })
      const input = make()
      const writing = script.write(client, input)
      // The application may reuse its buffers as soon as the call has returned.
      for (const buffer of [scratch, input]) if (buffer instanceof Uint8Array) buffer.fill(88)
      await writing.catch(({ name, code }) => (errors[index] = code ?? name))
    }
    return writer
  })
  const results: string[] = []
  for (const [index, { title, script, valueEncoding, make }] of cases.entries()) {
    await using client = reader.namespace(`/${index}`, { valueEncoding })
    const result = errors[index] ?? inspect(await script.read(client, make()), { depth: 5 })
    assert.doesNotMatch(result, /XXX|88, 88|58 58/, `${title} has stored a reused buffer`)
    results.push(`${index} ${title}: ${result}`)
  }
  return results
}

describe('the same scripts', () => {
  let expected: string[]
  before(async () => {
    setWarningHandler(() => {})
    await using world = new World()
    expected = await resultsIn(world, joined({}))
  })
  after(() => setWarningHandler(undefined))

  for (const [title, mode] of Object.entries(modes))
    test(`have the same results ${title}`, async (world) => assert.deepEqual(await resultsIn(world, mode), expected))

  for (const name of ['orders-1', undefined])
    test(`give a rollout to a cache that opens before the shared member has started (name: ${name})`, async (world) => {
      const [port = 0] = await freePorts(1)
      const coord = await world.join({
        share: world.folder(),
        name,
        listen: { port },
        waitFor: 'start',
        valueEncoding: 'json',
      })
      if (name !== undefined) assert.equal(coord.member.name, name)
      const limit = await coord.cache('/limit')
      await limit.set(1)
      await limit.rollOut(2, { members: [coord.member.name] })
      assert.equal(limit.value, 2)
    })
})
