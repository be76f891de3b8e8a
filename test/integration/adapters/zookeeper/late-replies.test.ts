/** Tests the job calls of `connectZooKeeper` when the reply to their transaction is lost or late. */
import assert from 'node:assert/strict'
import { connectZooKeeper, serveZooKeeper, type ZooKeeperGateway } from '../../../../adapters/zookeeper/index.ts'
import type { WireOperation } from '../../../../adapters/zookeeper/multi.ts'
import { WireConnection } from '../../../../adapters/zookeeper/wire-connection.ts'
import type { Client } from '../../../../lib/coord/client.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { FaultyProxy } from '../../../support/faulty-proxy.ts'
import { replaced } from '../../../support/system-faults.ts'
import { until } from '../../../support/until.ts'

describe('jobs over a connection to ZooKeeper that loses or delays a reply', () => {
  let coord: Coord<unknown>
  let gateway: ZooKeeperGateway
  let link: FaultyProxy
  let client: Client<unknown>
  let patch: Disposable | undefined

  beforeEach(async () => {
    coord = await joinEnsemble({ valueEncoding: 'json' })
    gateway = await serveZooKeeper(coord, { port: 0 })
    link = await FaultyProxy.to(gateway.port)
    client = await connectZooKeeper(`127.0.0.1:${link.port}`, { valueEncoding: 'json' })
  })

  afterEach(async () => {
    patch?.[Symbol.dispose]()
    link.set('forward')
    await client.close()
    await link[Symbol.asyncDispose]()
    await gateway.close()
    await coord.close()
  })

  /**
   * Holds or discards bytes from the client's next transaction on the job `ann`. That transaction gets no stat for a
   * created node, as from ZooKeeper before 3.8.2.
   */
  function atNextWrite(...treatment: Parameters<FaultyProxy['set']>): Promise<void> {
    return new Promise((resolve) => {
      patch = replaced(
        WireConnection.prototype,
        'send',
        (send) =>
          function (this: unknown, name, request, onReply) {
            const operations = name === 'multi' ? (request as readonly WireOperation[]) : []
            if (!operations.some((operation) => operation.request.path === '/jobs/feeds/items/ann'))
              return send.call(this, name, request, onReply)
            patch?.[Symbol.dispose]()
            link.set(...treatment)
            resolve()
            const plain = operations.map((each) => (each.type === 'create2' ? { ...each, type: 'create' } : each))
            return send.call(this, name, plain, onReply)
          },
      )
    })
  }

  const stored = () => coord.jobs('feeds').job('ann').status()

  /** Submits the job `ann`, and runs `fn` as its function. Resolves with the value that the job has afterwards. */
  async function valueAfterRun(fn: () => Promise<void>): Promise<unknown> {
    const feeds = client.jobs('feeds')
    await feeds.submit('page 1', { id: 'ann' })
    const runs: Promise<void>[] = []
    await using _worker = await feeds.work(() => runs[runs.push(fn()) - 1])
    await until('the job runs', () => runs.length > 0)
    await runs[0]
    return (await stored())?.value
  }

  for (const lost of ['requests', 'replies'] as const)
    it(`let a job replace itself twice, although the first call loses its ${lost}`, async () => {
      const feeds = client.jobs<string>('feeds')
      const replace = (cursor: string) => feeds.submit(cursor, { id: 'ann', replace: true, delayMs: 3_600_000 })
      const cutOff = async () => {
        await atNextWrite('discard', lost)
        if (lost === 'replies') await until('it is applied', async () => (await stored())?.value === 'page 2')
        link.reset()
      }
      const saveTwice = async () => {
        await Promise.all([cutOff(), replace('page 2').catch(() => replace('page 2'))])
        await replace('page 3')
      }
      assert.equal(await valueAfterRun(saveTwice), 'page 3')
    })

  it('let a job submit itself again, although its own cancellation loses its reply', async () => {
    const feeds = client.jobs<string>('feeds')
    const cancel = () => feeds.job('ann').cancel()
    const cutOff = async () => {
      await atNextWrite('discard', 'replies')
      await until('it is applied', async () => (await stored())?.value !== 'page 1')
      link.reset()
    }
    // Without this folder, the first transaction would fail and be repeated.
    await coord.create('/jobs/feeds/ended', undefined, { parents: true })
    const restart = async () => {
      await Promise.all([cutOff(), cancel().catch(cancel)])
      await feeds.submit('page 2', { id: 'ann', replace: true, delayMs: 3_600_000 })
    }
    assert.equal(await valueAfterRun(restart), 'page 2')
  })

  it('find the result of a retry that has ended before its reply arrives', async () => {
    let runs = 0
    await using worker = await coord
      .jobs('feeds')
      .work(() => (++runs === 1 ? assert.fail('down') : 'read'), { attempts: 1 })
    worker.on('failed', () => {})
    const job = await client.jobs('feeds').submit('page 1', { id: 'ann' })
    await assert.rejects(job.result(), { code: 'COORD_JOB_FAILED' })
    void atNextWrite('hold', 'replies')
    const retried = job.retry()
    await until('the retry has ended', async () => (await stored())?.state === 'done')
    link.set('forward')
    await retried
    assert.equal(await job.result(), 'read')
  })
})
