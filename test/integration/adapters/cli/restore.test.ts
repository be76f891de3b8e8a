/** `import FILE`, which restores a subtree from a backup into the running ensemble. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { mock } from 'node:test'
import type * as backups from '../../../../adapters/cli/restore/backup.ts'
import { bucketOf } from '../../../../lib/core/jobs/records/kept-ids.ts'
import { recordIn } from '../../../../lib/core/jobs/records/records.ts'
import { creatorAllAcl } from '../../../../lib/core/tree/acl.ts'
import { type Client, type Coord, joinEnsemble } from '../../../../lib/index.ts'
import type { JobRun } from '../../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../../lib/testing/index.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli, type Said } from '../run-cli.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

describe('import FILE', () => {
  const folder = folderFor('each')
  let coord: Coord<unknown>
  let shop: Client<unknown>

  let Backup: typeof backups.Backup

  before(async () => {
    // Load the class as the CLI does. Under mocha, a static import can yield a second copy.
    ;({ Backup } = await import('../../../../adapters/cli/restore/backup.ts'))
  })

  beforeEach(async () => {
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    await coord.create('/shop')
    shop = coord.namespace('/shop')
  })

  afterEach(async () => {
    mock.restoreAll()
    await coord.close({ timeoutMs: 100 })
  })

  const cli = (...words: string[]) => runCli(words, { COORD_PEERS: coord.member.address })
  const attempt = (line: string) => cli('import', folder.at('backup'), ...line.split(' ').filter(Boolean))
  const backUp = () => coord.exportSnapshot(folder.at('backup'))
  const valueAt = async (path: string): Promise<unknown> => (await shop.getData(path)).data
  const namesIn = async (path: string): Promise<string[]> => (await shop.getChildren(path)).children

  async function backUpAndDelete(): Promise<void> {
    await backUp()
    await coord.delete('/shop', { recursive: true })
  }

  async function restore(line = '/shop'): Promise<Said> {
    const said = await attempt(`${line} --verify`)
    assert.equal(said.code, 0, said.text)
    return said
  }

  async function contentAt(path: string): Promise<unknown> {
    const [{ data }, { acl }, { mode, ttlMs }, { children }] = await Promise.all([
      coord.namespace('/', { valueEncoding: 'utf8' }).getData(path),
      coord.getAcl(path),
      coord.getMode(path),
      coord.getChildren(path),
    ])
    const below = children.map(async (name) => [name, await contentAt(`${path === '/' ? '' : path}/${name}`)])
    return { data, acl, mode, ttlMs, children: await Promise.all(below) }
  }

  async function assertRejected(line: string, message: RegExp): Promise<void> {
    const before = await contentAt('/')
    const { code, error } = await attempt(line)
    assert.match(error, message)
    assert.notEqual(code, 0)
    assert.deepEqual(await contentAt('/'), before)
  }

  /** Calls `act` once, when the copying pass has reached a node of the backup. The first pass only checks. */
  function whenCopying(at: string, act: () => Promise<unknown>): void {
    const original = Reflect.get(Backup.prototype, 'getChildren')
    let visits = 0
    mock.method(Backup.prototype, 'getChildren', async function (this: backups.Backup, path: string) {
      if (path === at && ++visits === 2) await act()
      return original.call(this, path)
    })
  }

  it('is recorded in the history with its reason, unless it is a dry run', async () => {
    await backUpAndDelete()
    await attempt('/shop --dry-run')
    assert.doesNotMatch((await cli('history')).out, /import/)
    await restore('/shop --reason mistake')
    assert.match((await cli('history')).out, /import +\/shop .*imported the backup +mistake/)
  })

  it('restores values, ACLs, modes, TTLs and quotas, in place and at another path', async () => {
    await shop.create('/read-only/child', 1, { parents: true })
    await shop.setAcl('/read-only', [{ scheme: 'world', id: 'anyone', permissions: 'r' }])
    await shop.create('/box', undefined, { mode: 'container' })
    await shop.create('/box/Grüße', 'x'.repeat(1_000_000), { mode: 'persistent-ttl', ttlMs: 3_600_000 })
    for (const path of ['/jobs/7/steps/a', '/jobs/7/inbox/b', '/jobs/7/items/c', '/claims/1', '/message'])
      await shop.create(path, 'not a recipe', { parents: true })
    await coord.setQuota('/shop', { hardCount: 100 })
    const before = await contentAt('/shop')
    await shop.create('/owner', 1, { mode: 'ephemeral' })
    await backUp()
    await cli('rm', '-R', '/shop')
    const dry = await attempt('/shop --dry-run')
    assert.equal(await coord.exists('/shop'), undefined)
    for (const { out } of [dry, await restore()]) assert.match(out, /16 created.* 1 ephemeral skipped/)
    assert.match((await restore()).out, /0 created, 0 changed, 16 unchanged/)
    await restore('/shop /old/shop')
    assert.deepEqual([await contentAt('/shop'), await contentAt('/old/shop')], [before, before])
    assert.equal((await coord.getQuota('/old/shop'))?.hardCount, 100)
  })

  it('restores the order of jobs, and kept ids whose node the target has with other ids', async () => {
    const hooks = shop.jobs<string>('hooks')
    const other = range(100_000)
      .map(String)
      .find((id) => bucketOf(id) === bucketOf('done')) as string
    await (await hooks.submit('', { id: 'done', idKeptMs: 3_600_000 })).cancel()
    for (const id of ['c', 'a', 'b']) await hooks.submit(id, { id, orderKey: 'order-7' })
    await backUpAndDelete()
    await coord.create('/shop')
    await (await hooks.submit('', { id: other, idKeptMs: 3_600_000 })).cancel()
    await restore()
    for (const id of ['done', other]) assert.equal((await hooks.submit('', { id, idKeptMs: 1000 })).isNew, false)
    const ran: string[] = []
    await hooks.work((id) => ran.push(id), { capacity: 3 })
    await until('the jobs have run', () => ran.length === 3)
    assert.equal(ran.join(), 'c,a,b')
  })

  it('leaves the writes, session and lock of another service alone', async () => {
    await Promise.all(range(300).map((index) => shop.create(`/${index}`, index)))
    await backUpAndDelete()
    const lock = await coord.lock('/billing/lock')
    let [writes, isDone] = [0, false]
    const restoring = restore('/shop --delete').finally(() => {
      isDone = true
    })
    for (; !isDone; writes += 1) await coord.multi([{ type: 'create', path: `/billing/${writes}` }], { ifHeld: lock })
    await restoring
    assert.deepEqual(
      [lock.held, (await coord.exists('/billing'))?.numChildren, (await namesIn('/')).length],
      [true, writes + 1, 300],
    )
  })

  it('restores configuration and keys, with one write per value', async () => {
    const limit = await shop.cache('/limit', { default: 0 })
    for (const value of [1, 2, 3]) await limit.set(value)
    await shop.keyValue('codes').set('message', 1, { ttlMs: 600_000 })
    await shop.keyValue('codes').set('bob', 2)
    await backUpAndDelete()
    await shop.keyValue('codes').set('bob', 3, { ttlMs: 600_000 })
    await until('the default applies', () => limit.value === 0)
    const seen: unknown[] = []
    limit.on('change', () => seen.push(limit.value))
    await restore()
    await until('the value is back', () => limit.value === 3)
    assert.deepEqual([seen, (await shop.exists('/limit'))?.version], [[3], 0])
    assert.equal((await cli('config', '/shop/limit', 'rollback', '2')).code, 0)
    assert.deepEqual([await valueAt('/limit'), await shop.keyValue('codes').get('message')], [2, 1])
    assert.deepEqual(await shop.keyValue('codes').add('bob', 1), { value: 3, leftMs: undefined })
  })

  it('does not replay the past keys of a key-value store', async () => {
    const codes = shop.keyValue('codes')
    for (const key of ['0000000000', 'past']) await codes.set(key, 1)
    await codes.delete('past')
    await backUpAndDelete()
    await codes.set('0000000000', 2)
    assert.match((await restore()).out, / 0 sequence counters advanced/)
    assert.equal(await codes.get('0000000000'), 1)
  })

  it('raises a sequence counter', async () => {
    await shop.create('/log')
    await shop.decide('/log', { of: 'sequence', counter: 3e9 })
    const last = await shop.create('/log/n-', 1, { mode: 'persistent-sequential' })
    await backUp()
    await coord.close()
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    await restore()
    const next = await coord.create('/shop/log/n-', 2, { mode: 'persistent-sequential' })
    assert.ok(Number(next.slice(-10)) - Number(last.slice(-10)) <= 2 && next > `/shop${last}`, next)
  })

  it('keeps the order and attempts of queue items, and an item that arrives meanwhile', async () => {
    const queue = shop.queue('/mails')
    await queue.put(0)
    await (await queue.take()).release()
    await Promise.all(range(119).map((index) => queue.put(index + 1)))
    await backUpAndDelete()
    whenCopying('/shop/mails/items/i-0000000060', () => queue.put(120))
    await restore()
    for (const index of range(121)) {
      const item = await queue.take()
      assert.deepEqual([item.value, item.attempt], [index, index === 0 ? 2 : 1])
      await item.done()
    }
  })

  it('rejects a reused sequence number, and a queue with a consumer', async () => {
    const queue = shop.queue('/mails')
    await queue.put('old')
    await backUpAndDelete()
    await queue.put('new')
    await assertRejected('/shop', /nothing was restored: \/shop\/mails\/items\/i-0+ has a sequence number/)
    const item = await queue.take()
    await assertRejected('/shop --delete', /\/shop\/mails has live consumers/)
    await item.done()
    await restore()
    assert.equal((await queue.take()).value, 'old')
  })

  it('runs each waiting job once and in order, after an interrupted and a repeated restore', async () => {
    const jobs = shop.jobs<number, void>('mails')
    await Promise.all(range(620).map((index) => jobs.submit(index, { id: `job${999 - index}` })))
    await backUpAndDelete()
    const ran: number[] = []
    await jobs.work((value) => void ran.push(value))
    whenCopying('/shop/jobs/mails/items/job400', () => Promise.reject(new Error('interrupted')))
    assert.match((await attempt('/shop')).error, /incomplete: repeat the command/)
    assert.ok((await namesIn('/jobs/mails/items')).length > 0)
    assert.deepEqual(ran, [])
    await restore()
    await jobs.job('job380').result()
    assert.match((await restore('/shop --delete')).error, /and 615 more will not be rewound/)
    await (await jobs.submit(620)).result()
    assert.deepEqual(ran, range(621))
  })

  it('runs a job that was running again, on the surviving worker and with a higher token', async () => {
    const tokens: bigint[] = []
    const jobs = shop.jobs('mails')
    await jobs.work((_, { token, signal }) => {
      if (tokens.push(token) > 1) return 'sent'
      return new Promise((_resolve, reject) => signal.addEventListener('abort', reject))
    })
    await jobs.submit(1, { id: 'a' })
    await until('the job runs', () => tokens.length === 1)
    await backUpAndDelete()
    await restore()
    assert.equal(await jobs.job('a').result(), 'sent')
    assert.deepEqual([tokens.length, (tokens[1] as bigint) > (tokens[0] as bigint)], [2, true])
  })

  it('keeps the pauses of the backup and of the target', async () => {
    for (const name of ['a', 'b', 'c']) await shop.jobs(name).submit(1)
    await shop.jobs('a').pause()
    await backUpAndDelete()
    await shop.jobs('b').pause()
    await restore('/shop --delete')
    assert.deepEqual(await Promise.all(['a', 'b', 'c'].map((name) => namesIn(`/jobs/${name}`))), [
      ['items', 'paused'],
      ['items', 'paused'],
      ['items'],
    ])
  })

  it('gives a delayed job the time that it had left', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const source = ensemble.coords[0] as Coord<unknown>
    await ensemble.until(source.jobs('later').submit(1, { id: 'a', delayMs: 100_000 }))
    await ensemble.advance(40_000)
    await source.exportSnapshot(folder.at('backup'))
    const { data } = await (await Backup.read(folder.at('backup'), [])).getData('/jobs/later/items/a')
    assert.equal(Math.round(Number(recordIn(data)['delayMs']) / 1000), 60)
  })

  it('rejects a dead letter with durable steps that was set aside', async () => {
    const flows = shop.jobs<boolean>('flows')
    const fail = async (hasSteps: boolean, run: JobRun): Promise<void> => {
      if (hasSteps) await run.step('charge', () => 1)
      throw new Error('status 500')
    }
    const worker = await flows.work(fail, { attempts: 1 })
    worker.on('failed', () => {})
    for (const hasSteps of [true, false]) await assert.rejects((await flows.submit(hasSteps, { id: 'flow' })).result())
    await worker.close()
    await backUpAndDelete()
    await assertRejected('/shop', /\/failed\/flow~\w+ has durable steps/)
  })

  it('rejects a job with durable steps unless it is excluded', async () => {
    const jobs = shop.jobs('flows')
    await (await jobs.submit(1, { id: 'flow' })).send('paid', true)
    await jobs.submit(2, { id: 'plain' })
    await backUpAndDelete()
    await assertRejected('/shop', /\/shop\/jobs\/flows\/items\/flow has durable steps/)
    await restore('/shop --exclude /shop/jobs/flows/items/flow')
    assert.deepEqual(await namesIn('/jobs/flows/items'), ['plain'])
  })

  it('deletes newer nodes with --delete, but no lock, assignment, claim or id', async () => {
    const nextId = () => shop.names('/names').ids({ block: 1 }).next()
    await nextId()
    await shop.create('/price', 1)
    await shop.jobs('known').submit(1, { delayMs: 600_000, id: 'old' })
    await backUp()
    await shop.jobs('known').submit(1, { delayMs: 600_000, id: 'new' })
    await shop.setData('/price', 2)
    for (const path of ['/new/a/b', '/spared']) await shop.create(path, 1, { parents: true })
    const lock = await shop.lock('/new/lock')
    await Promise.all([nextId(), shop.claim('invoice'), shop.runOnce('migration', () => {})])
    await shop.jobs('other').submit(1)
    await new Promise(
      (resolve) =>
        void shop.jobs('other').work((_, { signal }) => {
          resolve(undefined)
          return once(signal, 'abort')
        }),
    )
    const running = await contentAt('/shop/jobs/other/inbox')
    await restore('/shop --delete --exclude /shop/spared')
    assert.deepEqual(
      [await valueAt('/price'), await valueAt('/spared'), await namesIn('/new'), await namesIn('/jobs/known/items')],
      [1, 1, ['lock'], ['old']],
    )
    assert.deepEqual([lock.held, await nextId(), await shop.claim('invoice')], [true, 3, false])
    assert.deepEqual(await contentAt('/shop/jobs/other/inbox'), running)
    await shop.runOnce('migration', () => assert.fail('the migration ran again'))
  })

  it("restores neither a lock nor a topic's message", async () => {
    const { token } = await shop.lock('/locks/a')
    await shop.topic('/news').publish(1)
    await backUpAndDelete()
    assert.match((await restore()).error, /\/shop\/news\/message will be skipped/)
    assert.deepEqual(await namesIn('/'), [])
    assert.ok((await shop.lock('/locks/a')).token > token)
  })

  it('recreates a container that the target deletes during the restore', async () => {
    await shop.create('/box', undefined, { mode: 'container' })
    await shop.create('/box/a', 1)
    const before = await contentAt('/shop')
    await backUpAndDelete()
    const reap = mock.fn(() => shop.delete('/box'))
    whenCopying('/shop/box/a', reap)
    await restore()
    assert.equal(reap.mock.callCount(), 1)
    assert.deepEqual(await contentAt('/shop'), before)
  })

  it("keeps a recipe's parent that gets a value before or after the restore", async () => {
    for (const path of ['/before', '/locked']) await shop.withLock(path, () => shop.setData(path, 1))
    await shop.queue('/after').put(1)
    await backUpAndDelete()
    const lock = await shop.lock('/locked')
    await assertRejected('/shop', /\/shop\/locked would be deleted later.*set PATH ''/)
    await cli('set', '/shop/locked', '')
    await restore()
    assert.deepEqual([lock.held, (await shop.getMode('/after')).mode], [true, 'container'])
    await shop.setData('/after', 1)
    for (const path of ['/before', '/locked', '/after'])
      assert.deepEqual([await valueAt(path), (await shop.getMode(path)).mode], [1, 'persistent'], path)
  })

  it('restores tasks in their order and without their assignments', async () => {
    const tasks = shop.workers('/pictures')
    for (const id of ['c', 'b', 'a']) await tasks.submit(id, { id })
    const hang = mock.fn((_: unknown, { signal }: { signal: AbortSignal }) => once(signal, 'abort').then(() => {}))
    const worker = await tasks.work(hang, { capacity: 1 })
    await until('a task runs', () => hang.mock.callCount() > 0)
    await backUp()
    await shop.delete('/pictures/tasks/k-a')
    await assertRejected('/shop', /\/shop\/pictures has live consumers, workers/)
    await worker.close()
    await restore('/shop/pictures /shop/copy')
    assert.deepEqual(await namesIn('/copy'), ['tasks'])
    const ran: unknown[] = []
    await shop.workers('/copy').work((id) => void ran.push(id), { capacity: 1 })
    await until('all tasks have run', () => ran.length === 3)
    assert.deepEqual(ran, ['c', 'b', 'a'])
  })

  it('restores a protected recipe with the ACLs of its ancestors', async () => {
    await coord.addAuth('digest', 'shop:secret')
    await coord.setAcl('/shop', creatorAllAcl)
    const jobs = coord.namespace('/shop', { recipeAcl: creatorAllAcl }).jobs('pay')
    await jobs.submit(7)
    const state = async () => [await contentAt('/shop/jobs/pay'), (await coord.getAcl('/shop')).acl]
    const before = await state()
    await backUpAndDelete()
    await restore('/shop/jobs/pay')
    assert.deepEqual(await state(), before)
    assert.equal(await new Promise((resolve, reject) => void jobs.work(resolve).catch(reject)), 7)
  })

  it('rejects a target whose mode would lose the value', async () => {
    for (const path of ['/a', '/b']) await shop.create(path, 1)
    await backUpAndDelete()
    await coord.create('/shop/a', 2, { mode: 'ephemeral', parents: true })
    await shop.create('/b', 2, { mode: 'persistent-ttl', ttlMs: 600_000 })
    await shop.create('/b/child')
    await assertRejected('/shop', /\/shop\/a would overwrite an ephemeral node.*\/shop\/b would be deleted later/)
  })

  it('rejects the backup of an ensemble with higher fencing tokens', async () => {
    await using younger = await joinEnsemble()
    await younger.exportSnapshot(folder.at('backup'))
    await assertRejected('/', /fencing tokens would decrease/)
  })

  it('rejects invalid arguments and damaged files before the first write', async () => {
    await shop.jobs('mails').submit(1)
    await backUpAndDelete()
    await assertRejected('', /\/ restores the whole tree/)
    await assertRejected('shop', /path/)
    await assertRejected('/shpo', /the backup has no node \/shpo/)
    await assertRejected('/shop /zookeeper/shop', /is never restored/)
    await assertRejected('/shop/jobs/mails/items', /restore \/shop\/jobs\/mails instead/)
    await assertRejected('/shop --exclude /jobs', /is not below \/shop/)
    await assertRejected('/shop --exclude /shop/jbos', /matches no node/)
    await assertRejected('/shop --auth a:b', /only to ZooKeeper/)
    const bytes = readFileSync(folder.at('backup'))
    for (const damaged of [bytes.subarray(0, -1), bytes.with(-1, ~(bytes.at(-1) as number)), '']) {
      writeFileSync(folder.at('backup'), damaged)
      await assertRejected('/', /damaged/)
    }
  })
})
