/** Order keys and limits with workers of the last release, and with those behind the gateway. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { serveClients } from '../../../adapters/clients/index.ts'
import * as zooKeeper from '../../../adapters/zookeeper/index.ts'
import { type Client, type Coord, joinEnsemble } from '../../../lib/index.ts'
import { jobs } from '../../../lib/recipes/index.ts'
import { installed, lastRelease, releasedWithClients } from '../../released/build.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

const options = { valueEncoding: 'json', sessionTimeoutMs: 30_000 } as const

type Connect = (coord: Coord<unknown>) => Promise<readonly [server: AsyncDisposable, client: Client<unknown>]>

async function throughGateway(coord: Coord<unknown>, { connectZooKeeper }: typeof zooKeeper): ReturnType<Connect> {
  const gateway = await zooKeeper.serveZooKeeper(coord, { port: 0 })
  return [gateway, await connectZooKeeper(`127.0.0.1:${gateway.port}`, options)]
}

const workers: Readonly<Record<string, Connect>> = {
  'a remote client of the last release': async (coord) => {
    const server = await serveClients(coord, { port: 0 })
    return [server, await (await releasedWithClients(lastRelease)).connect(server.address, options)]
  },
  'behind the gateway': (coord) => throughGateway(coord, zooKeeper),
  'of the last release behind the gateway': async (coord) =>
    throughGateway(
      coord,
      await import(pathToFileURL(join(installed(lastRelease), 'dist/adapters/zookeeper/index.js')).href),
    ),
}

describe('ordered jobs', () => {
  for (const [kind, connect] of Object.entries(workers))
    it(`keep their order, and their dead letter does not expire, with a worker that is ${kind}`, async () => {
      await using coord = await joinEnsemble({ ...options })
      const connected = await connect(coord)
      await using _server = connected[0]
      await using client = connected[1]
      const ran: string[] = []
      const worker = await client.jobs<string>('hooks').work(
        (value, run) => {
          ran.push(value)
          run.retryInMs = run.failures === 0 ? 200 : Number.POSITIVE_INFINITY
          if (value === 'wrong') throw new Error('status 400')
        },
        { capacity: 3, attempts: 2 },
      )
      worker.on('failed', () => {})
      const hooks = coord.jobs<string>('hooks')
      // A worker behind the gateway has now become the master.
      await (await hooks.submit('plain')).result()
      for (const id of ['wrong', 'paid', 'shipped']) await hooks.submit(id, { id, orderKey: 'order-7' })
      await until('the first job has failed', async () => (await hooks.counts()).failed === 1)
      assert.equal((await coord.getMode('/jobs/hooks/failed/wrong')).mode, 'persistent')
      await hooks.job('wrong').retry({ value: 'created' })
      await hooks.job('shipped').result()
      assert.equal(ran.join(), 'plain,wrong,wrong,created,paid,shipped')
    })

  it('keep their order, pause and dead letters if the last release restores their snapshot', async () => {
    using folder = new TempFolder()
    {
      await using coord = await joinEnsemble({ ...options })
      const hooks = coord.jobs<string>('hooks')
      await hooks.setLimits({ ratePerGroup: { limit: 7, perMs: 3_600_000 } })
      const worker = await hooks.work(() => Promise.reject(new Error('status 500')), { attempts: 1 })
      worker.on('failed', () => {})
      for (const own of [{ id: 'twice' }, { id: 'twice' }, { orderKey: 'a', id: 'first', idKeptMs: 3_600_000 }])
        await assert.rejects((await hooks.submit('failed', { ...own, group: 'shop' })).result())
      await hooks.group('shop').pause()
      await hooks.submit('blocked', { id: 'second', group: 'shop', orderKey: 'a' })
      await coord.exportSnapshot(folder.at('backup'))
    }
    const earlier = await releasedWithClients(lastRelease)
    await using restored = await earlier.joinEnsemble({ ...options, restoreFrom: folder.at('backup') })
    const hooks = restored.jobs<string, string>('hooks')
    const ran: string[] = []
    await hooks.work((value) => {
      ran.push(value)
      return value
    })
    assert.ok((await hooks.group('shop').status()).paused)
    await hooks.group('shop').resume()
    const deadLetters = await hooks.failed()
    assert.equal(deadLetters.length, 3)
    const setAside = deadLetters.find(({ id }) => id.startsWith('twice~')) ?? assert.fail('none was set aside')
    for (const id of ['twice', setAside.id, 'first']) {
      await hooks.job(id).retry()
      // A retry has the job's original id.
      assert.equal(await hooks.job(id.replace(/~.*/, '')).result(), 'failed')
    }
    assert.equal(await hooks.job('second').result(), 'blocked')
    assert.deepEqual(ran, ['failed', 'failed', 'failed', 'blocked'])
  })

  it('are not started by an elected master, in a queue that has no dispatcher', async () => {
    await using coord = await joinEnsemble({ ...options })
    const connected = await throughGateway(coord, zooKeeper)
    await using _server = connected[0]
    await using client = connected[1]
    const raw = coord.namespace('/', { valueEncoding: 'utf8' })
    await raw.create('/jobs/hooks/items/copied', '{"orderKey":"a","hasValue":true}\n"copied"', { parents: true })
    const ran: string[] = []
    const hooks = client.jobs<string>('hooks')
    await hooks.work((value) => ran.push(value))
    await (await hooks.submit('plain')).result()
    assert.deepEqual(ran, ['plain'])
    await assert.rejects(hooks.submit('x', { orderKey: 'a' }), { code: 'COORD_UNIMPLEMENTED', message: /ZooKeeper/ })
  })
})

describe('the function jobs() on a client of the last release', () => {
  it('reads its queue and its groups', async () => {
    await using coord = await joinEnsemble({ ...options })
    await using server = await serveClients(coord, { port: 0 })
    await using client = await (await releasedWithClients(lastRelease)).connect(server.address, options)
    const hooks = jobs(client, 'hooks')
    const job = await hooks.submit('paid', { group: 'shop' })
    assert.deepEqual(await hooks.counts(), { waiting: 1, running: 0, failed: 0 })
    assert.equal((await job.status())?.state, 'waiting')
    assert.equal((await hooks.list('waiting')).length, 1)
    assert.match(JSON.stringify(await hooks.groups()), /"shop"/)
  })
})
