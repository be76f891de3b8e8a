/**
 * Makes a restarted member wait for clients that may still hold locks granted by a previous process. Each process lists
 * those clients in a lock holder file.
 *
 * The wait for a client ends when the client's process is proven dead or its session timeout has passed. The wait also
 * ends if the file is rewritten: the file's writer is then still running, and its clients can reach it at another
 * address.
 */

import { messageOf } from '../../base/errors.ts'
import { setAwakeTimer } from '../../ports/awake-time.ts'
import type { Timer } from '../../ports/clock.ts'
import type { MemberOptions } from '../member-options.ts'
import type { GraceWait, GraceWaits } from './grace-waits.ts'
import { type FoundHolderFile, type Holder, slackMs } from './holder-files.ts'
import type { Descent, DescribedState } from './lineage.ts'

/** How often to check whether another process is still rewriting its lock holder file. */
const renewalCheckMs = 500
/** The delay before retrying a failed scan for lock holders. */
const rescanMs = 100
/** The number of consecutive failed scans after which the error is assumed to be permanent and a warning is emitted. */
const quietRescansMax = 50

interface PreviousProcessesContext {
  readonly options: Pick<MemberOptions, 'clock' | 'liveness' | 'holderFiles'>
  readonly waits: GraceWaits
  /**
   * Whether the holder file was written by a predecessor: a process that used this member's store or one of its
   * endpoints.
   */
  isPredecessor(file: FoundHolderFile): boolean
  descentOf(file: DescribedState): Descent
  warn(message: string): void
}

interface TrackedFile {
  readonly file: FoundHolderFile
  readonly isLate: boolean
  /**
   * Whether the lock holder file is known to come from a previous process that used this member's store or one of its
   * endpoints. False for a file that is tracked as a precaution: one of this member's servers is not listening yet, and
   * may end up on a port or socket that the file lists.
   */
  isConfirmed: boolean
}

export class PreviousProcesses {
  readonly #context: PreviousProcessesContext
  /** The tracked holder files, by file name. */
  readonly #tracked = new Map<string, TrackedFile>()
  /**
   * Whether the next successful scan should track the holder files of every server on this machine, rather than only
   * those for this member's endpoints and store.
   */
  #includesAnyServer = false
  /**
   * Keeps the grace period open until a failed scan has been retried. Set only while the lock holder files cannot be
   * read.
   */
  #rescan: GraceWait | undefined
  #failedScans = 0
  #renewalTimer: Timer | undefined

  constructor(context: PreviousProcessesContext) {
    this.#context = context
  }

