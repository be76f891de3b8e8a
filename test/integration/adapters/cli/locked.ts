/** A fixture that runs `embedded-coord lock` in shells and terminals, against a member in the test process. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { Bundle } from '../../../support/bundle.ts'
import { until } from '../../../support/until.ts'

export const program = 'adapters/cli/main.ts'

export class LockTests implements AsyncDisposable {
  readonly coord: Coord
  /** The shell command that invokes the CLI. */
  readonly cli: string
  readonly folder: string = mkdtempSync(join(tmpdir(), 'embedded-coord-lock-'))
  readonly #bundle: Bundle
  readonly #children: ChildProcess[] = []

  private constructor(coord: Coord, bundle: Bundle) {
    this.coord = coord
    this.#bundle = bundle
    this.cli = `${process.execPath} ${bundle.programOf(program)}`
  }

  static async start(): Promise<LockTests> {
    const [coord, bundle] = await Promise.all([
      joinEnsemble({ listen: { port: 0 }, storage: 'memory' }),
      Bundle.of([program]),
    ])
    return new LockTests(coord, bundle)
  }

  /** In scripts, `$cli` is the CLI, and `$lock` is its lock command with a session timeout that outlasts stalls. */
  get env(): NodeJS.ProcessEnv {
    const lock = `${this.cli} lock --session-timeout 60`
    return { ...process.env, NODE_OPTIONS: '', COORD_PEERS: this.coord.member.address, cli: this.cli, lock }
  }

  /** Runs a shell script in its own process group. */
  shell(script: string): Shell {
    return new Shell(this.#started(spawn('bash', ['-c', script], { env: this.env, cwd: this.folder, detached: true })))
  }

  /** Starts an interactive shell on its own pseudo-terminal. Send input with `type`. */
  terminal(): Shell {
    const shell = 'bash --norc --noprofile -i'
    return new Shell(this.#started(spawn('script', ['-qfc', shell, '/dev/null'], { env: this.env, cwd: this.folder })))
  }

  #started(child: ChildProcess): ChildProcess {
    this.#children.push(child)
    return child
  }

  /** Reads a file that a script has written to the temporary folder. */
  read(name: string): string {
    const file = join(this.folder, name)
    return existsSync(file) ? readFileSync(file, 'utf8') : ''
  }

  /** Counts the holders and waiters of a lock. */
  async contenders(path: string): Promise<number> {
    const { holders, waiting } = await this.coord.lockStatus(path)
    return holders.length + waiting.length
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { pid, exitCode, signalCode } of this.#children)
      if (pid !== undefined && exitCode === null && signalCode === null) killAll(pid)
    // A suspended CLI process or keeper can outlive its shell. Only this fixture's processes run this bundle.
    if (this.#children.length > 0) for (const pid of processesWith(this.#bundle.programOf(program))) killAll(pid)
    await this.coord.close()
    this.#bundle[Symbol.dispose]()
    rmSync(this.folder, { recursive: true, force: true })
  }
}

/** Kills a process and, if it is a group leader, its process group. */
function killAll(pid: number): void {
  for (const one of [-pid, pid]) {
    try {
      process.kill(one, 'SIGKILL')
    } catch {
      // The process has already exited.
    }
  }
}

export class Shell {
  readonly child: ChildProcess
  /** Resolves with the shell's exit code or terminating signal. */
  readonly ended: Promise<number | NodeJS.Signals>
  output = ''

  constructor(child: ChildProcess) {
    this.child = child
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => (this.output += text))
    this.ended = once(child, 'close').then(([code, signal]) => (signal ?? code) as number | NodeJS.Signals)
  }

  async ends(): Promise<{ readonly code: number | NodeJS.Signals; readonly output: string }> {
    return { code: await this.ended, output: this.output }
  }

  type(keys: string): void {
    this.child.stdin?.write(keys)
  }

  /** Waits until the shell prints `text`, then consumes and returns the output so far. */
  async prints(text: string): Promise<string> {
    await until(`the output includes ${text}`, () => this.output.includes(text)).catch((cause: unknown) => {
      throw new Error(`no ${JSON.stringify(text)} in ${JSON.stringify(this.output)}`, { cause })
    })
    const at = this.output.indexOf(text)
    const before = this.output.slice(0, at)
    this.output = this.output.slice(at + text.length)
    return before
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }
}

/** Returns a one-minute `sleep` command with a unique argument, so that its process can be identified. */
export const ownSleep = (): string => `sleep 60.${randomInt(1e11, 1e12)}`

/** Returns the ids of the processes whose command lines contain `text`. */
export const processesWith = (text: string): readonly number[] => processesWhere((line) => line.includes(text))

/** Waits until a process has exactly this command line, and returns its id. */
export async function pidOf(commandLine: string): Promise<number> {
  const find = (): readonly number[] => processesWhere((line) => line.replace(/^ *\d+ +/, '') === commandLine)
  await until('the process starts', () => find().length > 0)
  return find()[0] as number
}

function processesWhere(matches: (line: string) => boolean): readonly number[] {
  const list = execFileSync('ps', ['-A', '-o', 'pid=,args='], { encoding: 'utf8', maxBuffer: 1 << 26 })
  return list.split('\n').flatMap((line) => (matches(line) ? [Number.parseInt(line, 10)] : []))
}
