/**
 * An application folder with the packed package and the compiled test programs, and the processes that tests start in
 * it.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { until } from '../../integration/sockets/fixture.ts'
import { ended } from '../../repo/docs/together.ts'
import { isRunning, outputOf, stop } from '../../support/children.ts'
import { installPacked } from '../../support/install.ts'
import { commandOf, type Runtime } from './runtimes.ts'

export type Command = readonly [string, ...string[]]

export interface Started {
  readonly child: ChildProcess
  readonly output: () => string
  /** Waits for the pattern in the output, and returns its first group. Fails if the process exits first. */
  readonly printed: (pattern: RegExp) => Promise<string>
}

const timeoutMs = 90_000

/** Compiles the programs in programs/ into an application's folder. */
export function compilePrograms(folder: string): void {
  const sources = join(import.meta.dirname, 'programs')
  buildSync({
    entryPoints: readdirSync(sources).map((name) => join(sources, name)),
    outdir: folder,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: 'node20.19',
    // Without the `paths` of tsconfig.json, `embedded-coord` is the installed package.
    tsconfigRaw: {},
    logLevel: 'error',
  })
}

export class Project {
  #folder = ''
  readonly #isolated: string[] = []
  readonly #children: ChildProcess[] = []

  /** Registers mocha hooks in the enclosing suite. */
  constructor() {
    before('install the package', () => this.#install())
    afterEach(async () => {
      await Promise.all(this.#children.splice(0).map((child) => stop(child)))
      for (const directory of this.#isolated.splice(0)) rmSync(directory, { recursive: true })
    })
    after(() => this.#folder !== '' && rmSync(this.#folder, { recursive: true, force: true }))
  }

  get folder(): string {
    return this.#folder
  }

  #install(): void {
    this.#folder = installPacked('classic-level@3', 'socket.io@4')
    compilePrograms(this.#folder)
  }

  newDirectory(): string {
    return mkdtempSync(join(this.#folder, 'data-'))
  }

  /** A directory outside the project, from which no package can be resolved. */
  isolatedDirectory(): string {
    const directory = mkdtempSync(join(tmpdir(), 'embedded-coord-'))
    this.#isolated.push(directory)
    return directory
  }

  /** The command that runs test/package/runtimes/programs/`program`.ts. */
  command(runtime: Runtime, program: string, ...args: string[]): Command {
    return [...commandOf(runtime, join(this.#folder, `${program}.js`)), ...args]
  }

  spawn([binary, ...args]: Command, env: Record<string, string> = {}, cwd: string = this.#folder): ChildProcess {
    const defaults = { NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NODE_OPTIONS: '' }
    const child = spawn(binary, args, {
      cwd,
      env: { ...process.env, ...defaults, ...env },
      timeout: timeoutMs,
      killSignal: 'SIGKILL',
    })
    this.#children.push(child)
    return child
  }

  start(command: Command): Started {
    const child = this.spawn(command)
    const output = outputOf(child)
    const printed = async (pattern: RegExp): Promise<string> => {
      const isOver = (): boolean => !isRunning(child) && child.stdout?.readableEnded === true
      await until(`${command.join(' ')} prints ${pattern}`, () => pattern.test(output()) || isOver(), 2 * timeoutMs)
      const match = pattern.exec(output())
      assert.ok(match !== null, `${command.join(' ')} exited before it printed ${pattern}:\n${output()}`)
      return match[1] ?? match[0]
    }
    return { child, output, printed }
  }

  /** Runs a command that must exit by itself with code 0, and returns its output. */
  async run(command: Command, env?: Record<string, string>, cwd?: string): Promise<string> {
    const { code, output } = await ended(this.spawn(command, env, cwd))
    assert.equal(code, 0, `${command.join(' ')} exited with ${String(code)}:\n${output}`)
    return output
  }

  /** Runs a self-checking program. Requiring its final `ok` catches a runtime that exits early with code 0. */
  async check(command: Command): Promise<void> {
    assert.match(await this.run(command), /^ok$/m)
  }
}
