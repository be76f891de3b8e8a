/**
 * Finds and signals the processes of a command that runs under a lock, including orphaned descendants. The lock must
 * not pass on while any of them still works, and Node.js has no call that lists them.
 *
 * On Linux, a process belongs to the command if it or an ancestor has the command's unique environment variable.
 * Daemons that start their own session with `setsid` are excluded. On other platforms, only the command's descendants
 * are found.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { codeOf, isAbsent, isDenied } from '../../../lib/base/system-errors.ts'
import { isLinux, isRunning, isWindows } from '../../../lib/system/platform.ts'

interface CommandProcess {
  readonly pid: number
  readonly name: string
}

/**
 * An entry in the operating system's process table. On Linux, the process, parent and session ids are read from
 * `/proc`, which may use a different PID namespace than the current process.
 */
interface Listed extends CommandProcess {
  readonly parent: number
  readonly session: number
}

export class CommandProcesses {
  readonly #envMarker: string
  /** The process id of the command itself, once it has started. */
  root: number | undefined

  constructor(envMarker: string) {
    this.#envMarker = envMarker
  }

  /**
   * Lists the command's live processes. Returns undefined if the process table cannot be read. In that case the command
   * may still be running, so the caller must keep the lock.
   */
  list(): readonly CommandProcess[] | undefined {
    try {
      if (isLinux() && readlink('/proc/self') !== '') return this.#listLinux()
      if (this.root === undefined) return []
      // On Windows, and on Linux without /proc, only the command itself is visible.
      if (isWindows() || isLinux()) return isRunning(this.root) ? [{ pid: this.root, name: 'the command' }] : []
      return withDescendants(new Set([this.root]), listByPs())
    } catch {
      return undefined
    }
  }

  /**
   * Sends signals to all of the command's processes, or only to the top-level process if the process table cannot be
   * read.
   */
  signal(...signals: readonly NodeJS.Signals[]): void {
    if (isWindows()) {
      this.#killTree()
      return
    }
    const pids = this.list()?.map(({ pid }) => pid) ?? (this.root === undefined ? [] : [this.root])
    for (const pid of pids) for (const signal of signals) send(pid, signal)
  }

  /** Sends a signal to the command's top-level process, but not to its descendants. */
  signalRoot(signal: NodeJS.Signals): void {
    if (this.root !== undefined) send(this.root, signal)
  }

  /** Requests termination with SIGTERM, and sends SIGCONT so that suspended processes can handle it. */
  end(): void {
    this.signal('SIGTERM', 'SIGCONT')
  }

  #listLinux(): readonly CommandProcess[] {
    const all = listByProc()
    const self = readlink('/proc/self')
    const root = this.root === undefined ? undefined : all.find(({ pid }) => isHere(pid, self, this.root as number))
    const session = all.find(({ pid }) => `${pid}` === self)?.session
    // Search the POSIX sessions of both this process and the wrapped command. The two sessions differ if the command
    // has called `setsid`.
    const near = all.filter((candidate) => candidate.session === session || candidate.session === root?.session)
    const found = new Set(near.filter(({ pid }) => hasVariable(pid, this.#envMarker)).map(({ pid }) => pid))
    if (root !== undefined) found.add(root.pid)
    return withDescendants(found, near).flatMap(({ pid, name }) => {
      const here = pidHere(pid, self)
      return here === undefined ? [] : [{ pid: here, name }]
    })
  }

  #killTree(): void {
    if (this.root === undefined) return
    try {
      execFileSync('taskkill', ['/T', '/F', '/PID', `${this.root}`], { stdio: 'ignore' })
    } catch {
      // The process has already exited.
    }
  }
}

function withDescendants(found: Set<number>, all: readonly Listed[]): readonly CommandProcess[] {
  for (let before = -1; before !== found.size; ) {
    before = found.size
    for (const { pid, parent } of all) if (found.has(parent)) found.add(pid)
  }
  return all.filter(({ pid }) => found.has(pid))
}

function listByProc(): readonly Listed[] {
  return readdirSync('/proc').flatMap((entry) => {
    if (!/^\d+$/.test(entry)) return []
    const stat = read(`/proc/${entry}/stat`)
    // The process name can contain spaces and parentheses, so search for the last ')'.
    const end = stat.lastIndexOf(')')
    const [state, parent, , session] = stat.slice(end + 2).split(' ')
    if (end === -1 || state === 'Z' || state === 'X') return []
    return [
      {
        pid: Number(entry),
        name: stat.slice(stat.indexOf('(') + 1, end),
        parent: Number(parent),
        session: Number(session),
      },
    ]
  })
}

function listByPs(): readonly Listed[] {
  const text = execFileSync('ps', ['-A', '-o', 'pid=,ppid=,stat=,comm='], { encoding: 'latin1' })
  return text.split('\n').flatMap((line) => {
    const {
      pid,
      parent,
      name = '',
    } = /^\s*(?<pid>\d+)\s+(?<parent>\d+)\s+[^Z\s]\S*\s+(?<name>.*)$/.exec(line)?.groups ?? {}
    return pid === undefined ? [] : [{ pid: Number(pid), name, parent: Number(parent), session: 0 }]
  })
}

/**
 * Translates a pid from `/proc` into this process's PID namespace. `/proc` may belong to an outer namespace, for
 * example after `unshare --pid --fork`.
 */
function pidHere(pid: number, self: string): number | undefined {
  if (self === `${process.pid}`) return pid
  const own = namespaceIds(self)
  const other = namespaceIds(`${pid}`)
  return other.length < own.length ? undefined : other[own.length - 1]
}

/**
 * Whether `pid` and `id` identify the same process. `pid` comes from `/proc`, whereas `id` comes from the caller's PID
 * namespace. The process must also belong to the caller's namespace, because sibling namespaces can reuse the same
 * numbers.
 */
const isHere = (pid: number, self: string, id: number): boolean =>
  self === `${process.pid}`
    ? pid === id
    : pidHere(pid, self) === id && readlink(`/proc/${pid}/ns/pid`) === readlink('/proc/self/ns/pid')

/**
 * Returns the ids that a process has in nested PID namespaces (the `NSpid` field in `/proc`), from the outermost
 * visible namespace to the innermost.
 */
const namespaceIds = (pid: string): readonly number[] =>
  (/^NSpid:\s*(?<ids>.*)$/m.exec(read(`/proc/${pid}/status`))?.groups?.['ids'] ?? '').split(/\s+/).map(Number)

const hasVariable = (pid: number, name: string): boolean => `\0${read(`/proc/${pid}/environ`)}`.includes(`\0${name}=`)

/**
 * Reads a file in `/proc`. Returns '' if the process has exited or belongs to another user. Other errors are rethrown,
 * so that a failed read is never mistaken for an exited process.
 */
function read(file: string, how: (file: string, encoding: 'latin1') => string = readFileSync): string {
  try {
    return how(file, 'latin1')
  } catch (error) {
    if (isAbsent(error) || codeOf(error) === 'ESRCH' || isDenied(error)) return ''
    throw error
  }
}

const readlink = (file: string): string => read(file, readlinkSync)

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch {
    // The process has exited, or belongs to another user.
  }
}
