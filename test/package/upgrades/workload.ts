/**
 * Recipes that are added to each example of a rehearsal. They follow the manual of the last release, and run unchanged
 * on both releases. Some run all the time, and the test fills and empties the others through `commands`.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Coord, type CoordError, CREATOR_ALL_ACL, type JoinOptions, joinEnsemble } from 'embedded-coord'
import { Ledger } from './ledger.ts'

const ledger = new Ledger(`${process.env['FOLDER']}/ledger`)
const promised = (...ids: string[]): void => {
  for (const id of ids) ledger.note({ type: 'promised', id })
}
const happened = (id: string): void => ledger.note({ type: 'happened', id })
const failed = (error: unknown): void => ledger.note({ type: 'failed', error: String((error as Error).stack) })

const stopping = new AbortController()
const loops: Promise<unknown>[] = []
const workers: { close(): Promise<void> }[] = []
const graceMs = 60_000
const pauseMs = 500
const day = 86_400_000

async function stopLoad(): Promise<void> {
  stopping.abort()
  await Promise.all(loops)
}

/**
 * Lets the running work finish before the example calls `close()`, whose time limit would otherwise interrupt a job on a
 * slow machine. No job then has a cause to run twice.
 */
export async function stopWorkload(): Promise<void> {
  await stopLoad()
  await Promise.all(workers.splice(0).map((worker) => worker.close()))
}

export async function joinWithWorkload(options: JoinOptions): Promise<Coord<unknown>> {
  const coord = (await joinEnsemble(options)) as Coord<unknown>
  process.once('exit', (code) => ledger.note({ type: 'exited', code }))
  // An example may start further processes, which must not outlive the test. The call throws once the test is gone.
  setInterval(() => process.kill(Number(process.env['TEST_PID']), 0), 1000).unref()
  start(coord).catch(failed)
  return coord
}

function repeat(name: string, action: (id: string) => Promise<unknown>): void {
  const loop = async (): Promise<void> => {
    for (let count = 0; !stopping.signal.aborted; count += 1) {
      await action(`${name}-${process.pid}-${count}`).catch(failed)
      await sleep(pauseMs)
    }
  }
  loops.push(loop())
}

async function start(coord: Coord<unknown>): Promise<void> {
  await coord.ready()
  await coord.addAuth('digest', 'payroll:a password')
  const open = coord.namespace<unknown>('/', { valueEncoding: 'json' })
  await open.runOnce('protect', async () => {
    for (const path of ['/payroll', '/ledger']) await open.create(path, undefined, { acl: CREATOR_ALL_ACL })
  })
  const payroll = open.namespace('/payroll', { recipeAcl: CREATOR_ALL_ACL })
  /** The last release leaves the recipes below this node open. */
  const entries = open.namespace('/ledger').queue<string>('/entries')
  const payments = payroll.jobs<string, void>('payments')
  const orders = open.jobs<string, void>('rehearsed-orders')
  const refunds = payroll.jobs<string, void>('refunds')
  const keys = payroll.keyValue<string>('keys')

  const paying = await payments.work(happened, { capacity: 4, graceMs })
  const ordering = await orders.work(
    async (id, run) => {
      await run.step('charge', () => happened(`${id} charge`))
      if (id.startsWith('stored')) assert.equal(await run.waitFor('approval'), id)
      await run.child('payment', payments, `${id} payment`)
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
    ledger.note({ type: 'taken', lock: 'the singleton' })
    signal.addEventListener('abort', () => ledger.note({ type: 'released', lock: 'the singleton' }))
  })

  const order = async (id: string): Promise<void> => {
    await orders.submit(id, { id, idKeptMs: day })
    promised(`${id} charge`, `${id} payment`, `${id} survey`)
  }
  repeat('order', (id) => order(id).then(() => sleep(pauseMs)))
  repeat('payment', (id) => payments.submit(id).then(() => promised(id)))
  repeat('lock', (id) =>
    payroll.withLock('/lock', async (lock) => {
      ledger.note({ type: 'taken', lock: 'the lock' })
      await payroll.multi([{ type: 'create', path: `/${id}`, data: id }], { ifHeld: lock })
      promised(id)
      ledger.note({ type: 'released', lock: 'the lock' })
    }),
  )

  const idsOf = (stock: string): string[] => Array.from({ length: 5 }, (_, index) => `stored-${stock}-${index}`)
  const commands: Readonly<Record<string, (argument: string) => unknown>> = {
    /** Stores a paused backlog, suspended workflows, dead letters, kept ids, keys and queue items. */
    fill: async (stock) => {
      const backlog = payroll.jobs<string, void>(stock)
      await backlog.pause()
      for (const [index, id] of idsOf(stock).entries()) {
        await backlog.submit(`${id} backlog`, { group: `customer-${index % 2}`, priority: index })
        await order(id)
        await assert.rejects((await refunds.submit(id, { id })).result(), { code: 'COORD_JOB_FAILED' })
        await (await payments.submit(`${id} kept`, { id, idKeptMs: day })).result()
        await keys.set(id, id, { ttlMs: day })
        await entries.put(`${id} entry`)
        promised(`${id} backlog`, `${id} check`, `${id} refund`, `${id} entry`)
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
    /** Reports the stored nodes and queue items as effects. */
    audit: async () => {
      await coord.sync()
      for (const name of (await payroll.getChildren('/')).children) if (name.startsWith('lock-')) happened(name)
      while ((await entries.size()) > 0) {
        const item = await entries.take()
        happened(item.value)
        await item.done()
      }
    },
    /** The paths that a session without credentials may list. */
    exposed: async () => {
      await using stranger = await coord.openSession()
      const paths = ['/payroll', '/payroll/jobs/refunds', '/ledger', '/ledger/entries']
      const mayList = (path: string): Promise<boolean> =>
        stranger.getChildren(path).then(
          () => true,
          (error: CoordError) => (error.code === 'COORD_NO_AUTH' ? false : Promise.reject(error)),
        )
      const answers = await Promise.all(paths.map(mayList))
      return paths.filter((_, index) => answers[index])
    },
    level: () => coord.session.level,
    canStop: () => coord.canStop(),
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
