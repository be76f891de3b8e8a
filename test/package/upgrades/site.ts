/** The builds and processes of one example of the last release. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { JoinOptions } from 'embedded-coord'
import { buildSync } from 'esbuild'
import { examplesOf, lastRelease } from '../../released/build.ts'
import { isRunning, outputOf } from '../../support/children.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { activities, Ledger } from './ledger.ts'
import type { Views } from './load.ts'

/** A build of the example: the folder of the package that it runs on, and its changed `joinEnsemble` options. */
export interface Build {
  readonly library: string
  readonly options: JoinOptions
}

export const patienceMs = 120_000

function replaceOnce(text: string, before: string, after: string): string {
  assert.equal(text.split(before).length, 2, `the example has "${before}" once`)
  return text.replace(before, after)
}

export class Site implements AsyncDisposable {
  readonly folder: TempFolder = new TempFolder()
  readonly ledger: Ledger = new Ledger(this.folder.at('ledger'))
  readonly #example: string
  readonly #children = new Map<ChildProcess, () => string>()
  #builds = 0

  /** `example` is the program's path in the folder of examples. */
  constructor(example: string) {
    this.#example = example
    for (const [path, text] of Object.entries(examplesOf(lastRelease))) {
      mkdirSync(dirname(this.folder.at('examples', path)), { recursive: true })
      writeFileSync(this.folder.at('examples', path), text)
    }
  }

  /** Builds the example with the workload, and points the link `current` at it, from which all processes start. */
  install({ library, options }: Build): void {
    const [original, directory] = [this.folder.at('examples', this.#example), this.folder.at(`${++this.#builds}`)]
    let program = `import { joinWithWorkload, stopWorkload } from ${JSON.stringify(join(import.meta.dirname, 'workload.ts'))}
      ${examplesOf(lastRelease)[this.#example]}`
    program = replaceOnce(program, 'joinEnsemble({', `joinWithWorkload(${JSON.stringify(options)}, {`)
    program = replaceOnce(program, 'await coord.close(', 'await stopWorkload(); await coord.close(')
    writeFileSync(original, program.replace('import pg from', 'import * as pg from'))
    const replaced = ['pg', ...['postgres', 'kubernetes'].map((name) => `embedded-coord/adapters/bootstrap-${name}`)]
    buildSync({
      entryPoints: [original],
      outfile: join(directory, 'main.mjs'),
      bundle: true,
      packages: 'external',
      alias: Object.fromEntries(replaced.map((name) => [name, join(import.meta.dirname, 'stand-ins.ts')])),
      platform: 'node',
      format: 'esm',
      target: 'node20.19',
      // Without the `paths` of tsconfig.json, `embedded-coord` is the installed package.
      tsconfigRaw: {},
      logLevel: 'error',
    })
    mkdirSync(join(directory, 'node_modules'))
    symlinkSync(library, join(directory, 'node_modules/embedded-coord'))
    rmSync(this.folder.at('current'), { force: true })
    symlinkSync(directory, this.folder.at('current'))
  }

  /** Starts a process in a group of its own, which includes the processes that it starts. */
  spawn(variables: NodeJS.ProcessEnv): ChildProcess {
    const env = { PATH: process.env['PATH'], FOLDER: this.folder.path, TEST_PID: `${process.pid}`, ...variables }
    const child = spawn(process.execPath, [this.folder.at('current/main.mjs')], { env, detached: true })
    this.#children.set(child, outputOf(child))
    return child
  }

  /** The output of all processes. */
  get output(): string {
    return [...this.#children.values()].map((output) => output()).join('')
  }

  /** Whether all processes have exited, and their output is complete. */
  get isDown(): boolean {
    return [...this.#children.keys()].every((child) => !isRunning(child) && child.stderr?.readableEnded)
  }

  /** The processes that have joined and not exited, oldest first. */
  get pids(): number[] {
    const exited = new Set(this.ledger.all('exited').map(({ pid }) => pid))
    return this.ledger.all('started').flatMap(({ pid }) => (exited.has(pid) ? [] : pid))
  }

  /** Waits for a condition, but fails at once if a call of the workload has failed. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const check = (): boolean | Promise<boolean> => {
      assert.deepEqual(this.ledger.all('failed'), [])
      return condition()
    }
    await until(what, check, patienceMs, 250)
  }

  /** Waits until `count` processes run, each has progressed in every activity after this call, and all views show that. */
  async untilWorking(count: number): Promise<void> {
    const before = this.ledger.all('progressed').length
    await this.until(`${count} processes have started`, () => this.pids.length === count)
    for (const activity of activities)
      await this.until(`every process progresses in the activity ${activity}`, () => {
        const recent = this.ledger.all('progressed').slice(before)
        return this.pids.every((pid) => recent.some((line) => line.pid === pid && line.activity === activity))
      })
    await this.untilViewsAreCurrent()
  }

  /**
   * Waits until every process shows the announcements that have been acknowledged before this call. Caches keep those of
   * a process that has exited, and groups and services must not.
   */
  async untilViewsAreCurrent(): Promise<void> {
    const announcements = this.ledger.all('progressed').filter(({ activity }) => activity === 'announcement')
    const rounds = new Map(announcements.map(({ pid, round }) => [pid, round]))
    const { pids } = this
    for (const pid of pids)
      await this.until(`the views of process ${pid} are current`, async () => {
        const { openCache, protectedCache, group, service } = await this.command<Views>('views', pid)
        const shows = (view: Views['group'], all: readonly number[]): boolean =>
          all.every((one) => (view[one] ?? -1) >= (rounds.get(one) ?? 0))
        return (
          [openCache, protectedCache].every((view) => shows(view, [...rounds.keys()])) &&
          [group, service].every((view) => shows(view, pids) && Object.keys(view).length === pids.length)
        )
      })
  }

  /** Stops a process with SIGTERM, and asserts that it exits cleanly. */
  async stop(pid: number): Promise<void> {
    const child = [...this.#children.keys()].find((one) => one.pid === pid)
    process.kill(pid, 'SIGTERM')
    await this.until(`process ${pid} exits`, () => !this.pids.includes(pid))
    if (child !== undefined && isRunning(child)) await once(child, 'exit')
    assert.equal(this.ledger.all('exited').find((exit) => exit.pid === pid)?.code, 0)
  }

  /** Runs a command of workload.ts, by default in the newest process. */
  async command<T>(path: string, pid: number | undefined = this.pids.at(-1)): Promise<T> {
    const port = this.ledger.all('started').find((start) => start.pid === pid)?.port
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, { signal: AbortSignal.timeout(patienceMs) })
    const text = await response.text()
    assert.ok(response.ok, `${path}: ${text}`)
    return JSON.parse(text) as T
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A group is gone once the output of its first process has ended, because the others inherit that output.
    const groups = [...this.#children.keys()].filter(({ stdout }) => stdout?.readableEnded === false)
    const closed = groups.map((child) => once(child, 'close'))
    for (const { pid } of groups) process.kill(-(pid as number), 'SIGKILL')
    await Promise.all(closed)
    this.folder[Symbol.dispose]()
  }
}
