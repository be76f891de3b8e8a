/** The `embedded-coord jobs` command, and the job metrics. */
import assert from 'node:assert/strict'
import { serveClients } from '../../../adapters/clients/index.ts'
import { observe } from '../../../adapters/metrics/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { JobsView } from '../../../lib/operator/job-lists.ts'
import { until } from '../sockets/fixture.ts'
import { runCli } from './run-cli.ts'

describe('embedded-coord jobs', () => {
  let coord: Coord<unknown>

  beforeEach(async () => {
    coord = await joinEnsemble({
      name: 'one',
      listen: { port: 0 },
      storage: 'memory',
      secret: 's',
      valueEncoding: 'json',
    })
  })

  afterEach(() => coord.close())

  async function cli(words: readonly string[], environment: NodeJS.ProcessEnv = {}) {
    const known = { COORD_PEERS: coord.member.address, COORD_SECRET: 's', ...environment }
    return runCli(words, known)
  }

  const json = async <T>(...words: readonly string[]): Promise<T> =>
    JSON.parse((await cli([...words, '--json'])).out) as T

  /** Creates two failed jobs and one waiting job in the `mails` queue. */
  async function fail(): Promise<readonly string[]> {
    const mails = coord.jobs('mails')
    const worker = await mails.work((_, run) => {
      run.retryInMs = Number.POSITIVE_INFINITY
      throw new Error('no such mailbox')
    })
    worker.on('failed', () => {})
    const jobs = await Promise.all([mails.submit('ann'), mails.submit('bob')])
    for (const job of jobs) await assert.rejects(job.result(), { code: 'COORD_JOB_FAILED' })
    await worker.close()
    await mails.submit('cid')
    return jobs.map(({ id }) => id)
  }

  it('shows the job counts and the errors of failed jobs', async () => {
    assert.match((await cli(['jobs'])).error, /there are no jobs/)
    const [first = ''] = await fail()
    await coord.namespace('/shop').jobs('reports').submit(1)
    const { out, error } = await cli(['jobs'])
    assert.match(out, /^JOBS .*OLDEST\nmails +1 +0 +2 +0 +\d.*\n\/shop\/jobs\/reports +1 +0 +0 +0 /)
    assert.match(error, /mails: \d+ jobs? (is|are) waiting, but there are no workers/)
    const { waiting, failed, failures } = await json<JobsView>('jobs', 'mails')
    assert.deepEqual([waiting, failed, failures.length], [1, 2, 2])
    assert.match(
      (await cli(['jobs', 'mails'])).out,
      new RegExp(`${first} +1 +one \\(pid ${process.pid}\\) +Error: no such mailbox`),
    )
    assert.match((await cli(['jobs', 'males'])).error, /no job queue "males"/)
    assert.match((await cli(['jobs', 'mails', 'stop'])).error, /no job stop of mails/)
  })

  for (const valueEncoding of ['json', 'cbor'] as const)
    it(`shows the steps of a suspended job, and resumes the job by sending an event (${valueEncoding} encoding)`, async () => {
      await coord.close()
      coord = await joinEnsemble({ name: 'one', listen: { port: 0 }, storage: 'memory', secret: 's', valueEncoding })
      const orders = coord.jobs('orders')
      await orders.work(async (_, run) => {
        await run.step('charge', () => 1)
        return run.waitFor('approval')
      })
      const job = await orders.submit({ total: 5 }, { id: 'x' })
      await until(
        'the job is suspended',
        async () => (await job.steps()).length === 2 && (await orders.counts()).running === 0,
      )
      const { out } = await cli(['jobs', 'orders', 'x'])
      assert.match(out, /^state: +waiting: it is suspended, waiting for approval\n/)
      assert.match(out, /charge +step +done *\n.*approval +event +waiting/)
      const { oldestAt, waits } = await json<JobsView>('jobs', 'orders')
      assert.deepEqual([oldestAt, waits[0]?.isIndefinite], [undefined, true])
      assert.match((await cli(['jobs', 'orders', 'send', 'x', 'approval', 'yes'])).error, /must be JSON/)
      await cli(['jobs', 'orders', 'send', 'x', 'approval', '{"by":"ann"}', '--reason', 'ticket 7'])
      assert.deepEqual(await job.result(), { by: 'ann' })
      assert.match((await cli(['history'])).out, /ticket 7/)
      const late = await cli(['jobs', 'orders', 'send', 'x', 'approval'])
      assert.match(late.out + late.error, /job x is done/)
    })

  it('finds a job by searching its payload, and shows its payload, errors and timestamps', async () => {
    const [, second = ''] = await fail()
    const { out } = await cli(['jobs', 'mails', '--search', 'bob'])
    assert.match(out, new RegExp(`${second} +1 +one \\(pid ${process.pid}\\) +Error: no such mailbox +20.*Z +"bob"\n$`))
    assert.match((await cli(['jobs', 'mails', '--from', '1'])).out, /"ann"\n$/)
    assert.match((await cli(['jobs', 'mails'])).out, /\n2 × +20.*Z +20.*Z +Error: no such mailbox\n/)
    const job = await cli(['jobs', 'mails', second])
    assert.match(
      job.out,
      /^state: +failed 20.*Z, after 1 failure\nsubmitted: 20[\s\S]*no such mailbox\n\nSTACK\nError: [\s\S]*\n\nVALUE\n"bob"\n$/,
    )
    const [waiting] = (await json<JobsView>('jobs', 'mails')).waits
    assert.match((await cli(['jobs', 'mails', waiting?.id ?? ''])).out, /^state: +waiting: the queue has no workers/)
  })

  it('retries only the failed jobs that match the filter flags', async () => {
    await fail()
    const retry = async (...flags: readonly string[]): Promise<string> => {
      const { out, error } = await cli(['jobs', 'mails', 'retry', ...flags])
      return out + error
    }
    assert.match(await retry('--error', 'timeout'), /resubmitted: 0/)
    assert.match(await retry('--until', '1h'), /resubmitted: 0/)
    assert.match(await retry('--since', '1h', '--until', '2h'), /is later than --until/)
    const today = new Date().toISOString().slice(0, 10)
    assert.match(await retry('--search', 'ann', '--since', '1h', '--until', today), /resubmitted: 1/)
    assert.match(await retry('--since', new Date().toISOString().slice(0, 10), '--error', 'NO SUCH'), /resubmitted: 1/)
    for (const wrong of [
      ['--since', 'soon'],
      ['--error', ''],
      ['x', '--error', 'x'],
    ])
      assert.equal((await cli(['jobs', 'mails', 'retry', ...wrong])).code, 64)
    assert.equal((await cli(['jobs', 'mails', 'pause', '--error', 'x'])).code, 64)
  })

  it('retries and cancels jobs, and pauses and resumes a queue', async () => {
    const [first = '', second = ''] = await fail()
    assert.match((await cli(['jobs', 'mails', 'cancel', first])).out, /cancelled: 1/)
    assert.match((await cli(['jobs', 'mails', 'cancel', first])).error, /no job/)
    assert.match((await cli(['jobs', 'mails', 'pause', '--reason', 'the mail server moves'])).out, /to resume, run/)
    assert.match((await cli(['jobs', 'mails', 'retry'])).out, /resubmitted: 1/)
    assert.match((await cli(['jobs', 'mails'])).error, /paused by operator .*: the mail server moves/)
    const begun: unknown[] = []
    await using _ = await coord.jobs('mails').work((mail) => begun.push(mail))
    assert.equal((await coord.jobs('mails').job(second).status())?.state, 'waiting')
    assert.equal((await cli(['jobs', 'mails', 'resume'])).code, 0)
    await coord.jobs('mails').job(second).result()
    assert.ok(begun.includes('bob'))
  })

  it('lists running jobs with their workers and durations', async () => {
    const ends: (() => void)[] = []
    const work = (): Promise<void> => new Promise((resolve) => ends.push(resolve))
    await using _ = await coord.jobs('exports').work(work)
    await using __ = await coord.jobs('imports').work(work)
    const running = (count: number): Promise<true> => until(`${count} run`, () => ends.length === count)
    const first = await coord.jobs('exports').submit('a')
    await running(1)
    const second = await coord.jobs('imports').submit('b')
    await running(2)
    const where = `+\\S+ m?s +1 +one \\(pid ${process.pid}\\)`
    const rows = [`exports ${first.id} ${where}`, `imports ${second.id} ${where}`]
    assert.match((await cli(['jobs'])).out, new RegExp(`\\nRUNNING .*\\n${rows.join('\\n')}\\n$`))
    for (const end of ends) end()
  })

  it('keeps listing a cancelled job until its handler returns', async () => {
    const reports = coord.jobs('reports')
    let end = (): void => {}
    await using _ = await reports.work(() => new Promise<void>((resolve) => (end = resolve)))
    const job = await reports.submit('may')
    const state = async (): Promise<string | undefined> => (await json<JobsView>('jobs', 'reports')).runs[0]?.state
    await until('it runs', async () => (await state()) === 'running')
    assert.equal((await cli(['jobs', 'reports', 'cancel', job.id])).code, 0)
    assert.equal(await state(), 'cancelled')
    assert.match((await cli(['jobs', 'reports'])).out, new RegExp(`${job.id} .* cancelled, but its handler`))
    end()
    await until('it is gone', async () => (await state()) === undefined)
  })

  it('works over a client connection with --url', async () => {
    await fail()
    const server = await serveClients(coord, { port: 0, authenticate: () => ({ root: '/', access: 'write' }) })
    const url = server.address
    const { out } = await cli(['jobs', '--url', url], { COORD_PEERS: undefined })
    const named = await cli(['jobs', 'mails', '--url', url], { COORD_PEERS: undefined })
    assert.match(named.out, /"ann"/)
    const retry = await cli(['jobs', 'mails', 'retry', '--reason', 'x', '--url', url], { COORD_PEERS: undefined })
    assert.match(retry.error, /--reason cannot be used with --url/)
    await server.close()
    assert.match(out, /mails +1 +0 +2/)
  })

  for (const [limit, count, pathOf] of [
    // The search also visits the root.
    ['parents', 499, (index: number) => `/app/${index}/leaf`],
    ['children', 1000, (index: number) => `/app/${index}`],
  ] as const)
    it(`says with --url that its search was cut off, only above the limit of ${limit}`, async () => {
      await using server = await serveClients(coord, { port: 0, authenticate: () => ({ root: '/app' }) })
      const list = () => cli(['jobs', '--json', '--url', server.address], { COORD_PEERS: undefined })
      const create = (index: number) => coord.create(pathOf(index), undefined, { parents: true })
      await Promise.all(Array.from({ length: count }, (_, index) => create(index)))
      assert.equal((await list()).error, '')
      await create(count)
      const { code, out, error } = await list()
      assert.deepEqual([code, JSON.parse(out)], [0, []])
      assert.match(error, /^the search was cut off.*\n?$/)
    })

  it('exports metrics for job counts, worker counts and the age of the oldest job', async () => {
    const registered = new Map<string, { get(): Promise<{ values: { value: number; labels: object }[] }> }>()
    const registry = {
      registerMetric: (metric: never) => registered.set((metric as { name: string }).name, metric),
      getSingleMetric: (name: string) => registered.get(name),
    }
    observe(coord, registry)
    await fail()
    const valuesOf = async (name: string) => (await registered.get(`embedded_coord_${name}`)?.get())?.values ?? []
    const labels = { member: 'one', jobs: 'mails' }
    assert.deepEqual(await valuesOf('jobs'), [
      { value: 1, labels: { ...labels, state: 'waiting' } },
      { value: 0, labels: { ...labels, state: 'running' } },
      { value: 2, labels: { ...labels, state: 'failed' } },
    ])
    assert.deepEqual(await valuesOf('jobs_workers'), [{ value: 0, labels }])
    const [oldest] = await valuesOf('jobs_oldest_seconds')
    assert.ok((oldest?.value ?? -1) > 0 && (oldest?.value ?? 99) < 60)
  })

  for (const route of ['--peers', '--url'])
    it(`lists, limits, pauses, retries and cancels one group, with ${route}`, async () => {
      await using server = await serveClients(coord, { port: 0 })
      const run = async (...words: readonly string[]): Promise<string> => {
        const { code, out, error } = await (route === '--url'
          ? cli(['jobs', 'hooks', ...words, '--url', server.address], { COORD_PEERS: undefined })
          : cli(['jobs', 'hooks', ...words]))
        return `${code} ${out}${error}`
      }
      const hooks = coord.jobs('hooks')
      const worker = await hooks.work(() => Promise.reject(new Error('status 500')), { attempts: 1 })
      worker.on('failed', () => {})
      for (const group of ['shop', 'bank'])
        for (const id of [`${group}-1`, `${group}-2`]) await hooks.submit(1, { id, group, orderKey: 'a' })
      await until('both groups are blocked', async () => (await hooks.counts()).failed === 2)
      const listed = await run('--group', 'shop')
      assert.match(listed, /shop-2 .*it waits for job shop-1, which has the same orderKey/)
      assert.doesNotMatch(listed, /bank/)
      assert.match(await run('limit', '--rate-per-group', '10/s', '--size-max-per-group', '5'), /^0 /)
      assert.match(await run('limit', '--size-max-per-group', 'none'), /^0 hooks now has ratePerGroup 10 per 1 s\n$/)
      assert.match(await run('limit', '--group', 'shop', '--rate', '100/5m'), /^0 /)
      assert.deepEqual(await hooks.group('shop').limits(), { rate: { limit: 100, perMs: 300_000 } })
      assert.match(
        await run('pause', '--group', 'shop', '--reason', 'outage'),
        /^0 paused the group shop.*resume --group shop/,
      )
      assert.match(await run('pause', '--group', 'shop'), /^0 .*already paused/)
      assert.match(await run(), /hooks: 1 group is paused: \S+ \(paused by /)
      assert.match(await run('retry', '--group', 'shop', '--error', 'unrelated'), /^0 resubmitted: 0/)
      assert.match(await run('retry', '--group', 'shop'), /^0 resubmitted: 1/)
      assert.match(await run('shop-1'), /waiting: its group shop is paused/)
      assert.match(
        await run('--groups'),
        /bank +1 +0 +1 +later jobs wait for the failed job bank-1.*\nshop +2 +0 +0 +rate 100 per 300 s +paused.*outage/,
      )
      assert.match(await run('cancel', '--group', 'bnak'), /^3 /)
      for (const words of [['cancel'], ['limit'], ['limit', '--rate', '10'], ['pause', '--group', '']])
        assert.match(await run(...words), /^64 /, words.join(' '))
      assert.match(await run('cancel', '--group', 'bank'), /^0 cancelled: 2/)
      assert.deepEqual(await hooks.counts(), { waiting: 2, running: 0, failed: 0 })
      assert.match(await run('resume', '--group', 'shop'), /^0 resumed/)
    })

  it('shows a job as ended while only its id is kept', async () => {
    const hooks = coord.jobs('hooks')
    await hooks.work(() => {})
    const job = await hooks.submit(1, { id: 'event', idKeptMs: 3_600_000, keptMs: 1 })
    await until('its result has expired', async () => (await job.status()) === undefined)
    assert.match((await cli(['jobs', 'hooks', 'event'])).out, /^state: +ended/)
    assert.equal((await cli(['jobs', 'hooks', 'cancel', 'event'])).code, 1)
    assert.equal((await cli(['jobs', 'hooks', 'other'])).code, 3)
  })
})
