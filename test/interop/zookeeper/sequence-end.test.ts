/** The recipes on Apache ZooKeeper, below nodes whose sequence counter is about to end. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { deflateSync } from 'node:zlib'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Client, setWarningHandler } from '../../../lib/index.ts'
import { until } from '../../support/until.ts'
import { longSessionMs, startZooKeeper, type ZooKeeperServer } from './server.ts'

const remedy = /no sequence numbers left.*delete this node/
const nine = <T>(call: (index: number) => T): T[] => Array.from({ length: 9 }, (_, index) => call(index))

/** A snapshot in ZooKeeper's format, in which each of these nodes has two numbers left before the last. */
function snapshotWith(paths: readonly string[]): Buffer {
  const ints = (...values: number[]): Buffer => Buffer.from(Int32Array.from(values).buffer).swap32()
  const text = (value: string): Buffer[] => [ints(value.length), Buffer.from(value)]
  const node = (path: string, cversion: number): Buffer[] => [
    ...text(path),
    ints(0, -1, -1),
    Buffer.alloc(36),
    ints(cversion),
    Buffer.alloc(20),
  ]
  const body = Buffer.concat([
    ...[Buffer.from('ZKSN'), ints(2, -1, -1, 0, 0)],
    ...['', '/zookeeper', '/zookeeper/quota', '/zookeeper/config'].flatMap((path) => node(path, 0)),
    ...paths.flatMap((path) => node(path, 2 ** 31 - 3)),
    ...text('/'),
  ])
  // A zlib stream ends with the Adler-32 checksum of its content.
  return Buffer.concat([body, ints(0), deflateSync(body).subarray(-4), ...text('/')])
}

describe("the end of ZooKeeper's sequence counter", () => {
  let server: ZooKeeperServer
  let client: Client
  before(async () => {
    const paths =
      '/lock /election /semaphore /semaphore/leases /queue /queue/items /queue/line /pipe /pipe/offers'.split(' ')
    server = await startZooKeeper({ sessionTimeoutMaxMs: longSessionMs, snapshot: snapshotWith(paths) })
    client = await connectZooKeeper(`127.0.0.1:${server.port}`, {
      valueEncoding: 'json',
      sessionTimeoutMs: longSessionMs,
    })
  })
  after(async () => {
    setWarningHandler(undefined)
    await client?.close()
    await server?.stop()
  })

  for (const [path, acquire] of [
    ['/lock', () => client.lock('/lock')],
    ['/semaphore', () => client.semaphore('/semaphore', 1).acquire()],
  ] as const)
    it(`gives ${path} one holder, and rejects with a remedy that works`, async () => {
      let [holders, most] = [0, 0]
      const hold = async (index: number): Promise<void> => {
        await sleep(index < 5 ? 0 : index * 20)
        await using _ = await acquire()
        most = Math.max(most, ++holders)
        await sleep(300)
        holders -= 1
      }
      await Promise.all(nine((index) => hold(index).catch((error) => assert.match(`${error}`, remedy))))
      assert.equal(most, 1)
      await assert.rejects(acquire(), remedy)
      await client.delete(path, { recursive: true })
      await hold(0)
    })

  it('elects no second leader, and warns', async () => {
    const warnings: string[] = []
    setWarningHandler((warning) => void warnings.push(JSON.stringify(warning)))
    for (let count = 0; count < 2; count++)
      await client.delete(await client.create('/election/a', 1, { mode: 'ephemeral-sequential' }))
    let leaders = 0
    const lead = ({ signal }: { signal: AbortSignal }) => {
      leaders += 1
      return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))
    }
    const elections = nine(() => client.elect('/election', lead))
    await until('a warning or a leader', () => leaders > 0 || remedy.test(warnings.join()))
    await Promise.all(elections.map((election) => election.close()))
    assert.equal(leaders, 0)
  })

  it('delivers every item that a queue has accepted', async () => {
    const queue = client.queue('/queue')
    const accepted: number[] = []
    await Promise.all(
      nine((index) =>
        queue.put(index).then(
          () => accepted.push(index),
          (error) => assert.match(`${error}`, remedy),
        ),
      ),
    )
    await assert.rejects(queue.put(9), remedy)
    const taken: unknown[] = []
    for (let item = await queue.tryTake(); item !== undefined; item = await queue.tryTake()) {
      taken.push(item.value)
      await item.done()
    }
    assert.deepEqual(new Set(taken), new Set(accepted))
    await Promise.all(nine(() => assert.rejects(queue.take({ timeoutMs: 0 }), { code: 'COORD_TIMEOUT' })))
    await assert.rejects(queue.remove(await queue.put(10)), remedy)
  })

  it('hands each value of a synchronous queue over once', async () => {
    const queue = client.synchronousQueue('/pipe')
    const [taken] = await Promise.all([Promise.all(nine(() => queue.take())), ...nine((index) => queue.put(index))])
    assert.deepEqual(new Set(taken), new Set(nine((index) => index)))
  })
})