  /** Whether any process on this machine may still hold locks alone, or have left behind clients that do. */
  mayExist(): boolean {
    // Check the markers first, because a member can write a holder file just before it exits.
    if (this.#context.options.holderFiles?.hasSoleMember() === true) return true
    return this.#read()?.some(({ holders }) => holders.length > 0) ?? true
  }

  /**
   * Returns the previous processes' lock holder files that have the given relation to this member's state. The state
   * either includes the file's locks (`continued`), may lack them (`diverged`), or belongs to a different ensemble
   * (`foreign`).
   */
  filesWith(descent: Descent): readonly FoundHolderFile[] {
    return [...this.#tracked.values()]
      .filter((tracked) => tracked.isConfirmed && this.#descentOf(tracked) === descent)
      .map(({ file }) => file)
  }

  /**
   * Reads the lock holder files, and starts waiting for the clients of previous processes. `isOpening` is true for
   * the first scan after the store is opened.
   */
  scan(isOpening: boolean = false): void {
    const files = this.#read()
    if (files === undefined) return
    for (const file of files) {
      const isConfirmed = this.#context.isPredecessor(file)
      const known = this.#tracked.get(file.name)
      // A rewritten file may list different lock holders, so treat it as a new file.
      if (known !== undefined && !known.file.isRenewed()) known.isConfirmed ||= isConfirmed
      else if (isConfirmed || (this.#includesAnyServer && file.places.some(isServerEndpoint)))
        this.#track({ file, isConfirmed, isLate: !isOpening })
    }
    this.#includesAnyServer = false
  }

  /**
   * Scans the lock holder files of all servers on this machine. Used while this member's port or socket is still
   * unknown, because the member could end up listening at the address of any previous server.
   */
  scanAnyServer(): void {
    this.#includesAnyServer = true
    this.scan()
  }

  /**
   * Stops tracking the holder files that turned out to belong to unrelated servers. Called once all of this member's
   * endpoints are known.
   */
  dropUnconfirmed(): void {
    this.#includesAnyServer = false
    for (const { file, isConfirmed } of [...this.#tracked.values()]) if (!isConfirmed) this.#drop(file)
  }

  /** Deletes previous processes' files after this member has copied their lock holders into its own file. */
  remove(files: readonly FoundHolderFile[]): void {
    for (const file of files) {
      file.remove()
      this.#tracked.delete(file.name)
    }
  }

  /** Deletes the files of all previous processes. Call it only after the waits for their clients have ended. */
  removeAll(): void {
    this.remove([...this.#tracked.values()].filter(({ isConfirmed }) => isConfirmed).map(({ file }) => file))
  }

  close(): void {
    this.#renewalTimer?.cancel()
  }

  /**
   * Reads all lock holder files, or returns undefined on error. An unreadable file may list active holders, so
   * after an error the member waits until a later scan succeeds.
   */
  #read(): readonly FoundHolderFile[] | undefined {
    const { options, waits } = this.#context
    try {
      const files = options.holderFiles?.find() ?? []
      this.#failedScans = 0
      return files
    } catch (error) {
      if (this.#rescan !== undefined) return undefined
      this.#failedScans += 1
      if (this.#failedScans === quietRescansMax)
        this.#context.warn(
          `this member grants no locks because it cannot read the lock holder records (${messageOf(error)}): repair the directory, or set TMPDIR to a different directory`,
        )
      const timer = options.clock.setTimer(rescanMs, () => {
        this.#rescan = undefined
        this.scan()
        waits.end(rescan)
      })
      const rescan: GraceWait = {
        description: `the lock holder records to become readable (${messageOf(error)})`,
        until: Number.POSITIVE_INFINITY,
        isObsolete: () => false,
        cancel: () => timer.cancel(),
      }
      this.#rescan = rescan
      waits.add(rescan)
      return undefined
    }
  }

  #descentOf({ file, isLate }: TrackedFile): Descent {
    return this.#context.descentOf({ ...file, isLate })
  }

  #track(tracked: TrackedFile): void {
    const { file } = tracked
    this.#tracked.set(file.name, tracked)
    if (this.#descentOf(tracked) === 'continued') return
    for (const holder of file.holders) this.#waitFor(holder, tracked)
    this.#scheduleRenewalCheck()
  }

  #drop(file: FoundHolderFile): void {
    if (this.#tracked.get(file.name)?.file === file) this.#tracked.delete(file.name)
    this.#context.waits.endWhere(({ listed }) => listed?.file === file)
  }

  #waitFor(holder: Holder, tracked: TrackedFile): void {
    const { file } = tracked
    const { options, waits } = this.#context
    const { clock, liveness } = options
    const { life: incarnation, session, timeoutMs } = holder
    // No margin for clock drift is needed here, because the client's session lease already includes one
    // (ports/clock-drift.ts).
    const remainingMs = slackMs + timeoutMs - file.ageMs
    if (remainingMs <= 0) return
    const end = (): void => waits.end(wait)
    let timer = setAwakeTimer(clock, remainingMs, end)
    const unwatch =
      incarnation === undefined
        ? undefined
        : liveness?.watch(incarnation, (state) => {
            if (state !== 'dead') return
            timer.cancel()
            timer = setAwakeTimer(clock, liveness.crashDelayMsOf(incarnation), end)
          })
    const wait: GraceWait = {
      description: `session ${session}`,
      until: clock.now() + remainingMs,
      listed: { file, holder },
      isObsolete: () => this.#descentOf(tracked) === 'continued',
      cancel: () => {
        timer.cancel()
        unwatch?.()
      },
    }
    waits.add(wait)
  }

  #awaitedFiles(): ReadonlySet<FoundHolderFile> {
    return new Set(this.#context.waits.filter(() => true).flatMap(({ listed }) => listed?.file ?? []))
  }

  #scheduleRenewalCheck(): void {
    if (this.#renewalTimer !== undefined || this.#awaitedFiles().size === 0) return
    this.#renewalTimer = this.#context.options.clock.setTimer(renewalCheckMs, () => {
      this.#renewalTimer = undefined
      for (const file of this.#awaitedFiles()) if (file.isRenewed() || this.#isWithdrawn(file)) this.#drop(file)
      this.#scheduleRenewalCheck()
    })
  }

  /**
   * Whether a lock holder file that is tracked only as a precaution (`isConfirmed` is false) has been deleted. A
   * process deletes its file when none of its clients holds a lock, so this member can then stop waiting for those
   * clients.
   */
  #isWithdrawn({ name }: FoundHolderFile): boolean {
    return this.#tracked.get(name)?.isConfirmed === false && this.#read()?.every((file) => file.name !== name) === true
  }
}

/**
 * Whether the endpoint is a server's port or socket. The name formats are defined by `endpointOfServer`
 * (system/endpoint.ts).
 */
function isServerEndpoint(name: string): boolean {
  return name.startsWith('port ') || name.startsWith('socket ')
}
