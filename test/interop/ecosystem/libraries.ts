/** Installs third-party libraries from npm and runs a Redis server for them. */
import { writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../../support/free-ports.ts'
import { installAlone } from '../../support/install.ts'
import { requireProgram } from '../../support/requirements.ts'
import { Neighbour } from './program.ts'

/**
 * Installs packages into a temporary directory before the current suite. `source` is a module that re-exports the parts
 * that the tests use.
 */
export function usePackages<T>(names: readonly string[], source: string): () => T {
  let folder: string
  let packages: T
  before(async () => {
    folder = installAlone(...names)
    const all = join(folder, 'all.js')
    writeFileSync(all, source)
    packages = (await import(pathToFileURL(all).href)) as T
  })
  after(() => rm(folder, { recursive: true, force: true }))
  return () => packages
}

/** Runs a Redis server for the current suite. Returns a getter for its port. */
export function useRedis(): () => number {
  let port: number
  let redis: Neighbour | undefined
  before(async function () {
    requireProgram(this, 'redis-server')
    ;[port] = (await freePorts(1)) as [number]
    const place = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no']
    redis = await Neighbour.start({ program: 'redis-server', files: {}, args: (dir) => [...place, '--dir', dir], port })
  })
  after(() => redis?.[Symbol.asyncDispose]())
  return () => port
}

/** The part of the `redis` package's client that the tests use. */
export interface RedisClient {
  connect(): Promise<RedisClient>
  close(): Promise<void>
  destroy(): void
  on(event: 'error', listener: () => void): void
  sendCommand(words: readonly string[]): Promise<unknown>
}
export type CreateClient = (options: { readonly url: string }) => RedisClient

/** Runs a Redis server for the current suite and connects a client to it. */
export function useRedisClient(create: () => CreateClient): () => RedisClient {
  let client: RedisClient | undefined
  // Register this hook first, so that the client closes before the server stops.
  after(() => client?.close())
  const port = useRedis()
  before(async () => {
    client = await create()({ url: `redis://127.0.0.1:${port()}` }).connect()
  })
  return () => client as RedisClient
}

/** Returns a client whose Redis server is unreachable because its port is closed. */
export async function lostClient(create: CreateClient): Promise<RedisClient> {
  const [port] = (await freePorts(1)) as [number]
  const client = create({ url: `redis://127.0.0.1:${port}` })
  client.on('error', () => {})
  client.connect().catch(() => {})
  return client
}
