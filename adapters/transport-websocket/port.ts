/**
 * Binds a port exclusively. Otherwise `node:cluster` workers would share the port, and a connection could reach any
 * worker.
 *
 * If the port is in use, binding is retried for a while, because a supervisor may start a replacement process before it
 * stops the old process.
 */
import cluster from 'node:cluster'
import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import { CoordError } from '../../lib/base/errors.ts'
import { monotonicNow } from '../../lib/system/ambient.ts'
import { listenError } from '../http-shared/listen-error.ts'
import { sleep } from './sleep.ts'

const retryMs = 100

const openedKey = Symbol.for('embedded-coord.openedPorts')
const globals = globalThis as { [openedKey]?: Map<string, Server> }
globals[openedKey] ??= new Map()

/** This process's listening servers, keyed by `host:port`. It is global, because a hot reload loads this file again. */
const opened = globals[openedKey]

/**
 * Starts listening, retrying for up to `waitMs` while another process holds the port. Rejects with an actionable error,
 * or when `signal` is aborted.
 */
export async function openPort(
  server: Server,
  host: string,
  port: number,
  waitMs: number,
  signal: AbortSignal,
): Promise<void> {
  const deadline = monotonicNow() + waitMs
  const where = `${host}:${port}`
  for (;;) {
    // Check first, because `bun --hot` lets a second server take over the port without an error.
    requireUnopened(where)
    const error = await once(server.listen({ port, host, exclusive: true }), 'listening').then(
      () => undefined,
      (failure: NodeJS.ErrnoException) => failure,
    )
    if (error === undefined) {
      noteOpened(server, host)
      return
    }
    if (error.code === 'EADDRINUSE') requireUnopened(where)
    if (error.code !== 'EADDRINUSE' || monotonicNow() >= deadline) throw explainListenError(error, host, port)
    await sleep(retryMs, signal)
  }
}

function requireUnopened(where: string): void {
  if (opened.get(where)?.listening !== true) return
  const text = `this process is already listening on ${where}: call joinEnsemble once and reuse the result, or use another port`
  throw new CoordError('COORD_ADDRESS_IN_USE', text)
}

function noteOpened(server: Server, host: string): void {
  const where = `${host}:${(server.address() as AddressInfo).port}`
  opened.set(where, server)
  server.once('close', () => {
    if (opened.get(where) === server) opened.delete(where)
  })
}

function explainListenError(error: NodeJS.ErrnoException, host: string, port: number): Error {
  const explained = listenError(error, host, port, cluster.isWorker ? `; ${portPerWorkerHint}` : '')
  if (explained !== error) return explained
  return new Error(`cannot listen on ${host}:${port}: ${error.message}`, { cause: error })
}

/** Advice for running members in node:cluster or PM2 workers. */
export const portPerWorkerHint =
  "give each worker's member its own port, for example listen: { port: 7400 + Number(process.env.NODE_APP_INSTANCE) } with PM2, and list all of them in peers"
