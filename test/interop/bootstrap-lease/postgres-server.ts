/** Runs a real PostgreSQL server on loopback, in a temporary directory. */
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, type SpawnOptions, spawn } from 'node:child_process'
import { chownSync, writeFileSync } from 'node:fs'
import pg from 'pg'
import { until } from '../../integration/sockets/fixture.ts'
import { isRunning, outputOf, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { programPath } from './programs.ts'

const idOf = (flag: '-u' | '-g'): number => Number(execFileSync('id', [flag, 'nobody'], { encoding: 'utf8' }))

/** Returns the options for running a server in `folder`. Neither PostgreSQL nor PgBouncer runs as root. */
export function prepareUnprivileged(folder: TempFolder): SpawnOptions {
  const user = process.getuid?.() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : undefined
  if (user !== undefined) chownSync(folder.path, user.uid, user.gid)
  return { ...user, cwd: folder.path, env: { LC_ALL: 'C' } }
}

export class PostgresServer implements AsyncDisposable {
  readonly port: number
  readonly #folder = new TempFolder()
  readonly #options = prepareUnprivileged(this.#folder)
  #process: ChildProcess | undefined

  private constructor(port: number) {
    this.port = port
  }

  static async create(): Promise<PostgresServer> {
    const [port = 0] = await freePorts(1)
    const server = new PostgresServer(port)
    try {
      const args = ['--pgdata=data', '--auth=trust', '--username=admin', '--encoding=UTF8', '--no-sync']
      execFileSync(programPath('postgres', 'initdb'), args, { ...server.#options, stdio: 'pipe' })
      await server.start()
      return server
    } catch (error) {
      await server[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Starts the server with extra `name=value` settings, and waits until it accepts queries. */
  async start(...settings: readonly string[]): Promise<void> {
    const all = [
      'listen_addresses=127.0.0.1',
      `port=${this.port}`,
      'unix_socket_directories=',
      'fsync=off',
      ...settings,
    ]
    const args = ['-D', 'data', ...all.flatMap((setting) => ['-c', setting])]
    const child = spawn(programPath('postgres', 'postgres'), args, this.#options)
    this.#process = child
    const output = outputOf(child)
    const isReady = (): boolean => {
      assert.ok(isRunning(child), `PostgreSQL has exited: ${output()}`)
      return /ready to accept (read.only )?connections/.test(output())
    }
    await until('PostgreSQL accepts connections', isReady, 120_000)
  }

  /** The server's main process. */
  get process(): ChildProcess {
    return this.#process as ChildProcess
  }

  /** Stops the server without flushing its write-ahead log buffers, as a crash would. */
  crash(): Promise<void> {
    return stop(this.#process, 'SIGQUIT')
  }

  /** Restarts the server as a standby that has no primary. */
  async demote(): Promise<void> {
    await this.crash()
    writeFileSync(this.#folder.at('data', 'standby.signal'), '')
    await this.start()
  }

  url(database = 'postgres', user = 'admin'): string {
    return `postgres://${user}@127.0.0.1:${this.port}/${database}`
  }

  /** Runs SQL as the superuser, on a new connection. */
  async query(sql: string, database?: string): Promise<unknown[]> {
    const client = new pg.Client(this.url(database))
    await client.connect()
    try {
      return (await client.query(sql)).rows
    } finally {
      await client.end()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.crash()
    this.#folder[Symbol.dispose]()
  }
}
