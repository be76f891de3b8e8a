/** Runs programs of the manual as processes, in a project that has installed the packed package. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Children, outputOf } from '../../support/children.ts'
import { installPacked } from '../../support/install.ts'
import { until } from '../../support/until.ts'

/** Replaces a snippet's addresses, paths and ports. Each must occur exactly once, so that none is used by accident. */
export function relocate(code: string, replacements: Readonly<Record<string, string | number>>): string {
  return Object.entries(replacements).reduce((text, [from, to]) => {
    assert.equal(text.split(from).length, 2, `the snippet must contain ${from} exactly once`)
    return text.replace(from, () => `${to}`)
  }, code)
}

export interface PageProgram {
  readonly process: ChildProcess
  /** The standard output and standard error so far. */
  output(): string
  /** Sends the signal, if there is one, and expects the program to exit with code 0. Resolves with its output. */
  end(signal?: NodeJS.Signals): Promise<string>
}

export interface PageProject {
  folder(): string
  /** Starts a program with only the variables in `env`, and resolves once it has run its last statement. */
  start(code: string, env?: NodeJS.ProcessEnv): Promise<PageProgram>
}

const startedLine = 'the program has started\n'
/** A replica that follows a killed one first waits for `replaceAfterMs`. */
const startTimeoutMs = 120_000

/** Provides a project for the current suite, which is installed on first use. Programs are killed after each test. */
export function usePageProject(...packages: string[]): PageProject {
  const children = new Children()
  let installed: string | undefined
  const folder = (): string => (installed ??= installPacked(...packages))
  afterEach(() => children[Symbol.asyncDispose]())
  after(() => {
    if (installed !== undefined) rmSync(installed, { recursive: true, force: true })
  })

  async function start(code: string, env: NodeJS.ProcessEnv = {}): Promise<PageProgram> {
    const file = join(folder(), `${randomUUID()}.mjs`)
    writeFileSync(file, `${code}\nprocess.stdout.write(${JSON.stringify(startedLine)})`)
    const child = children.add(spawn(process.execPath, [file], { cwd: folder(), env }))
    const printed = outputOf(child)
    const output = (): string => printed().replace(startedLine, '')
    let isClosed = false
    child.once('close', () => (isClosed = true))
    await until('the program starts', () => isClosed || printed().includes(startedLine), startTimeoutMs).catch(() => {})
    assert.ok(printed().includes(startedLine), `the program has not started: ${printed()}`)
    const end = async (signal?: NodeJS.Signals): Promise<string> => {
      if (signal !== undefined) child.kill(signal)
      await until('the program exits', () => isClosed)
      assert.equal(child.exitCode, 0, `the program ended with ${child.exitCode ?? child.signalCode}: ${output()}`)
      return output()
    }
    return { process: child, output, end }
  }
  return { folder, start }
}
