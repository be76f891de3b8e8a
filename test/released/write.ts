/**
 * Writes a release's stores, archive, snapshot file and lease record, which later releases must be able to open: `npx tsx
 * test/released/write.ts 0.2.0-alpha.1`. Each store comes from a killed process. Files are compressed individually,
 * because most of a log segment is empty.
 */

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { gzipSync } from 'node:zlib'
import { ClassicLevel } from 'classic-level'
import type * as sessions from '../../adapters/session-store/index.ts'
import { installed, released, releasesSince, storesOf } from './build.ts'
import { replicaOptions } from './file-archive.ts'
import { fileLease } from './file-lease.ts'
import { fillLater, type Moment } from './later-recipes.ts'
import { fillOrderedJobs } from './ordered-jobs.ts'
import { fillStepAttempts } from './step-attempts.ts'
import { fillTree, readTree } from './tree.ts'
import { fillWorkflows } from './workflows.ts'

const [, , release = '', kind, folder = ''] = process.argv
const releaseFolder = fileURLToPath(new URL(`${release}/`, import.meta.url))
if (kind === undefined) await writeAll()
else await runMember()

async function writeAll(): Promise<void> {
  const temporary = mkdtempSync(join(tmpdir(), 'embedded-coord-released-'))
  for (const each of storesOf(release)) {
    const store = join(temporary, each)
    const child = fork(fileURLToPath(import.meta.url), [release, each, store])
    const [nodes] = await once(child, 'message')
    child.kill('SIGKILL')
    await once(child, 'exit')
    pack(store, join(releaseFolder, `${each}-store`))
    writeFileSync(join(releaseFolder, `${each}-store.json.gz`), gzipSync(JSON.stringify(nodes)))
    if (each === 'file')
      writeFileSync(join(releaseFolder, 'ensemble.snapshot.gz'), gzipSync(readFileSync(`${store}.snapshot`)))
  }
  if (releasesSince('0.3.0').includes(release)) await writeLeaseRecord(join(temporary, 'lease'))
  rmSync(temporary, { recursive: true })
}

/** Writes the record of a running ensemble that has replaced a closed one. */
async function writeLeaseRecord(folder: string): Promise<void> {
  const { joinEnsemble } = await released(release)
  const bootstrap = fileLease(folder)
  await (await joinEnsemble({ bootstrap, storage: 'memory', listen: { port: 0 }, replaceAfterMs: 3000 })).close()
  await using _ = await joinEnsemble({ bootstrap, storage: 'memory', listen: { port: 0 }, replaceAfterMs: 3000 })
  writeFileSync(join(releaseFolder, 'lease-record.txt'), (await bootstrap.read(new AbortController().signal)) ?? '')
}

async function runMember(): Promise<void> {
  const { FileStorage, joinEnsemble } = await released(release)
  const place =
    kind === 'share'
      ? { share: folder }
      : kind === 'archive'
        ? replicaOptions(folder)
        : { name: 'one', storage: kind === 'file' ? new FileStorage(folder) : new ClassicLevel(folder) }
  let coord = await joinEnsemble({ ...place, sessionTimeoutMs: 2000 })
  const later = join(installed(release), 'dist/adapters/session-store/index.js')
  const fill = async (moment: Moment): Promise<void> => {
    if (!existsSync(later)) return
    const { sessionStore } = (await import(pathToFileURL(later).href)) as typeof sessions
    await fillLater(coord, sessionStore, moment)
    if (releasesSince('0.3.0').includes(release)) await fillWorkflows(coord, moment)
    if (releasesSince('0.4.0').includes(release)) await fillStepAttempts(coord, moment)
    if (releasesSince('0.14.0').includes(release)) await fillOrderedJobs(coord, moment)
  }
  await fill('early')
  await fillTree(coord)
  if (kind === 'archive') {
    // The next ensemble starts its series with a snapshot, which has the early data.
    await coord.close({ timeoutMs: 0 })
    coord = await joinEnsemble({ ...place, sessionTimeoutMs: 2000 })
  }
  await fill('late')
  if (kind === 'archive') await coord.durably(() => coord.create('/archived'))
  if (kind === 'file') await coord.exportSnapshot(`${folder}.snapshot`)
  process.send?.(await readTree(coord))
}

function pack(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true })
  for (const file of readdirSync(from, { recursive: true, encoding: 'utf8' })) {
    // Skip directories and the sockets of the killed process.
    if (!statSync(join(from, file)).isFile()) continue
    mkdirSync(dirname(join(to, file)), { recursive: true })
    writeFileSync(join(to, `${file}.gz`), gzipSync(readFileSync(join(from, file))))
  }
}
