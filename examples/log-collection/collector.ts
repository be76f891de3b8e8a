/**
 * One collector: it registers as a worker and reads whichever sources are assigned to it, until they are taken back.
 * Any number of these may run; `run.ts` starts three of them:
 *
 *   NAME=collector-1 PORT=7401 PEERS=ws://127.0.0.1:7401,… COORD_SECRET=… COORD_DIR=… npx tsx collector.ts
 */
import { open } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { type Collected, collectedPath, type Source, sourcesPath } from './model.ts'

const stopping = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopping.abort())

const coord = await joinEnsemble({
  name: requireEnv('NAME'),
  listen: { port: Number(requireEnv('PORT')) },
  peers: requireEnv('PEERS').split(','),
  secret: requireEnv('COORD_SECRET'),
  storage: requireEnv('COORD_DIR'),
  sessionTimeoutMs: 2_000,
  valueEncoding: 'json',
  signal: stopping.signal,
})

const sources = coord.namespace<Source>('/')
// A source's failures never reset. With the default of 10, a file that is missing for 90 s would never be read again.
const worker = await sources.workers(sourcesPath, { attempts: 1_000_000 }).work(
  async ({ name, file }, run) => {
    const path = `${collectedPath}/${name}`
    // Resume from the offset that the previous collector stored.
    let collected = (await coord.getData(path)).data as Collected
    while (!run.signal.aborted) {
      const lines = await linesFrom(file, collected.offset)
      if (lines.length > 0) {
        // A real collector would forward the lines here. `ifHeld` advances the offset only while this collector owns
        // the source, so no line is counted twice.
        collected = {
          offset: collected.offset + Buffer.byteLength(lines.join('')),
          lines: collected.lines + lines.length,
          by: coord.member.name,
        }
        await coord.multi([{ type: 'setData', path, data: collected }], { ifHeld: run })
        await run.report({ lines: collected.lines })
      }
      await delay(50, undefined, { signal: run.signal }).catch(() => {})
    }
  },
  { capacity: Number.POSITIVE_INFINITY },
)
// A failed task (a missing file, for example) is retried after at most 30 s, usually by the same collector.
worker.on('failed', (error, task) => console.error(`${task}: ${String(error)}`))

stopping.signal.addEventListener('abort', () => {
  // Release the sources, so that other collectors need not wait for this session to expire.
  void worker.close().then(() => coord.close({ timeoutMs: 500 }))
})

/** Reads the complete lines of a file, starting at `offset`. */
async function linesFrom(file: string, offset: number): Promise<string[]> {
  await using handle = await open(file)
  const { size } = await handle.stat()
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(Math.max(0, size - offset)), 0, size - offset, offset)
  return buffer.subarray(0, bytesRead).toString().match(/.*\n/g) ?? []
}

function requireEnv(variable: string): string {
  const value = process.env[variable]
  if (value === undefined || value === '') throw new Error(`set the environment variable ${variable}`)
  return value
}
