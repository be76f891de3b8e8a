/** One scripted life with at most one fault, and the checks that all scenarios share. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClassicLevel } from 'classic-level'
import { messageOf } from '../../../lib/base/errors.ts'
import { codeOf } from '../../../lib/base/system-errors.ts'
import { type Coord, type JoinOptions, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'
import { until } from '../../support/until.ts'
import { blocksRemoval, type Fault, type Slot } from './faults.ts'

/** The bundled entry points, for child processes. */
export interface Programs {
  readonly cli: string
  readonly library: string
}

/** `db` is the application's database, if the member has only a sublevel of it. */
export type Setup = JoinOptions & { readonly db?: ClassicLevel }

export interface Member {
  readonly setUp: () => Setup
  coord: Coord
  db: ClassicLevel | undefined
}

/** A problem that ends a life. README.md lists the kinds. */
export class Problem extends Error {
  readonly kind: string

  constructor(kind: string, message: string) {
    super(message)
    this.kind = kind
  }
}

/** How long anything may take, including the recovery from a fault that lasts 400 ms. */
export const patienceMs = 120_000
const causes = {
  ENOSPC: /ENOSPC|no space left/i,
  EDQUOT: /EDQUOT|quota/i,
  EMFILE: /EMFILE|too many open files/i,
  EACCES: /EACCES|permission/i,
  EROFS: /EROFS|read-only/i,
  EIO: /EIO|i\/o error|input\/output error/i,
  ENOMEM: /ENOMEM|allocate memory/i,
}

export const current: AsyncLocalStorage<Life> = new AsyncLocalStorage()
setWarningHandler(({ message }) => current.getStore()?.note('warning', message))

/** 3 KB that do not compress. */
const dataOf = (path: string): Buffer => createHash('shake256', { outputLength: 3000 }).update(path).digest()

export class Life {
  readonly problems: string[] = []
  readonly notes: string[] = []
  readonly acknowledged: string[] = []
  readonly cleanups: (() => void)[] = []
  readonly slot: Slot
  readonly fault: Fault | undefined
  /** Only calls on files in this directory can fail. */
  readonly directory: string
  /** A directory for all other files. */
  readonly safe: string
  readonly programs: Programs
  readonly #members = new Set<Member>()
  #phase = ''
  #serial = 0
  #token = -1n

  constructor(slot: Slot, fault: Fault | undefined, safe: string, programs: Programs) {
    this.safe = safe
    this.programs = programs
    this.slot = slot
    this.fault = fault
    this.directory = slot.directory
  }

  note(kind: string, text: string): void {
    const line = `${this.#phase}: ${kind}: ${text}`.replaceAll(this.directory, 'DIR').slice(0, 500)
    if (!this.notes.includes(line)) this.notes.push(line)
  }

  problem(kind: string, text: string): void {
    this.problems.push(kind)
    this.note(kind.toUpperCase(), text)
  }

  /** Begins a phase. A fault that has struck stays armed, so that its period can cover the following phases. */
  phase(name: string): void {
    this.#phase = name
    this.slot.mark(name)
    if (name === 'unfaulted' || this.slot.counts.hits === 0) this.slot.disarm()
    if (name === this.fault?.phase) this.slot.arm(this.fault)
  }

  async within<T>(what: string, promise: Promise<T>): Promise<T> {
    const cancel = new AbortController()
    const late = sleep(patienceMs, undefined, cancel).then(() => Promise.reject(new Problem('hang', what)))
    return Promise.race([promise, late]).finally(() => cancel.abort())
  }

  /** Checks an error that ends a start, a member or a command. */
  stopped(what: string, error: unknown): void {
    const [code, message] = [codeOf(error) ?? '', messageOf(error)]
    this.note(what, `${code} ${message}`)
    if (/DAMAGED/.test(code) || /is damaged/.test(message)) this.problem('called-damaged', what)
    else if (this.fault === undefined || !causes[this.fault.error].test(message)) this.problem('cause-not-named', what)
  }

