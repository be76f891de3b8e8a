/**
 * Writes the stores and the backup that ordinary programs made unreadable on release 0.6.0: `npx tsx
 * test/released/write-broken.ts`.
 */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Coord } from '../../lib/index.ts'
import { catalogPath, catalogSize, packFiles, urlCount, urlOf } from './broken.ts'
import { released } from './build.ts'

const { FileStorage, joinEnsemble } = await released('0.6.0')
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const untilClosed = (coord: Coord<unknown>) =>
  new Promise((resolve) => coord.on('state', (state) => state === 'closed' && resolve(state)))

async function write(
  name: string,
  program: (coord: Coord<unknown>, folder: string) => Promise<unknown>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'embedded-coord-broken-'))
  const patient = { sessionTimeoutMs: 60_000, requestTimeoutMs: 60_000, valueEncoding: 'json' } as const
  const open = () => joinEnsemble({ ...patient, name: 'one', storage: new FileStorage(folder) })
  const coord = await open()
  await coord.create('/orders', 'important')
  const backup = await program(coord, folder)
  await coord.close()
  if (typeof backup !== 'string') await assert.rejects(open(), { code: 'COORD_SYSTEM_ERROR' })
  const names = typeof backup === 'string' ? [backup] : readdirSync(folder)
  mkdirSync('test/released/0.6.0/broken', { recursive: true })
  writeFileSync(
    `test/released/0.6.0/broken/${name}.br`,
    packFiles(names.map((file) => [file, readFileSync(join(folder, file))])),
  )
  rmSync(folder, { recursive: true })
}

await write('child-job', async (coord) => {
  const pages = coord.jobs<number, number>('pages')
  const worker = await pages.work(async (depth, run) =>
    depth === 0 ? 1 : 1 + (await run.child('link', pages, depth - 1)),
  )
  worker.on('failed', () => {})
  await (await pages.submit(1)).result()
  await Promise.all(range(5000).map((n) => coord.keyValue('cache').set(`key-${n}`, n)))
  await pages.submit(1, { id: 'second' })
  await untilClosed(coord)
})

await write('long-keys', async (coord) => {
  for (let start = 0; start < urlCount; start += 2000)
    await Promise.all(range(2000).map((n) => coord.keyValue('seen').set(urlOf(start + n), 1)))
  await assert.rejects(coord.delete('/key-value/seen', { recursive: true }))
})

await write('bulk-import', async (coord, folder) => {
  await coord.create('/catalog')
  const load = (batch: number) =>
    coord.multi(range(1000).map((n) => ({ type: 'create', path: catalogPath(batch * 1000 + n) })))
  await Promise.all(range(catalogSize / 1000).map(load))
  await coord.exportSnapshot(join(folder, '.backup'))
  return '.backup'
})
