import assert from 'node:assert/strict'
import { postgresArchive, postgresLease } from 'embedded-coord/adapters/bootstrap-postgres'
import pg from 'pg'
import { PostgresServer } from './postgres-server.ts'

it('the PostgreSQL adapters reject a read that row-level security or a standby may leave incomplete', async () => {
  const { signal } = new AbortController()
  await using server = await PostgresServer.create()
  await server.query('create role orders login; grant create on schema public to orders')
  async function withAdapters(use: (reads: (() => Promise<unknown>)[], write: () => Promise<void>) => Promise<void>) {
    const pool = new pg.Pool({ connectionString: server.url('postgres', 'orders') })
    const [lease, archive] = [postgresLease(pool, 'orders'), postgresArchive(pool, 'orders')]
    const write = async (): Promise<void> => {
      await lease.replace(undefined, 'record', signal)
      await archive.put('a', Uint8Array.of(7), signal)
    }
    await using _ = { [Symbol.asyncDispose]: () => pool.end() }
    await use([() => lease.read(signal), () => archive.list(signal), () => archive.get('a', signal)], write)
  }
  const tables = ['coord_bootstrap_leases', 'coord_archive_objects']

  await withAdapters(async (reads, write) => {
    await write()
    for (const table of tables)
      await server.query(`alter table ${table} enable row level security, force row level security`)
    for (const read of reads) await assert.rejects(read(), /row-level security hides.*create policy/)
    await server.query(
      `create policy coord on ${tables[0]} to orders using (name = 'orders'); create policy coord on ${tables[1]} using (true)`,
    )
    assert.deepEqual(await Promise.all(reads.map((read) => read())), ['record', ['a'], Buffer.of(7)])
  })
  await server.demote()
  await withAdapters(async (reads) => {
    for (const read of reads) await assert.rejects(read(), /standby.*Connect the pool to the primary/)
  })
})
