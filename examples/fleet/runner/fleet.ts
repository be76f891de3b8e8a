/** A process supervisor for the fleet: it starts and kills the processes and reports unexpected exits. */

import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePorts } from './free-ports.ts'

const fileOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

export class Fleet {
  readonly processes: readonly FleetProcess[]
  /** Called when a process exits unexpectedly. */
  onUnexpectedEnd: (ended: FleetProcess, how: string) => void = () => {}

  private constructor(processes: readonly FleetProcess[]) {
    this.processes = processes
  }

  /** Prepares one process of `program` for each name. */
  static async create(
    names: readonly string[],
    program: URL = new URL('../service.ts', import.meta.url),
  ): Promise<Fleet> {
    const ports = await freePorts(names.length)
    const env = {
      PEERS: ports.map((port) => `ws://127.0.0.1:${port}/embedded-coord`).join(),
      COORD_SECRET: process.env['COORD_SECRET'] ?? randomBytes(32).toString('base64'),
    }
    const folder = mkdtempSync(join(tmpdir(), 'fleet-'))
    process.on('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))
    const fleet: Fleet = new Fleet(
      names.map(
        (name, index) =>
          new FleetProcess(
            program,
            name,
            ports[index] as number,
            { ...env, COORD_DIR: join(folder, name) },
            (ended, how) => fleet.onUnexpectedEnd(ended, how),
          ),
      ),
    )
    return fleet
  }

  get names(): string[] {
    return this.processes.map(({ name }) => name)
  }

  start(): void {
    for (const process of this.processes) process.start()
  }

  /** Stops all processes. Resolves to the names of the processes that did not shut down cleanly. */
  async stop(): Promise<string[]> {
    const unclean = await Promise.all(this.processes.map(async (one) => ((await one.stop()) ? [] : [one.name])))
    return unclean.flat()
  }
}

export class FleetProcess {
  readonly name: string
  readonly url: string
  readonly #program: URL
  readonly #env: Readonly<Record<string, string>>
  readonly #onUnexpectedEnd: (ended: FleetProcess, how: string) => void
  #child: ChildProcess | undefined
  #ended: Promise<string> = Promise.resolve('not started')
  #isToEnd = true
  #output = ''

  constructor(
    program: URL,
    name: string,
    port: number,
    env: Readonly<Record<string, string>>,
    onUnexpectedEnd: (ended: FleetProcess, how: string) => void,
  ) {
    this.#program = program
    this.name = name
    this.url = `http://127.0.0.1:${port}`
    this.#env = { ...env, NAME: name, PORT: `${port}` }
    this.#onUnexpectedEnd = onUnexpectedEnd
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** The process's stdout and stderr since its last start. */
  get output(): string {
    return this.#output
  }

  start(): void {
    const withRunner = new URL('with-runner.ts', import.meta.url).href
    const args = ['--import', 'tsx', '--import', withRunner, fileURLToPath(this.#program)]
    const child = spawn(process.execPath, args, {
      // tsx resolves `embedded-coord` through the tsconfig.json in this directory.
      cwd: fileOf('../../..'),
      env: { ...process.env, ...this.#env },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    })
    this.#child = child
    this.#isToEnd = false
    this.#output = ''
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#output += text
      })
    }
    this.#ended = new Promise((resolve) => {
      child.once('error', (error) => resolve(error.message))
      child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`))
    })
    void this.#ended.then((how) => {
      if (!this.#isToEnd && this.#child === child) this.#onUnexpectedEnd(this, how)
    })
  }

  /** Kills the process without warning, as the OOM killer would. */
  async kill(): Promise<void> {
    this.#isToEnd = true
    this.#child?.kill('SIGKILL')
    await this.#ended
  }

  /**
   * Sends SIGTERM, then SIGKILL after five seconds. Resolves to `true` if the process exited cleanly or was already
   * stopped.
   */
  async stop(): Promise<boolean> {
    if (this.#isToEnd) return true
    this.#isToEnd = true
    // Windows has no SIGTERM, so emulate it over IPC.
    if (process.platform === 'win32') this.#child?.send('SIGTERM')
    else this.#child?.kill('SIGTERM')
    const patience = new AbortController()
    const how = await Promise.race([this.#ended, delay(5_000, 'too late', { signal: patience.signal })])
    patience.abort()
    if (how === 'too late') await this.kill()
    return how === 'exit code 0'
  }
}
