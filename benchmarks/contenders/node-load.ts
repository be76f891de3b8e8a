/** A benchmark child process, controlled over IPC. See `serveCommands` in lanes.mjs. */
import { type ChildProcess, fork } from 'node:child_process'
import { answerInTime, endProcess, watched } from '../processes.ts'

interface Answer {
  readonly id: number
  readonly result?: unknown
  readonly error?: string
}

interface Waiting {
  readonly resolve: (result: unknown) => void
  readonly reject: (error: Error) => void
}

export class NodeProcess {
  readonly child: ChildProcess
  readonly #waiting = new Map<number, Waiting>()
  #lastId = 0

  /** `under` is an optional wrapper command, with arguments, that runs Node. */
  constructor(
    program: URL,
    execArgv: readonly string[] = [],
    args: readonly string[] = [],
    under: readonly string[] = [],
  ) {
    const [execPath, ...before] = [...under, process.execPath, ...execArgv] as [string, ...string[]]
    const stdio = ['ignore', 'inherit', 'inherit', 'ipc'] as const
    this.child = watched(fork(program, [...args], { execPath, execArgv: before, stdio: [...stdio] }))
    this.child.on('message', ({ id, result, error }: Answer) => {
      const waiting = this.#waiting.get(id)
      this.#waiting.delete(id)
      if (error === undefined) waiting?.resolve(result)
      else waiting?.reject(new Error(error))
    })
    this.child.once('exit', () => {
      for (const waiting of this.#waiting.values()) waiting.reject(new Error(`${program.pathname} has ended`))
    })
  }

  get pid(): number {
    return this.child.pid as number
  }

  /** Runs a command in the process. */
  ask<T>(command: string, message: object = {}): Promise<T> {
    this.#lastId += 1
    const id = this.#lastId
    const answer = new Promise<T>((resolve, reject) => {
      this.#waiting.set(id, { resolve: resolve as (result: unknown) => void, reject })
      this.child.send({ id, command, ...message })
    })
    return answerInTime(command, answer, 'seconds' in message ? Number(message.seconds) : 0)
  }

  /** Kills the process without warning, to simulate a crash. */
  kill(): Promise<void> {
    return endProcess(this.child)
  }
}
