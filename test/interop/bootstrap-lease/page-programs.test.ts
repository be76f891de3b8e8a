/** Runs the manual's programs and SQL for leases and the PostgreSQL archive against real servers. */
import assert from 'node:assert/strict'
import { relocate, usePageProject } from '../../repo/docs/page-project.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { ApiServer } from './api-server.ts'
import { PostgresServer } from './postgres-server.ts'
import { requireStore } from './programs.ts'

const page = 'docs/operations/bootstrap-lease.md'
const onPostgres = 'On ECS, a PaaS or any other platform with PostgreSQL'
const archiveBlock = (index: number): string => snippetOf('docs/operations/bootstrap-lease.md', 'Choose a store', index)
const postgresProgram = (): string => relocate(snippetOf(page, onPostgres), { 7400: 0, '0.0.0.0': '127.0.0.1' })

describe('the manual’s programs for replicas', () => {
  const project = usePageProject('pg@8')

  /** Starts a replica, and checks that it is the `count`th to increment a counter of the ensemble. */
  async function startReplica(code: string, env: NodeJS.ProcessEnv, count: number) {
    const counting = `${code}\nconsole.log('start', await coord.counter('/starts').add())`
    const replica = await project.start(counting, { COORD_SECRET: 'a secret that is only for this test', ...env })
    assert.match(replica.output(), new RegExp(`^start ${count}$`, 'm'))
    return replica
  }

  it('form one ensemble with a Kubernetes Lease, and exit on SIGTERM', async function () {
    requireStore(this, 'kubernetes')
    await using server = await ApiServer.create()
    const location = JSON.stringify({ server: server.url, account: await server.deployExample('shop') })
    const code = relocate(snippetOf(page, 'On Kubernetes'), { 7400: 0, "'orders'": `'orders', ${location}` })
    const env = { POD_IP: '127.0.0.1' }
    for (const replica of [await startReplica(code, env, 1), await startReplica(code, env, 2)])
      await replica.end('SIGTERM')
  })

  describe('with PostgreSQL and the documented tables and grants', () => {
    let server: PostgresServer
    let env: NodeJS.ProcessEnv

    beforeEach(async function () {
      requireStore(this, 'postgres')
      server = await PostgresServer.create()
      env = { DATABASE_URL: server.url('postgres', 'orders') }
      await server.query(`create role orders login; revoke create on schema public from public;
        ${snippetOf(page, onPostgres, 1)} ${archiveBlock(1)}`)
    })
    afterEach(() => server?.[Symbol.asyncDispose]())

    it('form one ensemble, survive a restart of the database, and exit on SIGTERM', async () => {
      const first = await startReplica(postgresProgram(), env, 1)
      await server.crash()
      await server.start()
      const second = await startReplica(postgresProgram(), env, 2)
      for (const replica of [first, second]) await replica.end('SIGTERM')
    })

    it('keep the data in the archive when the only replica stops', async () => {
      const code = `import { joinEnsemble } from 'embedded-coord'
        import { postgresLease } from 'embedded-coord/adapters/bootstrap-postgres'
        import pg from 'pg'
        const connectionString = process.env.DATABASE_URL
        ${archiveBlock(0)}
        const leasePool = new pg.Pool({ connectionString })
        const coord = await joinEnsemble({ listen: { port: 0 }, bootstrap: postgresLease(leasePool, 'orders'), archive })
        process.on('SIGTERM', () => coord.close().then(() => Promise.all([pool.end(), leasePool.end()])))
        // A short run need not delete any object, so try that privilege directly.
        await archive.delete('absent', new AbortController().signal)`
      for (const count of [1, 2]) await (await startReplica(code, env, count)).end('SIGTERM')
    })
  })
})
