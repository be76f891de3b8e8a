/**
 * Recipes that are added to each example of a rehearsal. They follow the manual of the last release, and run unchanged
 * on both releases. Those of load.ts run all the time, and the test fills and empties the others through `commands`.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Coord, type CoordError, CREATOR_ALL_ACL, type JoinOptions, joinEnsemble } from 'embedded-coord'
import {
  failed,
  happened,
  ledger,
  promised,
  repeat,
  stopLoad,
  unless,
  useChannel,
  useLocks,
  useQueue,
  useViews,
} from './load.ts'
import { aclOfTenant, tenantCount } from './tenants.ts'

const workers: { close(): Promise<void> }[] = []
const graceMs = 60_000
const day = 86_400_000

/**
 * Lets the running work finish before the example calls `close()`, whose time limit would otherwise interrupt a job on a
 * slow machine. No job then has a cause to run twice.
 */
export async function stopWorkload(): Promise<void> {
  await stopLoad()
  await Promise.all(workers.splice(0).map((worker) => worker.close()))
}

/** `changes` replace the example's own `options`. */
export async function joinWithWorkload(changes: JoinOptions, options: JoinOptions): Promise<Coord<unknown>> {
  const coord = (await joinEnsemble({ ...options, ...changes })) as Coord<unknown>
  process.once('exit', (code) => ledger.note({ type: 'exited', code }))
  // An example may start further processes, which must not outlive the test. The call throws once the test is gone.
  setInterval(() => process.kill(Number(process.env['TEST_PID']), 0), 1000).unref()
  start(coord).catch(failed)
  return coord
}

