/** Follows the manual's procedure for erasing data from an archive in PostgreSQL, with real processes. */
import assert from 'node:assert/strict'
import { markedFilesIn, marker, page, Service } from '../../integration/deployments/erasure/service.ts'
import { blocksOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { until } from '../../support/until.ts'
import { PostgresServer } from '../bootstrap-lease/postgres-server.ts'
import { requireStore } from '../bootstrap-lease/programs.ts'

describe('erasing deleted data from an archive', () => {
  it('keeps every acknowledged write, and leaves the value in no table file', async function () {
    requireStore(this, 'postgres')
    await using server = await PostgresServer.create()
    await using service = new Service(await freePorts(3), {
      store: 'archive',
      location: server.url(),
      replaceAfterMs: 10_000,
    })
    const [listFolders = '', vacuum = ''] = blocksOf(page, 'The archive', 'sql')
    const column = async (sql: string): Promise<string[]> =>
      (await server.query(sql)).flatMap((row) => Object.values(row as object))
    const markedFiles = async (): Promise<string[]> => {
      await server.query('checkpoint')
      return markedFilesIn(`${(await column('show data_directory'))[0]}/base`)
    }
    await service.start()
    await service.storeAndDelete()
    await service.run('status')
    await service.stop()
    // Autovacuum would collect statistics sooner or later.
    await server.query('analyze coord_archive_objects')
    const earlier = await column(listFolders)
    await service.start()
    const areGone = async (): Promise<boolean> => !(await column(listFolders)).some((name) => earlier.includes(name))
    await until('the earlier folders are gone', areGone, 180_000, 500)
    assert.notDeepEqual(await markedFiles(), [])
    for (const statement of vacuum.split('\n')) await server.query(statement)
    await service.expectErased()
    assert.deepEqual(await markedFiles(), [])
    // Statistics can be compressed, so the search of the files may miss them.
    const samples = await column("select histogram_bounds::text from pg_stats where attname = 'bytes'")
    assert.ok(!samples.join().includes(Buffer.from(marker).toString('hex')), 'the statistics have the marker')
  })
})
