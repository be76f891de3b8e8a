/** Runs a real PgBouncer in transaction mode on loopback, in front of a `PostgresServer`. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { until } from '../../integration/sockets/fixture.ts'
import { Children, isRunning, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { type PostgresServer, prepareUnprivileged } from './postgres-server.ts'
import { programPath } from './programs.ts'

export class PgBouncer implements AsyncDisposable {
  readonly #folder = new TempFolder()
  readonly #children = new Children()
  readonly #port: number

  private constructor(port: number) {
    this.#port = port
  }

  static async create(postgres: PostgresServer): Promise<PgBouncer> {
    const [port = 0] = await freePorts(1)
    const bouncer = new PgBouncer(port)
    try {
      await bouncer.#start(postgres)
      return bouncer
    } catch (error) {
      await bouncer[Symbol.asyncDispose]()
      throw error
    }
  }

  async #start(postgres: PostgresServer): Promise<void> {
    const settings = [
      '[databases]',
      `* = host=127.0.0.1 port=${postgres.port} user=admin`,
      '[pgbouncer]',
      'listen_addr = 127.0.0.1',
      `listen_port = ${this.#port}`,
      'unix_socket_dir =',
      'auth_type = any',
      'pool_mode = transaction',
    ]
    writeFileSync(this.#folder.at('pgbouncer.ini'), `${settings.join('\n')}\n`)
    const child = spawn(programPath('pgbouncer', 'pgbouncer'), ['pgbouncer.ini'], prepareUnprivileged(this.#folder))
    const output = outputOf(this.#children.add(child))
    const isReady = (): boolean => {
      assert.ok(isRunning(child), `PgBouncer has exited: ${output()}`)
      return output().includes('process up')
    }
    await until('PgBouncer accepts connections', isReady, 120_000)
  }

  url(database: string): string {
    return `postgres://admin@127.0.0.1:${this.#port}/${database}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#children[Symbol.asyncDispose]()
    this.#folder[Symbol.dispose]()
  }
}