async function start(coord: Coord<unknown>): Promise<void> {
  await coord.ready()
  await coord.addAuth('digest', 'payroll:a password')
  const open = coord.namespace<unknown>('/', { valueEncoding: 'json' })
  await open.runOnce('protect', async () => {
    for (const path of ['/payroll', '/ledger']) await open.create(path, undefined, { acl: CREATOR_ALL_ACL })
    await open.create('/ledger/turns', 0, { acl: CREATOR_ALL_ACL })
  })
  const payroll = open.namespace('/payroll', { recipeAcl: CREATOR_ALL_ACL })
  /** Its recipes inherit the ACL, whereas those of `payroll` have their own. */
  const inheriting = open.namespace('/ledger')
  const entries = inheriting.queue<string>('/entries')
  /** A long queue, which rejects items once the budget is 90% full. */
  const scans = inheriting.queue<{ id: string; image: string }>('/scans')
  const payments = payroll.jobs<string, string>('payments')
  const orders = open.jobs<string, void>('rehearsed-orders')
  const refunds = payroll.jobs<string, void>('refunds')
  const keys = payroll.keyValue<string>('keys')

  const pay = (id: string): string => {
    happened(id)
    return `receipt for ${id}`
  }
  const paying = await payments.work(pay, { capacity: 4, graceMs })
  const ordering = await orders.work(
    async (id, run) => {
      await run.step('charge', () => happened(`${id} charge`))
      if (id.startsWith('stored')) assert.equal(await run.waitFor('approval'), id)
      assert.equal(await run.child('payment', payments, `${id} payment`), `receipt for ${id} payment`)
      await run.sleep('before the survey', 500)
      await run.step('survey', () => happened(`${id} survey`))
    },
    { capacity: 4, graceMs },
  )
  const refunding = await refunds.work(
    async (id, run) => {
      await run.step('check', () => happened(`${id} check`))
      await run.step('refund', async () => {
        if ((await keys.get(`repaired ${id}`)) === undefined) throw new Error('the bank is closed')
        happened(`${id} refund`)
      })
    },
    { attempts: 1, graceMs },
  )
  refunding.on('failed', () => {})
  workers.push(paying, ordering, refunding)
  open.singleton('auditor', ({ signal }) => {
    ledger.note({ type: 'taken', lock: 'the singleton', permits: 1 })
    signal.addEventListener('abort', () => ledger.note({ type: 'released', lock: 'the singleton', permits: 1 }))
  })

  const effectsOfOrder = (id: string): string[] => [`${id} charge`, `${id} payment`, `${id} survey`]
  repeat('order', async (id) => {
    const job = await orders.submit(id)
    promised(...effectsOfOrder(id))
    await job.result()
  })
  repeat('payment', async (id) => {
    const job = await payments.submit(id)
    promised(id)
    assert.equal(await job.result(), `receipt for ${id}`)
  })
  useLocks(inheriting)
  useQueue(inheriting)
  useChannel(inheriting)
  const views = await useViews(open, inheriting)

  let scanCount = 0
  /** Resolves with whether the long queue has accepted an item of this size. */
  const scan = async (bytes: number): Promise<boolean> => {
    const id = `scan-${process.pid}-${scanCount++}`
    const accepted = (): boolean => {
      promised(id)
      return true
    }
    return (await scans.put({ id, image: 'x'.repeat(bytes) }).then(accepted, unless('COORD_QUOTA_EXCEEDED'))) ?? false
  }

  const idsOf = (stock: string): string[] => Array.from({ length: 5 }, (_, index) => `stored-${stock}-${index}`)
  const commands: Readonly<Record<string, (argument: string) => unknown>> = {
    addTenants: async () => {
      for (let first = 0; first < tenantCount; first += 100) {
        const numbers = Array.from({ length: 100 }, (_, index) => first + index)
        await payroll.multi(
          numbers.map((one) => ({ type: 'create', path: `/tenant-${one}`, data: one, acl: aclOfTenant(one) })),
        )
      }
    },
    /** Stores scans until the budget rejects them. */
    fillBudget: async () => {
      while (await scan(128 * 1024));
    },
    scan: () => scan(0),
    /** Stores a paused backlog, suspended workflows, dead letters, kept ids, keys and queue items. */
    fill: async (stock) => {
      const backlog = payroll.jobs<string, void>(stock)
      await backlog.pause()
      for (const [index, id] of idsOf(stock).entries()) {
        await backlog.submit(`${id} backlog`, { group: `customer-${index % 2}`, priority: index })
        await orders.submit(id, { id, idKeptMs: day })
        await assert.rejects((await refunds.submit(id, { id })).result(), { code: 'COORD_JOB_FAILED' })
        await (await payments.submit(`${id} kept`, { id, idKeptMs: day })).result()
        await keys.set(id, id, { ttlMs: day })
        await entries.put(`${id} entry`)
        promised(...effectsOfOrder(id), `${id} backlog`, `${id} kept`, `${id} check`, `${id} refund`, `${id} entry`)
      }
    },
    /** Completes the work that `fill` has stored. */
    empty: async (stock) => {
      const backlog = payroll.jobs<string, void>(stock)
      await using _ = await backlog.work(happened)
      assert.equal((await backlog.counts()).waiting, idsOf(stock).length)
      await backlog.resume()
      for (const id of idsOf(stock)) {
        assert.equal(await orders.job(id).send('approval', id), true)
        await keys.set(`repaired ${id}`, '')
        await refunds.job(id).retry()
        assert.equal((await payments.submit(`${id} kept`, { id, idKeptMs: day })).isNew, false)
        assert.equal(await keys.get(id), id)
      }
      for (let counts = await backlog.counts(); counts.waiting + counts.running > 0; counts = await backlog.counts())
        await sleep(50)
    },
    /** Reports the turns and the stored queue items as effects, and checks the tenants' documents. */
    audit: async () => {
      await coord.sync()
      const { data: turns = 0 } = await inheriting.getData<number>('/turns')
      for (let turn = 1; turn <= turns; turn += 1) happened(`turn ${turn}`)
      for (const queue of [entries, scans, inheriting.queue<string>('/letters')])
        while ((await queue.size()) > 0) {
          const item = await queue.take()
          happened(typeof item.value === 'string' ? item.value : item.value.id)
          await item.done()
        }
      for (let number = 0; number < tenantCount; number += 1) {
        const path = `/tenant-${number}`
        const [{ data }, { acl }] = await Promise.all([payroll.getData(path), payroll.getAcl(path)])
        assert.deepEqual({ data, acl }, { data: number, acl: aclOfTenant(number) })
      }
    },
    /** The paths that a session without credentials may list. */
    exposed: async () => {
      await using stranger = await coord.openSession()
      const inherited = ['entries', 'scans', 'lock', 'letters', 'channel', 'announcements', 'crew']
      const paths = ['/payroll', '/payroll/jobs/refunds', '/ledger', ...inherited.map((name) => `/ledger/${name}`)]
      const mayList = (path: string): Promise<boolean> =>
        stranger.getChildren(path).then(
          () => true,
          (error: CoordError) =>
            ['COORD_NO_AUTH', 'COORD_NO_NODE'].includes(error.code) ? false : Promise.reject(error),
        )
      const answers = await Promise.all(paths.map(mayList))
      return paths.filter((_, index) => answers[index])
    },
    level: () => coord.session.level,
    reserveStop: () => coord.reserveStop(),
    views,
    stopLoad,
    stopWorkload,
  }
  const server = createServer((request, response) => {
    const [, name = '', argument = ''] = request.url?.split('/') ?? []
    response.setHeader('connection', 'close')
    Promise.resolve(commands[name]?.(argument)).then(
      (result) => response.end(JSON.stringify(result ?? null)),
      (error: Error) => response.writeHead(500).end(error.stack),
    )
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  ledger.note({ type: 'started', port: (server.address() as AddressInfo).port })
}
