/** Runs the scripts of an example's package.json, without a shell that would swallow signals. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const limitMs = 180_000

function commandOf(folder: string, script: string): readonly [string, ...string[]] {
  const { scripts } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    scripts: Record<string, string>
  }
  const line = scripts[script]
  assert.ok(line, `${folder} has no script ${script}`)
  return line.split(' ') as [string, ...string[]]
}

const optionsOf = (folder: string, env: object): { cwd: string; env: NodeJS.ProcessEnv; timeout: number } => ({
  cwd: folder,
  env: { ...process.env, ...env, PATH: [join(folder, 'node_modules/.bin'), process.env['PATH']].join(delimiter) },
  timeout: limitMs,
})

/** Runs a script, which must succeed, and returns its output. */
export function runScript(folder: string, script: string, env: object = {}): string {
  const [command, ...args] = commandOf(folder, script)
  const { status, error, stdout, stderr } = spawnSync(command, args, { ...optionsOf(folder, env), encoding: 'utf8' })
  assert.equal(status, 0, `${script}: ${error?.message ?? ''}${stdout}${stderr}`)
  return `${stdout}${stderr}`
}

/** A web application that is started with its `start` script. */
export class Server {
  readonly url: string
  readonly #process: ChildProcess
  readonly #ended: Promise<unknown[]>
  #output = ''

  constructor(folder: string, port: number, env: object, host = '127.0.0.1') {
    const [command, ...args] = commandOf(folder, 'start')
    this.url = `http://${host}:${port}`
    this.#process = spawn(command, args, { ...optionsOf(folder, { ...env, PORT: port }), killSignal: 'SIGKILL' })
    this.#ended = once(this.#process, 'close')
    for (const stream of [this.#process.stdout, this.#process.stderr])
      stream?.setEncoding('utf8').on('data', (text) => (this.#output += text))
  }

  get output(): string {
    return this.#output
  }

  /** Requests a path, retrying until the server responds successfully. */
  async get(path = '/'): Promise<string> {
    let last = 'no answer'
    while (this.#isRunning) {
      try {
        const response = await fetch(`${this.url}${path}`)
        const text = await response.text()
        if (response.ok) return text
        last = `${response.status} ${text}`
      } catch (error) {
        last = String(error)
      }
      await sleep(100)
    }
    throw new Error(`${path}: ${last}; the server has ended: ${this.#output}`)
  }

  /** Stops the server as a supervisor would, and asserts that it exits without being killed. */
  async stop(): Promise<void> {
    assert.ok(this.#isRunning, `the server has ended: ${this.#output}`)
    this.#process.kill('SIGTERM')
    const [code, signal] = (await this.#ended) as [number | null, string | null]
    // Some frameworks exit by re-raising the signal that stopped them.
    assert.ok(code === 0 || code === 143 || signal === 'SIGTERM', `ended by ${code ?? signal}: ${this.#output}`)
  }

  /** Waits until the server has exited by itself. */
  async exitCode(): Promise<unknown> {
    return (await this.#ended)[0]
  }

  kill(): void {
    this.#process.kill('SIGKILL')
  }

  get #isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null
  }
}
