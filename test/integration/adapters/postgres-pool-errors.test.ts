import assert from 'node:assert/strict'
import { postgresArchive, postgresLease } from 'embedded-coord/adapters/bootstrap-postgres'
import pg from 'pg'

for (const create of [postgresLease, postgresArchive])
  it(`${create.name} survives the error that a pool emits for an idle connection, with one listener`, async () => {
    const pool = new pg.Pool()
    create(pool, 'orders')
    create(pool, 'mails')
    assert.doesNotThrow(() => pool.emit('error', new Error('terminating connection due to administrator command')))
    assert.equal(pool.listenerCount('error'), 1)
    await pool.end()
  })
