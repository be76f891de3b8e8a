/** Tests the recipes on a ZooKeeper server without optional features, and with the setting that the manual gives. */
import assert from 'node:assert/strict'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import type { Client } from '../../../lib/coord/client.ts'
import { setWarningHandler } from '../../../lib/index.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { until } from '../../support/until.ts'
import { longSessionMs, startZooKeeper, type ZooKeeperServer } from './server.ts'

const page = 'docs/guides/zookeeper.md'
const setting = /extendedTypesEnabled/
const wait = { timeoutMs: 30_000 }
const bounce = (): Promise<never> => Promise.reject(new Error('bounced'))

describe('the recipes on Apache ZooKeeper', () => {
  let server: ZooKeeperServer
  let client: Client<unknown>
  let runs = 0
  let warnings: string[] = []

  function useServer(properties: () => string[]): void {
    before(async () => {
      server = await startZooKeeper({ properties: properties(), sessionTimeoutMaxMs: longSessionMs })
      client = await connectZooKeeper(`127.0.0.1:${server.port}`, {
        valueEncoding: 'json',
        sessionTimeoutMs: longSessionMs,
      })
    })
    beforeEach(() => {
      runs = 0
      warnings = []
      setWarningHandler(({ message, detail }) => warnings.push(`${message} ${detail}`))
    })
    after(async () => {
      await client.close()
      await server.stop()
      setWarningHandler(undefined)
    })
  }

  const callsWithTtl: Readonly<Record<string, () => Promise<unknown>>> = {
    create: () => client.create('/ttl/a', 1, { mode: 'persistent-ttl', ttlMs: 60_000, parents: true }),
    claim: () => client.claim('invoice'),
    tryTake: () => client.rateLimit('api', { limit: 5, perMs: 1000 }).tryTake('ann'),
    take: () => client.rateLimit('api', { limit: 5, perMs: 1000 }).take('bob', wait),
    runOnce: () => client.runOnce('migration', () => runs++, { keptMs: 600_000 }),
    submit: () => client.jobs('idle').submit(1, { id: 'a', idKeptMs: 60_000 }),
    cancel: async () => (await client.jobs('idle').submit(1)).cancel(),
  }

  describe('with default settings', () => {
    useServer(() => [])

    it('run the example of the manual', async () => {
      const printed: string[] = []
      const code = snippetOf(page, 'Running on Apache ZooKeeper').replaceAll(/[\d.]+:2181/g, `127.0.0.1:${server.port}`)
      await runSnippet(code, { console: { log: (line: string) => printed.push(line) } })
      assert.deepEqual(printed, ['this process holds the lock'])
    })

    for (const [name, call] of Object.entries(callsWithTtl))
      it(`reject ${name} with the name of the setting, without a warning or a run`, async () => {
        await assert.rejects(call(), { code: 'COORD_UNIMPLEMENTED', message: setting })
        assert.deepEqual([runs, warnings.filter((message) => setting.test(message))], [0, []])
      })

    it('keep a failed job as a dead letter, which can be retried and cancelled', async () => {
      const jobs = client.jobs('failing')
      await using worker = await jobs.work(bounce, { attempts: 1 })
      worker.on('failed', () => {})
      const job = await jobs.submit(1)
      await assert.rejects(job.result(wait), { code: 'COORD_JOB_FAILED' })
      await job.retry()
      await assert.rejects(job.result(wait), { code: 'COORD_JOB_FAILED' })
      await job.cancel()
      assert.equal((await jobs.counts()).failed, 0)
    })

    it('keep the dead letters of two jobs with one id', async () => {
      const jobs = client.jobs('invoices')
      await using worker = await jobs.work(bounce, { attempts: 1 })
      worker.on('failed', () => {})
      for (const month of ['March', 'April'])
        await assert.rejects((await jobs.submit(month, { id: 'ann' })).result(wait), { code: 'COORD_JOB_FAILED' })
      assert.deepEqual(
        (await jobs.list('failed')).map(({ value }) => value),
        ['April', 'March'],
      )
    })

    it('warn if the server rejects a dead letter for another reason', async () => {
      const jobs = client.jobs('protected')
      await jobs.submit(1)
      await client.create('/jobs/protected/failed', undefined, {
        acl: [{ scheme: 'world', id: 'anyone', permissions: 'r' }],
      })
      await using _worker = await jobs.work(bounce, { attempts: 1 })
      await until('the worker warns', () => warnings.some((text) => /failed to save a job outcome/.test(text)))
    })

    it('run a job once, and explain the missing result to the worker and the submitter', async () => {
      const jobs = client.jobs('mails')
      await using _worker = await jobs.work(() => runs++)
      await assert.rejects((await jobs.submit(1)).result(wait), { code: 'COORD_NO_NODE', message: setting })
      assert.equal(runs, 1)
      assert.match(warnings.join(), setting)
    })

    it('run schedules, and runOnce without keptMs', async () => {
      assert.deepEqual([await client.runOnce('a', () => {}), await client.runOnce('a', () => {})], [true, false])
      await using _schedule = client.schedule('report', { everyMs: 1000 }, () => void runs++)
      await until('the schedule fires twice', () => runs >= 2)
    })

    it('run repeating jobs', async () => {
      await using _worker = await client.jobs('reports').work(() => runs++)
      await using _schedule = client.jobs('reports').schedule('nightly', { everyMs: 1000 }, 1)
      await until('the job runs twice', () => runs >= 2)
    })
  })

  describe('with the setting from the manual', () => {
    useServer(() => [snippetOf(page, 'Enabling TTL nodes').trim()])

    it('accept every call that needs TTL nodes', async () => {
      for (const call of Object.values(callsWithTtl)) await call()
      assert.deepEqual([await callsWithTtl['runOnce']?.(), runs], [false, 1])
      await using _worker = await client.jobs('mails').work(() => 'sent')
      assert.equal(await (await client.jobs('mails').submit(1)).result(wait), 'sent')
    })
  })
})
