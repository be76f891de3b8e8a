/**
 * An ensemble of the processes orders-1, orders-2 …, and a CLI to operate it. The first three processes are founders.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { Children } from '../../support/children.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { runCli, type Said } from '../adapters/run-cli.ts'
import { addressAt } from '../sockets/fixture.ts'

interface Start {
  /** Whether the process has a durable store in its own directory. */
  readonly isDurable?: boolean
  readonly env?: NodeJS.ProcessEnv
  /** A command prefix that wraps the process. */
  readonly before?: readonly string[]
}

export class Orders extends Children {
  readonly folder: TempFolder = new TempFolder()
  readonly #processes = new Map<number, ChildProcess>()
  readonly #program: readonly string[]
  readonly #ports: readonly number[]
  readonly #output: 'inherit' | 'ignore'
  readonly #environment: NodeJS.ProcessEnv

  /** `program` is the list of arguments to Node.js. The program joins with the options from own-options.ts. */
  constructor(program: readonly string[], ports: readonly number[], output: 'inherit' | 'ignore' = 'inherit') {
    super()
    this.#program = program
    this.#ports = ports
    this.#output = output
    this.#environment = {
      ...process.env,
      PEERS: ports.slice(0, 3).map(addressAt).join(),
      COORD_SECRET: 'a secret that is only for this test',
    }
  }

  /** Resolves with the first message of the process. */
  async start(number: number, { isDurable = false, env, before = [] }: Start = {}): Promise<string> {
    const own = { NAME: `orders-${number}`, PORT: `${this.#ports[number - 1]}` }
    const store = isDurable ? { DIRECTORY: this.folder.at(own.NAME) } : {}
    const [command = '', ...rest] = [...before, process.execPath, ...this.#program]
    const child = spawn(command, rest, {
      env: { ...this.#environment, ...own, ...store, ...env },
      stdio: ['ignore', this.#output, this.#output, 'ipc'],
    })
    this.#processes.set(number, this.add(child))
    return (await once(child, 'message'))[0]
  }

  process(number: number): ChildProcess {
    return this.#processes.get(number) ?? assert.fail(`orders-${number} was never started`)
  }

  cli(...words: readonly string[]): Promise<Said> {
    return runCli(words, this.#environment)
  }

  /** Repeats a command until its output matches. */
  until(expected: RegExp, ...words: readonly string[]): Promise<void> {
    return untilMatches(expected, async () => (await this.cli(...words)).text)
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]()
    this.folder[Symbol.dispose]()
  }
}

/** Polls `look` until its result matches `expected`. On timeout, fails with the last result. */
export async function untilMatches(expected: RegExp, look: () => Promise<string>): Promise<void> {
  let text = ''
  const isMatch = async (): Promise<boolean> => {
    text = await look()
    return expected.test(text)
  }
  await until(`${expected} matches`, isMatch, 90_000, 200).catch((cause: Error) => {
    throw new Error(`${cause.message}; the last result was: ${text}`, { cause })
  })
}
