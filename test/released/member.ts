/**
 * A process of an ensemble that is being upgraded. It writes continuously, both independently and under a shared lock,
 * submits and runs jobs, and reports each acknowledgement to its parent.
 *
 * Arguments: the release (`current` for these sources), name, port, all ports, directory, `thread` or `process`, and
 * optionally the directory of an archive. If the list of ports is empty, the member keeps its data in memory, and the
 * first directory holds a bootstrap lease.
 */

import { FileStorage } from '../../adapters/storage-file/index.ts'
import { joinEnsemble } from '../../lib/index.ts'
import { released } from './build.ts'
import { archiveOptions } from './file-archive.ts'
import { fileLease } from './file-lease.ts'

/**
 * A message to the parent. `own` is a node that this process wrote. `shared` is the counter value that it wrote under
 * the lock, and `heldMs` is the interval in which it held the lock, on the machine's clock.
 */
export interface Report {
  readonly ready?: boolean
  readonly own?: string
  readonly shared?: number
  readonly heldMs?: readonly [number, number]
  /** The process that ran a job submitted by this process. */
  readonly job?: unknown
  readonly failed?: string
}

const [, , release = '', name = '', port, ports = '', folder = '', place, archive] = process.argv
const library = release === 'current' ? { FileStorage, joinEnsemble } : await released(release)
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6
const report = (message: Report): void => void process.send?.(message)

const coord = await library.joinEnsemble({
  name,
  listen: { host: '127.0.0.1', port: Number(port) },
  ...(ports === ''
    ? { bootstrap: fileLease(folder), storage: 'memory' }
    : { peers: ports.split(',').map((each) => `ws://127.0.0.1:${each}`), storage: new library.FileStorage(folder) }),
  ...(archive === undefined ? {} : archiveOptions(archive)),
  valueEncoding: 'json',
  requestTimeoutMs: 60_000,
  ...(place === 'thread' ? { thread: true } : {}),
})
const ending = new AbortController()
const { signal } = ending

async function writeAlone(): Promise<void> {
  while (!signal.aborted) {
    const options = { mode: 'persistent-sequential', parents: true } as const
    report({ own: await coord.create(`/own/${name}-`, name, options) })
  }
}

async function countUnderLock(): Promise<void> {
  while (!signal.aborted) {
    await coord.withLock('/locks/count', async (lock) => {
      const from = nowMs()
      const { data } = await coord.getData('/count')
      const next = (data as number) + 1
      await coord.multi([{ type: 'setData', path: '/count', data: next }], { ifHeld: lock })
      report({ shared: next, ...(lock.held ? { heldMs: [from, nowMs()] } : {}) })
    })
  }
}

async function doJobs(): Promise<void> {
  const jobs = coord.jobs('jobs')
  await jobs.work(() => name)
  while (!signal.aborted) report({ job: await (await jobs.submit(name)).result() })
}

await coord.create('/count', 0).catch((error: { code?: string }) => {
  if (error.code !== 'COORD_NODE_EXISTS') throw error
})
const kept = await coord.lock(`/kept/${name}`)
kept.signal.addEventListener('abort', () => {
  if (!signal.aborted) report({ failed: `lost its lock: ${String(kept.signal.reason)}` })
})
const work = Promise.all([writeAlone(), countUnderLock(), doJobs()]).catch((error: unknown) =>
  report({ failed: String(error) }),
)
process.once('message', () => {
  ending.abort()
  void work.then(() => coord.close()).then(() => process.disconnect())
})
report({ ready: true })
