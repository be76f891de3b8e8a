/**
 * Starts benchmark processes, reads their resource usage from /proc, and kills them when the benchmark exits. A /proc
 * clock tick is 10 ms on all common Linux systems.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { cpus, tmpdir, totalmem } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const ticksPerSecond = 100
const pageBytes = 4096

/** Describes this machine in stored results. */
export const machine: string = `${cpus().length} × ${cpus()[0]?.model.trim()}, ${Math.round(totalmem() / 2 ** 30)} GiB, Node ${process.version}`

/** The user's environment, for programs that are not measured. npm may need its certificates to reach the registry. */
export const originalEnvironment: NodeJS.ProcessEnv = { ...process.env }

// With this variable set, Node parses a certificate bundle at startup, which costs 0.12 s of CPU time per process. No
// measured process uses TLS, and the other contenders do not pay this cost.
delete process.env['NODE_EXTRA_CA_CERTS']

const children = new Set<ChildProcess>()
const folders = new Set<string>()

process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
})
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(1))

/** Kills the process when the benchmark ends. */
export function watched(child: ChildProcess): ChildProcess {
  children.add(child)
  child.once('exit', () => children.delete(child))
  return child
}

/** Returns a wrapper command that delays the given system calls by `ms`. Other calls run at full speed. */
export const delaying = (calls: string, ms: number): readonly string[] => [
  ...['strace', '--daemonize', '--follow-forks', '--seccomp-bpf', '-qq', '--output=/dev/null'],
  ...[`--trace=${calls}`, `--inject=${calls}:delay_enter=${ms * 1000}`],
]

/**
 * Starts a server that is killed when the benchmark exits, and discards its output. `under` is an optional wrapper
 * command.
 */
export function startServer(
  server: string,
  serverArgs: readonly string[],
  options: SpawnOptions = {},
  under: readonly string[] = [],
): ChildProcess {
  const [command, ...args] = [...under, server, ...serverArgs] as [string, ...string[]]
  const child = watched(spawn(command, args, { stdio: 'ignore', ...options }))
  child.on('error', () => {})
  return child
}

export const hasEnded = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode !== null || signalCode !== null

export async function endProcess(child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  if (hasEnded(child)) return
  const exited = once(child, 'exit')
  child.kill(signal)
  await exited
}

/** Creates a temporary directory that is removed when the benchmark exits. */
export function scratchFolder(name: string): string {
  const folder = mkdtempSync(join(tmpdir(), `bench-${name}-`))
  folders.add(folder)
  return folder
}

export function removeFolder(folder: string): void {
  rmSync(folder, { recursive: true, force: true })
  folders.delete(folder)
}

/** Retries until true; errors count as false. */
export async function until(what: string, condition: () => Promise<boolean>, timeoutMs = 60_000): Promise<void> {
  for (const end = performance.now() + timeoutMs; performance.now() < end; ) {
    if (await condition().catch(() => false)) return
    await sleep(20)
  }
  throw new Error(`${what}: not within ${timeoutMs / 1000} s`)
}

/** Returns the sum of a user time in a process's `stat` file and of the system time that follows it, in seconds. */
function secondsIn(file: string, field: number): number {
  const stat = readFileSync(file, 'utf8')
  // The command name, which is field 2 and in parentheses, may contain any character.
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(field - 3)
  return (Number(user) + Number(system)) / ticksPerSecond
}

/** The total user and system time of the processes, across all threads. An exited process counts as 0. */
export function cpuSeconds(pids: readonly number[]): number {
  const files = pids.map((pid) => `/proc/${pid}/stat`).filter((file) => existsSync(file))
  return files.reduce((sum, file) => sum + secondsIn(file, 14), 0)
}

/** The total user and system time of this process's children that have exited. */
export const endedChildrenSeconds = (): number => secondsIn('/proc/self/stat', 16)

/**
 * The total CPU time of the processes in nanoseconds. Exited threads are not counted, but Node and this library keep
 * their threads.
 */
export function cpuNanoseconds(pids: readonly number[]): number {
  let sum = 0
  for (const pid of pids)
    for (const thread of readdirSync(`/proc/${pid}/task`))
      sum += Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')[0])
  return sum
}

/** The total resident memory of the processes. Shared pages count once per process. */
export function residentMiB(pids: readonly number[]): number {
  let pages = 0
  for (const pid of pids) {
    const file = `/proc/${pid}/statm`
    if (existsSync(file)) pages += Number(readFileSync(file, 'utf8').split(' ')[1])
  }
  return (pages * pageBytes) / 2 ** 20
}

/** CPU time of all processes of the machine, without I/O wait, seconds. */
export function machineCpuSeconds(): number {
  const [, user, nice, system, , , irq, softirq] = readFileSync('/proc/stat', 'utf8').split(/\s+/).map(Number)
  return ((user ?? 0) + (nice ?? 0) + (system ?? 0) + (irq ?? 0) + (softirq ?? 0)) / ticksPerSecond
}

/** A monotonic clock in milliseconds, shared by all processes on the machine. */
export const sharedClockMs = (): number => Number(process.hrtime.bigint() / 1000n) / 1000

/** The time that a command may take in addition to its planned duration. */
const answerTimeoutSeconds = 600

/** Rejects if a child process's command hangs, so that the benchmark fails instead of waiting. */
export function answerInTime<T>(command: string, answer: Promise<T>, plannedSeconds = 0): Promise<T> {
  const limit = answerTimeoutSeconds + plannedSeconds
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${command}: no answer within ${limit} s`)), limit * 1000)
  })
  return Promise.race([answer, timeout]).finally(() => clearTimeout(timer))
}
