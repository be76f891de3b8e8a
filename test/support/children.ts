/** Helpers for the child processes that tests start. */
import assert from 'node:assert/strict'
import { type ChildProcess, type ForkOptions, fork, type Serializable, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

export const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode === null && signalCode === null

/** Kills a child process and waits for it to exit. Fails if it has already exited. */
export async function kill(child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  assert.ok(isRunning(child), `the process has ended with ${child.exitCode ?? child.signalCode}`)
  child.kill(signal)
  await once(child, 'exit')
}

/** Like `kill`, but does nothing if the process has already exited. */
export async function stop(child: ChildProcess | undefined, signal?: NodeJS.Signals): Promise<void> {
  if (child !== undefined && isRunning(child)) await kill(child, signal)
}

/** Starts a Node.js program with an IPC channel and without mocha's flags. It does not outlive the test process. */
export function startProgram(
  program: string | URL,
  args: readonly string[] = [],
  options: ForkOptions = {},
): ChildProcess {
  const child = fork(program, args, {
    execArgv: String(program).endsWith('.ts') ? ['--import', 'tsx'] : [],
    ...options,
  })
  killOnExit(child)
  return child
}

/** Resolves with the child's next IPC message, and rejects if the child ends first. */
export function nextMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(new Error(`the process has ended with ${child.exitCode ?? child.signalCode}`))
    child.once('close', onClose).once('message', (message) => {
      child.off('close', onClose)
      resolve(message as T)
    })
  })
}

/** Sends an IPC message and resolves with the child's next message. */
export async function ask<T>(child: ChildProcess, message: Serializable): Promise<T> {
  child.send(message)
  return await nextMessage(child)
}

/** Collects a child's stdout and stderr. Returns a function that yields the output so far. */
export function outputOf({ stdout, stderr }: ChildProcess): () => string {
  let text = ''
  for (const stream of [stdout, stderr]) stream?.setEncoding('utf8').on('data', (part: string) => (text += part))
  return () => text
}

/**
 * Runs a program and resolves with its first output. Rejects if the program exits without output. The default flags let
 * the program import the sources.
 */
export function printedBy(program: string, flags: readonly string[] = ['--import', 'tsx']): Promise<string> {
  const child = spawn(process.execPath, [...flags, '--eval', program], { stdio: ['ignore', 'pipe', 'inherit'] })
  return new Promise((resolve, reject) => {
    child.stdout.once('data', (data) => resolve(`${data}`))
    child.once('close', (code, signal) => reject(new Error(`the program ended with ${code ?? signal} and no output`)))
  })
}

const running = new Set<ChildProcess>()
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

/**
 * Kills the child when the test process exits. A test that times out never runs its own cleanup, and a suspended orphan
 * would keep the inherited output pipes open forever.
 */
function killOnExit(child: ChildProcess): void {
  running.add(child)
  child.once('exit', () => running.delete(child))
}

/** A set of child processes that are killed when the test ends, even if it fails. */
export class Children implements AsyncDisposable {
  readonly #children: ChildProcess[] = []

  add<C extends ChildProcess>(child: C): C {
    this.#children.push(child)
    killOnExit(child)
    return child
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => stop(child)))
  }
}

/** An expression for inline programs that yields milliseconds on a clock that all processes share. */
export const now = 'Number(process.hrtime.bigint() / 1_000_000n)'

/** Child processes that run inline source code and print numbers. */
export class Programs extends Children {
  readonly #outputs = new Map<ChildProcess, () => string>()

  /**
   * Starts a program and resolves once it has run its last statement. `before` is a wrapper command that launches it.
   */
  async run(program: string, before: readonly string[] = []): Promise<ChildProcess> {
    const text = `${program}\nconsole.log('ready')`
    const [command, ...rest] = [...before, process.execPath, '--input-type=module', '--eval', text]
    const child = this.add(spawn(command, rest, { stdio: ['ignore', 'pipe', 'ignore'] }))
    this.#outputs.set(child, outputOf(child))
    await this.said(child, /ready/)
    return child
  }

  /** Waits for output that matches `what`, and returns the captured number. */
  async said(child: ChildProcess, what: RegExp): Promise<number> {
    for (;;) {
      const found = what.exec(this.#outputs.get(child)?.() ?? '')
      if (found !== null) return Number(found[1])
      await sleep(5)
    }
  }
}
