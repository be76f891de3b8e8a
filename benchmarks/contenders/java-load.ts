/** Runs a Java load generator: a single source file that is compiled once and reads one command per line. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { answerInTime, endProcess, scratchFolder, watched } from '../processes.ts'
import type { Sample } from './contender.ts'

const compiled = new Map<string, string>()

/** Compiles a source file once and returns the class directory. */
function compile(name: string, classPath: string): string {
  const known = compiled.get(name)
  if (known !== undefined) return known
  const folder = scratchFolder('java')
  const source = fileURLToPath(new URL(`./${name}.java`, import.meta.url))
  const { status, stderr } = spawnSync('javac', ['-cp', classPath, '-d', folder, source], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`javac: ${stderr}`)
  compiled.set(name, folder)
  return folder
}

export class JavaLoad {
  readonly child: ChildProcess
  readonly #name: string
  readonly #lines: AsyncIterator<string>

  private constructor(name: string, child: ChildProcess) {
    this.#name = name
    this.child = child
    this.#lines = createInterface({ input: child.stdout as NodeJS.ReadableStream })[Symbol.asyncIterator]()
  }

  static async start(name: string, classPath: string, args: readonly string[] = []): Promise<JavaLoad> {
    const all = ['-cp', `${classPath}:${compile(name, classPath)}`, '-Xmx512m', name, ...args]
    const load = new JavaLoad(name, watched(spawn('java', all, { stdio: ['pipe', 'pipe', 'ignore'] })))
    await answerInTime(name, load.#lines.next())
    return load
  }

  get pid(): number {
    return this.child.pid as number
  }

  ask(...words: readonly (string | number)[]): Promise<string> {
    return this.#run(words, 0)
  }

  async #run(words: readonly (string | number)[], plannedSeconds: number): Promise<string> {
    this.child.stdin?.write(`${words.map((word) => `${word}`.replaceAll(' ', '-')).join(' ')}\n`)
    const line = await answerInTime(`${this.#name}: ${words[0]}`, this.#lines.next(), plannedSeconds)
    const { value = 'error it ended' } = line as { value?: string }
    if (!value.startsWith('ok')) throw new Error(`${this.#name}: ${words[0]}: ${value}`)
    return value.slice('ok '.length)
  }

  /** Runs a command whose last word is its duration. It returns a count, failures, seconds, and latencies in µs. */
  async sample(...words: readonly (string | number)[]): Promise<Sample> {
    const answer = await this.#run(words, Number(words.at(-1)))
    const [count = 0, failed = 0, seconds = 0, ...micros] = answer.split(' ').map(Number)
    return { count, failed, seconds, latenciesMs: micros.map((one) => one / 1000) }
  }

  stop(): Promise<void> {
    return endProcess(this.child)
  }
}