  /** Starts a member, and restarts it whenever it stops, as a supervisor would. */
  async start(setUp: () => Setup): Promise<Member> {
    const member = { setUp, ...(await this.#join(setUp)) }
    this.#members.add(member)
    return member
  }

  async #join(setUp: () => Setup): Promise<Omit<Member, 'setUp'>> {
    for (let attempt = 1; ; attempt++) {
      const { db, ...options } = setUp()
      try {
        const coord: Coord = await this.within('joinEnsemble', joinEnsemble({ joinTimeoutMs: patienceMs, ...options }))
        coord.member.on('warning', (message) => {
          this.note('warning', message)
          if (message.includes('has lost commits')) this.problem('false-warning', message)
        })
        return { coord, db }
      } catch (error) {
        await db?.close()
        if (error instanceof Problem) throw error
        if (attempt === 5) throw new Problem('does-not-open', messageOf(error))
        if (attempt === 1) this.stopped('start rejected', error)
        await sleep(150 * attempt)
      }
    }
  }

  /** Repeats `use` until it succeeds. */
  async serve<T>(member: Member, use: (coord: Coord) => Promise<T>): Promise<T> {
    for (const end = Date.now() + patienceMs; ; await sleep(50)) {
      try {
        return await this.within('a call', use(member.coord))
      } catch (error) {
        if (error instanceof Problem) throw error
        const { failure, reason } = member.coord.explain()
        if (member.coord.state === 'closed') {
          this.stopped('member stopped', failure ?? reason)
          await this.restart(member)
        } else if (Date.now() > end) throw new Problem('stuck', `${codeOf(error)}: ${reason}`)
        else this.note('call rejected', `${codeOf(error)}`)
      }
    }
  }

  async restart(member: Member): Promise<void> {
    await this.stop(member)
    this.#members.add(Object.assign(member, await this.#join(member.setUp)))
  }

  async write(member: Member, count: number, atOnce = 1): Promise<void> {
    for (let done = 0; done < count; done += atOnce)
      await this.serve(member, async (coord) => {
        const paths = Array.from({ length: atOnce }, () => `/k${this.#serial++}`)
        const writes = paths.map((path) => coord.create(path, dataOf(path)).then(() => this.acknowledged.push(path)))
        await Promise.allSettled(writes)
        await Promise.all(writes)
      })
  }

  async lock(member: Member): Promise<void> {
    const token = await this.serve(member, (coord) => coord.withLock('/lock', (lock) => lock.token))
    if (token <= this.#token) this.problem('token-went-back', `${token} after ${this.#token}`)
    this.#token = token
  }

  async verify(member: Member): Promise<void> {
    const paths = [...this.acknowledged]
    const found = await this.serve(member, async (coord) => {
      await coord.sync()
      const read = (path: string) =>
        coord.getData(path).catch((error) => (error.code === 'COORD_NO_NODE' ? undefined : Promise.reject(error)))
      return Promise.all(paths.map(read))
    })
    const lost = paths.filter((path, index) => !dataOf(path).equals(found[index]?.data ?? Buffer.alloc(0)))
    if (lost.length > 0) throw new Problem('lost', `${lost.length} of ${paths.length} acknowledged writes`)
  }

  async stop(member: Member): Promise<void> {
    this.#members.delete(member)
    await this.within('close', member.coord.close()).catch((error) => {
      if (error instanceof Problem) throw error
      this.problem('close-rejected', `${error.code} ${error.message}`)
    })
    await member.db?.close()
  }

  /** Stops all members, and looks for descriptors and temporary files that are left. */
  async end(): Promise<void> {
    this.phase('unfaulted')
    for (const cleanup of this.cleanups) cleanup()
    await Promise.allSettled([...this.#members].map((member) => this.stop(member)))
    const target = (fd: string) => {
      try {
        return fs.readlinkSync(`/proc/self/fd/${fd}`)
      } catch {
        return ''
      }
    }
    const open = () =>
      fs
        .readdirSync('/proc/self/fd')
        .map(target)
        .filter((path) => path.startsWith(this.directory))
    await until('no descriptor is left', () => open().length === 0).catch(() =>
      this.problem('descriptor-left', open().join(' ')),
    )
    // A backup cannot remove its temporary files while unlink fails, and nothing runs later that could.
    if (this.fault?.phase === 'backup' && blocksRemoval(this.fault)) return
    if (this.notes.some((note) => note.includes('cannot remove the temporary directory'))) return
    // A member that closes during a checkpoint empties its staging file, and leaves it for the next start to remove.
    const isLeft = (name: string) =>
      /\.part$|\.dbtmp$|owner-new|coord-opening|tmp\/embedded-coord-\w+$/.test(name) ||
      // The next host removes a socket that could not be unlinked, but only after a minute.
      (/own-/.test(name) && !(this.fault && blocksRemoval(this.fault))) ||
      (/staging-/.test(name) && fs.statSync(`${this.directory}/${name}`).size > 0)
    const left = fs.readdirSync(this.directory, { recursive: true, encoding: 'utf8' }).filter(isLeft)
    if (left.length > 0) this.problem('file-left', left.join(' '))
  }
}
