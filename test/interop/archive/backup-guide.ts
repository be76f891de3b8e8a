/** Follows the procedures for replicas in docs/operations/backups.md, with a lease in PostgreSQL. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { type Coord, type JoinOptions, joinEnsemble } from 'embedded-coord'
import { postgresLease } from 'embedded-coord/adapters/bootstrap-postgres'
import type { Archive } from 'embedded-coord/ports'
import pg from 'pg'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { PostgresServer } from '../bootstrap-lease/postgres-server.ts'

type Service = Coord<unknown>

const secret = 'a secret that the operator has kept'
const ttlMs = 3_600_000
const cli = fileURLToPath(new URL('../../../adapters/cli/main.ts', import.meta.url))

async function takeBackup({ member }: Service, file: string): Promise<void> {
  const args = ['--import', 'tsx', cli, 'snapshot', '-', '--peers', member.address]
  const env = { ...process.env, COORD_SECRET: secret }
  writeFileSync(file, (await promisify(execFile)(process.execPath, args, { env, encoding: 'buffer' })).stdout)
}

export async function followBackupGuide(archiveOf: (name: string) => Archive): Promise<void> {
  using folder = new TempFolder()
  await using server = await PostgresServer.create()
  const pool = new pg.Pool({ connectionString: server.url() }).on('error', () => {})
  const running: Service[] = []
  const stopAll = (): Promise<unknown> => Promise.all(running.splice(0).map((coord) => coord.close()))
  await using _ = { [Symbol.asyncDispose]: () => stopAll().then(() => pool.end()) }
  const deleteLease = (): Promise<unknown> => pool.query("delete from coord_bootstrap_leases where name = 'orders'")
  const startThree = async (name: string, more: JoinOptions = {}): Promise<Service> => {
    const stores = { bootstrap: postgresLease(pool, 'orders'), archive: archiveOf(name) }
    const options = { listen: { port: 0, host: '127.0.0.1' }, secret, replaceAfterMs: 10_000, onWaiting() {} }
    const join = (): Promise<Service> => joinEnsemble({ ...options, ...stores, ...more, valueEncoding: 'json' })
    await Promise.all([1, 2, 3].map(async () => running.push(await join())))
    for (const coord of running) await coord.durably(() => {})
    return running[2] as Service
  }
  let charges = 0
  const work = (coord: Service): Promise<unknown> =>
    coord
      .jobs('orders')
      .work(async (_, run) => [await run.step('charge', () => ++charges), await run.waitFor('approval')])
  const expectKey = async (coord: Service): Promise<void> => {
    const { value, leftMs = 0 } = await coord.keyValue('attempts').add('ann', 0)
    assert.ok(value === 3 && leftMs > 0 && leftMs < ttlMs, `the key is ${value} for ${leftMs} ms`)
  }

  // Move from `share`.
  const share = folder.at('share')
  {
    await using shared: Service = await joinEnsemble({ share, valueEncoding: 'json' })
    await work(shared)
    await shared.keyValue('attempts').add('ann', 3, { ttlMs })
    const job = await shared.jobs('orders').submit(1, { id: 'a' })
    await until('the job is suspended', async () => (await job.status())?.waitingFor !== undefined)
  }
  {
    await using exporter = await joinEnsemble({ share })
    await exporter.exportSnapshot(folder.at('moved'))
  }
  let coord = await startThree('orders', { restoreFrom: folder.at('moved') })
  await expectKey(coord)

  // Take a backup, and undo a mistaken delete.
  await takeBackup(coord, folder.at('backup'))
  await coord.keyValue('attempts').delete('ann')
  await stopAll()
  await deleteLease()
  coord = await startThree('orders-2', { restoreFrom: folder.at('backup') })
  await expectKey(coord)

  // Lose the cluster, and with it the lease.
  await coord.durably(() => coord.create('/later', 1))
  await stopAll()
  await deleteLease()
  coord = await startThree('orders-2')
  await expectKey(coord)
  assert.ok(await coord.exists('/later'))
  await work(coord)
  const job = coord.jobs('orders').job('a')
  const [result] = await Promise.all([job.result(), job.send('approval', 'yes')])
  assert.deepEqual([result, charges], [[1, 'yes'], 1])
}
